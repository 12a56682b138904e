package vfs

import (
	"io/fs"
	"os"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestParted(t *testing.T) {
	same, other := statPath(t.TempDir()), statPath(t.TempDir())
	fails := func(errno syscall.Errno) statFunc {
		return func() (fs.FileInfo, error) { return nil, &fs.PathError{Op: "stat", Err: errno} }
	}
	then := func(results ...statFunc) statFunc {
		return func() (fs.FileInfo, error) {
			next := results[0]
			results = results[1:]
			return next()
		}
	}
	for name, c := range map[string]struct {
		path, handle statFunc
		want         bool
	}{
		"unchanged":                  {same, same, false},
		"replaced":                   {other, same, true},
		"deleted":                    {fails(syscall.ENOENT), same, true},
		"deleted on NFS":             {fails(syscall.ENOENT), fails(syscall.ESTALE), true},
		"deleted, name still cached": {then(same, fails(syscall.ENOENT)), fails(syscall.ESTALE), true},
		"replaced on NFS":            {other, fails(syscall.ESTALE), true},
		"replaced on FUSE":           {other, fails(syscall.ENOENT), true},
		"FUSE mounted again":         {other, fails(syscall.ENOTCONN), false},
		"during a failover":          {fails(syscall.ESTALE), fails(syscall.ESTALE), false},
		"a failover begins":          {then(same, fails(syscall.ESTALE)), fails(syscall.ESTALE), false},
		"I/O error":                  {same, fails(syscall.EIO), false},
	} {
		require.Equal(t, c.want, parted(c.path, c.handle), name)
	}
}

func TestLockConflictIsNotAnUnreadableLockFile(t *testing.T) {
	require.True(t, lockConflict(syscall.EACCES))
	require.False(t, lockConflict(&os.PathError{Op: "open", Err: syscall.EACCES}))
	require.False(t, lockConflict(nil))
}
