package clitest

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"
)

// AsCommand is the environment variable that makes a test binary act as quoll. Tests of signals
// need a real process.
const AsCommand = "QUOLL_TEST_AS_COMMAND"

// Process is a command line in a process of its own. Its standard error is a pipe.
type Process struct {
	*exec.Cmd
	Log *os.File // the reading end
}

// StartProcess runs a command line in a child process that lives until the test ends.
func StartProcess(t *testing.T, args ...string) *Process {
	t.Helper()
	r, w, err := os.Pipe()
	require.NoError(t, err)
	p := &Process{exec.Command(os.Args[0], args...), r}
	p.Env = append(os.Environ(), AsCommand+"=1")
	p.Stderr = w
	require.NoError(t, p.Start())
	require.NoError(t, w.Close())
	t.Cleanup(func() {
		_ = r.Close()
		if p.ProcessState == nil {
			_ = p.Process.Kill() // it may have ended
			_ = p.Wait()
		}
	})
	return p
}

// Await reads the log up to a line that contains text.
func (p *Process) Await(t *testing.T, text string) {
	t.Helper()
	var read strings.Builder
	for b := make([]byte, 1); ; { // no byte more than needed: the rest stays in the pipe
		_, err := p.Log.Read(b)
		require.NoError(t, err, "before %q: %s", text, read.String())
		read.Write(b)
		if b[0] == '\n' && strings.Contains(read.String(), text) {
			return
		}
	}
}

// ServeProcess runs a standalone server in a child process and waits until it serves.
func ServeProcess(t *testing.T) (p *Process, address string) {
	port := FreePort(t)
	cfg := ZooCfg(t, fmt.Sprintf("dataDir=%s\nclientPort=%d\nclientPortAddress=127.0.0.1\n", filepath.Join(t.TempDir(), "data"), port))
	p = StartProcess(t, "serve", cfg)
	p.Await(t, "clients are served")
	return p, fmt.Sprintf("127.0.0.1:%d", port)
}

// EndsWell sends SIGTERM and requires exit code 0.
func (p *Process) EndsWell(t *testing.T) {
	t.Helper()
	require.NoError(t, p.Process.Signal(syscall.SIGTERM))
	require.NoError(t, p.Wait(), "ended with exit code 0")
}
