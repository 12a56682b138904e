package vfs_test

import (
	"os"
	"path/filepath"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	"quoll/log/vfs"
)

// What root makes in the directory of another user belongs to that user; what is there already stays whose it is.
func TestOwner(t *testing.T) {
	if os.Geteuid() != 0 {
		t.Skip("only root can give files away")
	}
	const server = 4711
	dir, disk := filepath.Join(t.TempDir(), "data"), vfs.OS()
	require.NoError(t, os.Mkdir(dir, 0o755))
	require.NoError(t, os.Chown(dir, server, server+1))

	f, err := disk.Create(filepath.Join(dir, "file"))
	require.NoError(t, err)
	require.NoError(t, f.Close())
	require.NoError(t, disk.MkdirAll(filepath.Join(dir, "a/b")))
	require.NoError(t, disk.MkdirAll(filepath.Join(dir, "a/b")))
	lock, err := disk.Lock(filepath.Join(dir, "LOCK"))
	require.NoError(t, err)
	require.NoError(t, lock.Close())
	for _, name := range []string{"file", "a", "a/b", "LOCK"} {
		require.Equal(t, []uint32{server, server + 1}, owner(t, filepath.Join(dir, name)), name)
	}

	mine := filepath.Join(dir, "mine")
	require.NoError(t, os.WriteFile(mine, nil, 0o600))
	lock, err = disk.Lock(mine)
	require.NoError(t, err)
	require.NoError(t, lock.Close())
	require.Equal(t, []uint32{0, 0}, owner(t, mine))
}

// Earlier releases call flock(2) on the same file. Each must exclude the other, and a file that a
// crash left behind must exclude neither.
func TestLockExcludesEarlierReleases(t *testing.T) {
	name := filepath.Join(t.TempDir(), "LOCK")
	earlier, err := os.Create(name)
	require.NoError(t, err)
	defer earlier.Close()
	flock := func(how int) error { return syscall.Flock(int(earlier.Fd()), how|syscall.LOCK_NB) }

	require.NoError(t, flock(syscall.LOCK_EX))
	_, err = vfs.OS().Lock(name)
	require.ErrorIs(t, err, vfs.ErrLocked)
	require.NoError(t, flock(syscall.LOCK_UN))

	lock, err := vfs.OS().Lock(name)
	require.NoError(t, err)
	require.ErrorIs(t, flock(syscall.LOCK_EX), syscall.EWOULDBLOCK)
	require.NoError(t, lock.Close())
	require.NoError(t, flock(syscall.LOCK_EX))
}

// owner returns the user and the group of a file.
func owner(t *testing.T, name string) []uint32 {
	t.Helper()
	info, err := os.Stat(name)
	require.NoError(t, err)
	system, ok := info.Sys().(*syscall.Stat_t)
	require.True(t, ok)
	return []uint32{system.Uid, system.Gid}
}
