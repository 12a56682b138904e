package cli

import (
	"os"
	"path/filepath"
	"sync"
	"testing"

	"github.com/stretchr/testify/require"
)

// What a process that was killed has left goes with the next one; what is in use, or of somebody else, stays.
func TestTemporary(t *testing.T) {
	t.Setenv("TMPDIR", t.TempDir())
	killed := filepath.Join(os.TempDir(), "quoll-dev-killed")
	foreign := filepath.Join(os.TempDir(), "quoll-dev-notes")
	for _, dir := range []string{killed, foreign} {
		require.NoError(t, os.MkdirAll(filepath.Join(dir, "server.1"), 0o755))
	}
	require.NoError(t, os.WriteFile(filepath.Join(killed, tempLock), nil, 0o600))
	first, removeFirst, err := Temporary()
	require.NoError(t, err)
	second, removeSecond, err := Temporary()
	require.NoError(t, err)
	require.NoDirExists(t, killed)
	require.DirExists(t, foreign)
	require.DirExists(t, first)
	removeFirst()
	removeSecond()
	require.NoDirExists(t, first)
	require.NoDirExists(t, second)

	var all sync.WaitGroup // many at once do not take each other's
	for range 20 {
		all.Go(func() {
			dir, remove, failure := Temporary()
			if failure == nil {
				_, failure = os.Stat(dir)
				remove()
			}
			if failure != nil {
				t.Error(failure)
			}
		})
	}
	all.Wait()
	left, err := os.ReadDir(os.TempDir())
	require.NoError(t, err)
	require.Len(t, left, 1)
}
