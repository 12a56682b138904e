package server

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"quoll/internal/server/clients"
	"quoll/log/vfs"
	"quoll/transport/admin"
	"quoll/transport/fourletter"
	"quoll/transport/memnet"
	"quoll/transport/wire"
	"quoll/tree"
)

const stuckMessage = "the event loop is stuck"

// watched is a standalone server on a fake clock, and its log.
type watched struct {
	*Server
	network *memnet.Network

	mu     sync.Mutex
	output strings.Builder
}

func startWatched(t *testing.T, disk vfs.FS, dir string) *watched {
	w := &watched{network: memnet.New()}
	var err error
	w.Server, err = Start(t.Context(), Config{
		DataDir: dir, ClientAddress: "10.0.0.1:2181", FS: disk, Network: w.network.Host("10.0.0.1"),
		PreAllocSize: 64 << 10, Logger: slog.New(slog.NewTextHandler(w, nil)),
	})
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, w.Shutdown(context.Background())) })
	require.NoError(t, w.AwaitServing(t.Context()))
	return w
}

func (w *watched) Write(b []byte) (int, error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.output.Write(b)
}

func (w *watched) logged(text string) int {
	w.mu.Lock()
	defer w.mu.Unlock()
	return strings.Count(w.output.String(), text)
}

// blockLoop stops the loop of s within a turn, until resume is called or the server stops.
func blockLoop(s *Server) (resume func()) {
	ctx, resume := context.WithCancel(s.ctx)
	s.post(event{call: func() { <-ctx.Done() }})
	synctest.Wait()
	return resume
}

func probe(s *Server, path string) int {
	response := httptest.NewRecorder()
	request := httptest.NewRequestWithContext(s.ctx, http.MethodGet, path, nil)
	admin.NewWords(s.ops, admin.Version{}, nil).Handler().ServeHTTP(response, request)
	return response.Code
}

func srvr(s *Server) string { return string(s.ops.Word(clients.Caller{}, admin.Srvr, nil)) }

func TestStuckLoopIsReportedOnce(t *testing.T) {
	for _, phase := range []time.Duration{tick, watchdogInterval - tick} {
		synctest.Test(t, func(t *testing.T) {
			w := startWatched(t, vfs.NewMem(), "/data")
			time.Sleep(time.Until(time.Now().Truncate(watchdogInterval).Add(watchdogInterval + phase)))
			for round := 1; round <= 2; round++ {
				resume := blockLoop(w.Server)
				time.Sleep(stuckAfter - tick)
				require.Equal(t, round-1, w.logged(stuckMessage), "too early")
				require.Equal(t, http.StatusOK, probe(w.Server, "/readyz"))
				require.Contains(t, srvr(w.Server), "Mode: standalone")

				time.Sleep(watchdogInterval + 2*tick)
				require.Equal(t, round, w.logged(stuckMessage))
				require.Equal(t, round, w.logged("server.blockLoop.func"), "the stacks show what the loop waits for")

				time.Sleep(time.Hour)
				require.Equal(t, round, w.logged(stuckMessage))
				require.Equal(t, http.StatusServiceUnavailable, probe(w.Server, "/readyz"))
				require.Contains(t, srvr(w.Server), fourletter.LoopStuck)
				require.Equal(t, http.StatusOK, probe(w.Server, "/livez"))
				require.NoError(t, w.Err(), "the server must not stop")

				resume()
				time.Sleep(2 * tick)
				require.Equal(t, http.StatusOK, probe(w.Server, "/readyz"))
				require.Contains(t, srvr(w.Server), "Mode: standalone")
				time.Sleep(watchdogInterval)
				require.Equal(t, round, w.logged("the event loop runs again"))
			}
		})
	}
}

