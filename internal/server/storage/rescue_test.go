//go:build unix

package storage

import (
	"log/slog"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/require"

	"quoll/config"
	"quoll/log"
	"quoll/log/vfs"
	"quoll/tree"
)

func TestOnlyAMemberWithAFailingDiskGivesUpItsTree(t *testing.T) {
	for _, c := range []struct {
		err             error
		hasPeers, saved bool
	}{
		{syscall.ENOSPC, false, true}, {syscall.ENOSPC, true, true}, {errDisk, false, true}, {errDisk, true, false},
	} {
		synctest.Test(t, func(t *testing.T) {
			dir, logger, failures := t.TempDir(), slog.New(slog.DiscardHandler), 100
			dirs := NewDirectories(t.Context(), logger)
			disk := vfs.NewFault(dirs, func(op vfs.Op) (e vfs.Effect) {
				if op.Kind == vfs.OpCreate && strings.Contains(op.Name, "snapshot.") && failures > 0 {
					failures--
					e.Err = c.err
				}
				return e
			})
			l, _, err := log.Open(log.Options{FS: disk, Dir: dir, Server: 1, SegmentBytes: 16 << 10, Autocreate: true})
			require.NoError(t, err)
			s := New(l, Options{Config: &config.Config{DataDir: dir}, Directories: dirs, Logger: logger})
			state := tree.New(tree.Options{})
			state.Apply(txnAt(1), new(tree.Result))

			s.Rescue(state, c.hasPeers)
			require.NoError(t, l.Close())
			_, err = log.CheckSnapshotFile(vfs.OS(), dir+"/"+log.SnapshotName(state.Applied()))
			require.Equal(t, c.saved, err == nil, "%+v: %v", c, err)
		})
	}
}
