package vfs_test

import (
	"io/fs"
	"os"
	"runtime"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	"quoll/log/vfs"
)

// exercise uses every operation on names, and leaves the file sub/dir/kept.
func exercise(t *testing.T, disk vfs.FS, dir string) {
	t.Helper()
	for _, name := range []string{"/a", "/b"} {
		for _, open := range []func(string) (vfs.File, error){disk.Create, disk.Open, disk.OpenReadWrite} {
			f, err := open(dir + name)
			require.NoError(t, err)
			require.NoError(t, f.Close())
		}
	}
	require.NoError(t, disk.MkdirAll(dir+"/sub/dir"))
	require.NoError(t, disk.Rename(dir+"/a", dir+"/sub/dir/kept"))
	require.NoError(t, disk.Remove(dir+"/b"))
	require.NoError(t, disk.SyncDir(dir+"/sub/dir"))
	_, err := disk.Stat(dir + "/sub/dir/kept")
	require.NoError(t, err)
	names, err := disk.List(dir + "/sub/dir")
	require.NoError(t, err)
	require.Equal(t, []string{"kept"}, names)
}

func makeDirs(t *testing.T, dirs ...string) {
	t.Helper()
	for _, dir := range dirs {
		require.NoError(t, os.MkdirAll(dir, 0o755))
	}
}

// No operation depends on an earlier check, so a replacement cannot slip in between the two.
func TestPinnedStaysInItsDirectory(t *testing.T) {
	t.Chdir(t.TempDir())
	makeDirs(t, "data/log")
	disk := pinned(t, "data", "data/log")
	require.NoError(t, os.Rename("data/log", "moved"))
	require.True(t, disk.Replaced("data/log"))
	makeDirs(t, "data/log")
	require.True(t, disk.Replaced("data/log/file"))
	require.False(t, disk.Replaced("data/logs"))

	exercise(t, disk, "data/log")
	require.FileExists(t, "moved/sub/dir/kept")
	require.Error(t, disk.Rename("data/LOCK", "data/log/stray"))
	_, err := disk.Open("data/log/missing")
	require.ErrorIs(t, err, fs.ErrNotExist)
	require.ErrorContains(t, err, "data/log/missing")

	require.NoError(t, os.Remove("data/log"), "the replacement is empty")
	require.NoError(t, os.Rename("moved", "data/log"))
	require.False(t, disk.Replaced("data/log"))

	require.NoError(t, os.RemoveAll("data/log"))
	makeDirs(t, "data/log")
	require.True(t, disk.Replaced("data/log"), "the handle keeps the inode number from being reused")
}

func TestPinnedFollowsSymlinks(t *testing.T) {
	t.Chdir(t.TempDir())
	makeDirs(t, "real", "other")
	require.NoError(t, os.Symlink("real", "data"))
	require.NoError(t, os.Symlink("../other", "real/sub"))
	disk := pinned(t, "data")
	exercise(t, disk, "data")
	require.FileExists(t, "other/dir/kept")

	// With a link to itself stat fails, which proves nothing.
	for target, replaced := range map[string]bool{"./real": false, "other": true, "data": false} {
		require.NoError(t, os.Remove("data"))
		require.NoError(t, os.Symlink(target, "data"))
		require.Equal(t, replaced, disk.Replaced("data"), target)
	}
}

func TestPinnedOnMounts(t *testing.T) {
	dir := t.TempDir()
	runtime.LockOSThread() // never unlocked, so the namespace ends with the test
	if err := syscall.Unshare(syscall.CLONE_NEWNS); err != nil {
		t.Skip("cannot create a mount namespace:", err)
	}
	require.NoError(t, syscall.Mount("", "/", "", syscall.MS_REC|syscall.MS_PRIVATE, ""))
	require.NoError(t, syscall.Mount("tmpfs", dir, "tmpfs", 0, ""))
	defer syscall.Unmount(dir, syscall.MNT_DETACH)
	t.Chdir(dir)
	makeDirs(t, "volume", "data", "lower", "upper", "work", "merged")

	require.NoError(t, syscall.Mount("volume", "data", "", syscall.MS_BIND, ""))
	disk := pinned(t, "data")
	require.False(t, disk.Replaced("data"))
	require.NoError(t, syscall.Unmount("data", syscall.MNT_DETACH))
	require.True(t, disk.Replaced("data"))
	exercise(t, disk, "data")
	require.FileExists(t, "volume/sub/dir/kept")
	require.NoError(t, syscall.Mount("volume", "data", "", syscall.MS_BIND, ""))
	require.False(t, disk.Replaced("data"))

	// The directory is copied up from another file system after it has been opened.
	require.NoError(t, syscall.Mount("tmpfs", "lower", "tmpfs", 0, ""))
	makeDirs(t, "lower/data")
	if err := syscall.Mount("overlay", "merged", "overlay", 0, "lowerdir=lower,upperdir=upper,workdir=work"); err != nil {
		t.Skip("cannot mount overlayfs:", err)
	}
	disk = pinned(t, "merged/data")
	exercise(t, disk, "merged/data")
	require.FileExists(t, "upper/data/sub/dir/kept")
	require.False(t, disk.Replaced("merged/data"))

	makeDirs(t, "lower/old")
	require.NoError(t, os.WriteFile("lower/old/LOCK", nil, 0o644))
	require.NoError(t, os.WriteFile("lower/old/log", nil, 0o644))
	lock, err := disk.Lock("merged/old/LOCK")
	require.NoError(t, err)
	defer lock.Close()
	file, err := disk.OpenReadWrite("merged/old/log")
	require.NoError(t, err)
	defer file.Close()
	pin := lock.(*vfs.Pin)
	lost := func() []bool { return []bool{vfs.Displaced(disk, "merged/old/log", file), !pin.Held(), pin.Deleted()} }
	require.Equal(t, []bool{false, false, false}, lost())
	require.NoError(t, os.Remove("merged/old/log"))
	require.NoError(t, os.Remove("merged/old/LOCK"))
	require.Equal(t, []bool{true, true, false}, lost(), "an empty directory is not a deleted one")
	require.NoError(t, os.Remove("merged/old"))
	require.True(t, pin.Deleted())
}

func TestPinnedOwner(t *testing.T) {
	if os.Geteuid() != 0 {
		t.Skip("only root can give files away")
	}
	dir := t.TempDir()
	require.NoError(t, os.Chown(dir, 4711, 4712))
	exercise(t, pinned(t, dir), dir)
	for _, name := range []string{"/sub", "/sub/dir", "/sub/dir/kept"} {
		require.Equal(t, []uint32{4711, 4712}, owner(t, dir+name), name)
	}
}
