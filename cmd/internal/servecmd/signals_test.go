package servecmd

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"sync"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	"quoll/cmd/internal/clitest"
	"quoll/transport/wire"
)

// A server serves on when the reader of its log is gone, and ends in good order.
func TestServeWithoutReaderOfLog(t *testing.T) {
	p, address := clitest.ServeProcess(t)
	require.NoError(t, p.Log.Close())
	for i := range 3 {
		require.NoError(t, p.Process.Signal(syscall.SIGQUIT)) // which writes to the log
		code, _, errs := clitest.Do(t, "create", "--server", address, fmt.Sprintf("/a%d", i))
		require.Zero(t, code, errs)
	}
	p.EndsWell(t)
}

// A reader that stands still holds up no server either. SIGQUIT prints all goroutines, far more than fits into
// the pipe when it comes often.
func TestServeWithReaderThatStandsStill(t *testing.T) {
	p, address := clitest.ServeProcess(t)
	for i := range 30 {
		require.NoError(t, p.Process.Signal(syscall.SIGQUIT))
		code, _, errs := clitest.Do(t, "create", "--server", address, fmt.Sprintf("/a%d", i))
		require.Zero(t, code, errs)
	}
	p.Await(t, ".(*Server).loop")
	p.EndsWell(t)
}

// The same holds for a local ensemble, whose addresses nobody has to read.
func TestDevOutlivesItsReaders(t *testing.T) {
	p := clitest.StartProcess(t, "dev", "--client-port", "0", "--log-level", "info", "--dir", t.TempDir())
	p.Await(t, "3 servers serving")
	require.NoError(t, p.Process.Signal(syscall.SIGQUIT))
	p.Await(t, ".(*Server).loop")
	require.NoError(t, p.Log.Close())
	require.NoError(t, p.Process.Signal(syscall.SIGQUIT))
	p.EndsWell(t) // and logs why, to nobody
}

// A signal that the parent has switched off, as nohup does, stays so.
func TestNohup(t *testing.T) {
	if signal.Ignored(syscall.SIGHUP) {
		t.Skip("this test was itself started by nohup, and processes inherit that")
	}
	cfg := clitest.ZooCfg(t, fmt.Sprintf("dataDir=%s\nclientPort=%d\nclientPortAddress=127.0.0.1\n", filepath.Join(t.TempDir(), "data"), clitest.FreePort(t)))
	p := clitest.StartProcess(t, "serve", cfg)
	p.Await(t, "clients are served")
	require.NoError(t, p.Process.Signal(syscall.SIGHUP))
	p.Await(t, `msg="shutting down" why="hangup signal received"`)
	require.NoError(t, p.Wait())

	r, w, err := os.Pipe()
	require.NoError(t, err)
	defer r.Close()
	p = &clitest.Process{Cmd: exec.Command("nohup", os.Args[0], "serve", cfg), Log: r}
	p.Env, p.Stderr = append(os.Environ(), clitest.AsCommand+"=1"), w
	require.NoError(t, p.Start())
	t.Cleanup(func() { _ = p.Process.Kill() })
	require.NoError(t, w.Close())
	p.Await(t, "clients are served")
	require.NoError(t, p.Process.Signal(syscall.SIGHUP))
	require.NoError(t, p.Process.Signal(syscall.SIGTERM))
	p.Await(t, `msg="shutting down" why="terminated signal received"`)
	require.NoError(t, p.Wait())
}

// A second signal ends the wait for a client that never closes, and the server still exits in order.
func TestSecondSignalEndsTheDrain(t *testing.T) {
	p, address := clitest.ServeProcess(t)
	conn, err := net.Dial("tcp", address)
	require.NoError(t, err)
	defer conn.Close()
	handshake := wire.ConnectRequest{TimeoutMs: 30_000}
	_, err = conn.Write(wire.EndFrame(handshake.Append(wire.BeginFrame(nil)), 0))
	require.NoError(t, err)
	_, err = conn.Read(make([]byte, 1))
	require.NoError(t, err)

	require.NoError(t, p.Process.Signal(syscall.SIGTERM))
	_, err = io.ReadAll(conn)
	require.NoError(t, err)
	p.Await(t, "a second signal")
	require.NoError(t, p.Process.Signal(syscall.SIGTERM))
	p.Await(t, "stopping without a drain")
	p.Await(t, "server ended")
	require.NoError(t, p.Wait())
}

// drain is close without its limit, which a loaded machine may exceed.
func (o *logOutput) drain() {
	written := make(chan struct{})
	o.lines <- logLine{written: written}
	<-written
	close(o.closed)
}

// faultyReader takes nothing while it is broken.
type faultyReader struct {
	mu     sync.Mutex
	broken bool
	took   bytes.Buffer
	wrote  chan struct{}
}

func (f *faultyReader) Write(b []byte) (int, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	defer func() { f.wrote <- struct{}{} }()
	if f.broken {
		return 0, errors.New("nobody reads")
	}
	return f.took.Write(b)
}

func (f *faultyReader) set(broken bool) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.broken = broken
}

// A log whose reader comes back goes on, and says how much is missing.
func TestLogOutputGoesOn(t *testing.T) {
	reader := &faultyReader{wrote: make(chan struct{}, 16)}
	log := newLogOutput(reader, slog.NewTextHandler(reader, nil))
	for i, broken := range []bool{false, true, true, false, false} {
		reader.set(broken)
		fmt.Fprintf(log, "line %d\n", i)
		<-reader.wrote
		if i == 3 {
			<-reader.wrote // the note, then the line
		}
	}
	log.drain()
	lines := bufio.NewScanner(&reader.took)
	for _, want := range []string{"^line 0$", `level=WARN msg="log lines were dropped because the reader did not keep up" lines=2$`, "^line 3$", "^line 4$"} {
		require.True(t, lines.Scan())
		require.Regexp(t, want, lines.Text())
	}
	require.False(t, lines.Scan())
}

// stuckReader takes nothing until it is let go.
type stuckReader struct {
	bytes.Buffer
	release chan struct{}
}

func (r *stuckReader) Write(b []byte) (int, error) {
	<-r.release
	return r.Buffer.Write(b)
}

// What waits for a reader that stands still is bounded, in lines and in bytes.
func TestLogOutputIsBounded(t *testing.T) {
	for size, most := range map[int]int{10: logQueue, logBytes / 4: 5} {
		reader := &stuckReader{release: make(chan struct{})}
		log := newLogOutput(reader, slog.NewTextHandler(reader, nil))
		for range 2 * logQueue {
			n, err := log.Write(make([]byte, size))
			require.NoError(t, err)
			require.Equal(t, size, n)
		}
		close(reader.release)
		log.drain()
		taken := bytes.Count(reader.Bytes(), []byte{0}) // the note of what was dropped has none
		require.InDelta(t, most*size, taken, float64(size), "one more is with the reader already")
	}
}
