//go:build unix

package integration

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"quoll"
	"quoll/internal/server"
	"quoll/transport/client"
)

// A running server only marks a directory that has replaced its own, loses no acknowledged
// write, and does not restart there. This runs in real time, because the log waits under a mutex,
// which stops a bubble's clock.
func TestReplacedDirectory(t *testing.T) {
	for name, c := range map[string]struct {
		logDir, replaced string
		comesBack        bool
	}{
		"shutdown":   {"data", "data", false},
		"comes back": {"data", "data", true},
		"dataLogDir": {"log", "log", false},
		"dataDir":    {"log", "data", false},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			base, logged := t.TempDir(), new(logRecorder)
			cfg := quoll.Config{
				DataDir: filepath.Join(base, "data"), DataLogDir: filepath.Join(base, c.logDir), Logger: logged.logger(),
				ClientAddress: "127.0.0.1:0", PreAllocSize: 4 << 10, SnapCount: 4, NoSync: true,
			}
			s, session := startWithSession(t, cfg)
			e := &ensemble{t: t, servers: []*server.Server{s}}
			await := func(ok func(numbers) bool) {
				t.Helper()
				require.Eventually(t, func() bool { return ok(e.numbers(0)) }, time.Minute, 10*time.Millisecond)
			}
			dir := filepath.Join(base, c.replaced)
			require.NoError(t, os.Rename(dir, dir+".moved"))
			require.NoError(t, os.Mkdir(dir, 0o755))
			putBack := func() {
				require.NoError(t, os.Rename(dir, dir+".stray"))
				require.NoError(t, os.Rename(dir+".moved", dir))
			}

			const writes = 20 // each fills a segment
			acknowledged := make(chan string, writes)
			go func() {
				defer close(acknowledged)
				for i := range writes {
					path, err := session.Create(t.Context(), fmt.Sprint("/n", i), make([]byte, 4<<10), nil, persistent)
					if err != nil {
						return
					}
					acknowledged <- path
				}
			}()
			hangs := c.replaced == c.logDir
			await(func(n numbers) bool {
				return len(acknowledged) == writes || (hangs && n["quoll_log_stall_seconds"] > 0.1)
			})
			require.Equal(t, hangs, len(acknowledged) < writes)
			await(func(n numbers) bool { return n["quoll_corrupt_files"] == 1 })
			require.Len(t, logged.with("dir="+dir+" mount="), 1)

			if c.comesBack {
				putBack()
				await(func(n numbers) bool { return len(acknowledged) == writes && n["quoll_corrupt_files"] == 0 })
			}
			require.NoError(t, s.Shutdown(t.Context()))
			require.ErrorIs(t, s.Err(), server.ErrClosed)
			session.Abandon()
			if !c.comesBack {
				left, _ := filepath.Glob(filepath.Join(dir, "*")) // the pattern is valid
				require.Subset(t, []string{filepath.Join(dir, "directories")}, left, "a stop may leave only the marker")
			}
			if hangs && !c.comesBack {
				_, err := server.Start(t.Context(), cfg)
				require.ErrorContains(t, err, dir, "it must not serve an empty tree")
			}
			if !c.comesBack {
				putBack()
			}

			_, reader := startWithSession(t, cfg)
			for path := range acknowledged {
				_, _, err := reader.Data(t.Context(), path)
				require.NoError(t, err)
			}
		})
	}
}

// A copy that was swapped in starts only if it lacks nothing.
func TestSwappedCopy(t *testing.T) {
	for _, stale := range []bool{false, true} {
		dir := filepath.Join(t.TempDir(), "data")
		cfg := quoll.Config{DataDir: dir, ClientAddress: "127.0.0.1:0", PreAllocSize: 1 << 20}
		s, session := startWithSession(t, cfg)
		_ = exec.Command("cp", "-R", dir, dir+".copy").Run() // a temporary file may vanish meanwhile
		require.NoError(t, os.Rename(dir, dir+".moved"))
		require.NoError(t, os.Rename(dir+".copy", dir))
		if stale {
			_, err := session.Create(t.Context(), "/a", nil, nil, persistent)
			require.NoError(t, err)
		}
		crash(s)

		s, err := server.Start(t.Context(), cfg)
		if stale {
			require.ErrorContains(t, err, "already durable")
		} else {
			require.NoError(t, err)
			crash(s)
		}
	}
}

func startWithSession(t *testing.T, cfg quoll.Config) (*server.Server, *client.Client) {
	t.Helper()
	s, err := server.Start(t.Context(), cfg)
	require.NoError(t, err)
	t.Cleanup(func() { <-s.Done() })
	require.NoError(t, s.AwaitServing(t.Context()))
	c, err := client.Dial(t.Context(), client.Options{Servers: []string{s.ClientAddr()}, SessionTimeout: time.Minute})
	require.NoError(t, err)
	t.Cleanup(c.Abandon)
	return s, c
}
