package nemesis

import (
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"
)

// A quorum keeps its disks, but those that have every write stay down while the rest can form one.
func TestLostDisk(t *testing.T) {
	for size := 3; size <= 7; size++ {
		e := newEnsemble(t, size)
		n, err := New(e, Options{Kinds: []string{"lost-disk"}, Seed: uint64(size), SurvivesDiskLoss: true})
		require.NoError(t, err)
		quick(n)
		undo, err := lostDisk(&attack{Nemesis: n, ctx: t.Context()})
		require.NoError(t, err)
		require.Len(t, e.fresh, (size-1)/2)
		require.Len(t, slices.DeleteFunc(slices.Clone(e.up), func(up bool) bool { return up }), 2-size%2)
		require.NoError(t, undo())
		require.NoError(t, e.AwaitServing(t.Context()))
		require.Len(t, e.fresh, (size-1)/2)
	}
	_, err := New(newEnsemble(t, 3), Options{Kinds: []string{"lost-disk"}})
	require.ErrorContains(t, err, "survives_disk_loss")
}

func TestWipeFollowsNoLink(t *testing.T) {
	e := newEnsemble(t, 2)
	e.dirs[0] = filepath.Join(e.dirs[0], "link")
	require.NoError(t, os.Symlink(e.dirs[1], e.dirs[0]))
	require.Error(t, (&Nemesis{target: e}).empty(0))
	require.FileExists(t, filepath.Join(e.dirs[1], "log.1"))
}