func TestStuckLeaderDoesNotCallItselfTheLeader(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		e := startTrio(t)
		defer blockLoop(e.leader)()
		time.Sleep(stuckAfter + watchdogInterval + tick)
		require.Empty(t, fourletter.ReadSrvr(srvr(e.leader)).Mode)
		require.Contains(t, srvr(e.leader), fourletter.LoopStuck)
		require.Equal(t, http.StatusOK, probe(e.follower, "/readyz"), "the others continue without it")
	})
}

// The largest transaction ends a session with many ephemerals. No tick runs meanwhile.
func TestLargeTransactionIsProgress(t *testing.T) {
	const ephemerals = 10_000
	synctest.Test(t, func(t *testing.T) {
		w := startWatched(t, vfs.NewMem(), "/data")
		conn, err := w.network.Host("10.0.1.1").Dial(t.Context(), w.ClientAddr())
		require.NoError(t, err)
		defer conn.Close()
		go func() { _, _ = io.Copy(io.Discard, conn) }()
		count := func() (n int) {
			w.readTree(func(t *tree.Tree) { n = t.EphemeralCount() })
			return n
		}

		handshake := wire.ConnectRequest{TimeoutMs: 40_000}
		requests := wire.EndFrame(handshake.Append(wire.BeginFrame(nil)), 0)
		for i := range ephemerals {
			create := wire.CreateRequest{Path: fmt.Appendf(nil, "/%d", i), ACL: wire.OpenACL, Flags: 1}
			requests = wire.AppendRequest(requests, 1, wire.OpCreate, create.Append)
		}
		_, err = conn.Write(requests)
		require.NoError(t, err)
		time.Sleep(time.Second)
		require.Equal(t, ephemerals, count())

		w.turns.acquire()
		defer w.turns.release()
		time.Sleep(stuckAfter - time.Second)
		_, err = conn.Write(wire.AppendRequest(nil, 2, wire.OpCloseSession, nil))
		require.NoError(t, err)
		for count() > 0 {
			time.Sleep(tick)
			w.collectInputs()
			w.turn()
		}
		time.Sleep(stuckAfter - time.Second)
		require.Zero(t, w.logged(stuckMessage))
	})
}

// Such a server has logged that it must not be restarted, and the report would contradict that.
func TestServerThatAwaitsItsDirectoryIsNotStuck(t *testing.T) {
	for name, wait := range map[string]func(*Server){
		"disk error": func(s *Server) { s.diskFailed(errors.New("input/output error")) },
		"quarantine": func(s *Server) { (*host)(s).Quarantine("another history") },
	} {
		t.Run(name, func(t *testing.T) {
			dir := filepath.Join(t.TempDir(), "data")
			synctest.Test(t, func(t *testing.T) {
				w := startWatched(t, nil, dir)
				require.NoError(t, os.Rename(dir, dir+".moved"))
				w.post(event{call: func() { wait(w.Server) }})
				time.Sleep(3 * stuckAfter)
				require.Equal(t, 1, w.logged("does not exit until its directory is back"))
				require.NoError(t, w.Err())
				require.Zero(t, w.logged(stuckMessage))
				require.NotContains(t, srvr(w.Server), fourletter.LoopStuck)
			})
		})
	}
}

func TestStacksAreBoundedAndBeginWithTheLoop(t *testing.T) {
	stack := func(count int, function string) string {
		return fmt.Sprintf("%d @ 0x47c1ae 0x45a5b7\n#\t0x45a5b6\t%s+0x1d6\t\t/src/file.go:12\n\n", count, function)
	}
	profile := stack(5000, "common") + stack(1, "quoll/internal/server.(*Server).loop")
	require.Equal(t, "1  \n quoll/internal/server.(*Server).loop /src/file.go:12\n\n5000  \n common /src/file.go:12",
		shortenStacks(profile))

	text := shortenStacks(profile + strings.Repeat(stack(1, "rare"), maxStackBytes))
	require.InDelta(t, maxStackBytes, len(text), 30)
	require.Less(t, strings.Index(text, "(*Server).loop"), strings.Index(text, "rare"))
	require.Regexp(t, `\(\d+ more bytes\)$`, text)
}
