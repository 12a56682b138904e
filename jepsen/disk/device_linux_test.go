package disk

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"
	"golang.org/x/sys/unix"
)

func cached(t *testing.T, cache Cache) *Disk {
	t.Helper()
	mounted(t, t.TempDir()).Close() // skips without root or loop devices
	d, err := Mount(t.TempDir(), Options{Name: "test", Size: 64 << 20, Cache: cache})
	if errors.Is(err, errNoFUSE) {
		t.Skip(err)
	}
	require.NoError(t, err)
	t.Cleanup(func() { d.Close() })
	return d
}

// overwrite syncs a file of zeros, overwrites it with ones and cuts the power. It returns how many
// of the file's sectors have the ones then.
func overwrite(t *testing.T, d *Disk, sectors int, finish func(*os.File) error) int {
	t.Helper()
	f, err := os.Create(filepath.Join(d.dir, "file"))
	require.NoError(t, err)
	_, err = f.Write(make([]byte, sectors*sectorSize))
	require.NoError(t, errors.Join(err, f.Sync()))
	_, err = f.WriteAt(bytes.Repeat([]byte{1}, sectors*sectorSize), 0)
	require.NoError(t, errors.Join(err, finish(f), f.Close()))

	require.NoError(t, d.LosePower())
	data, err := os.ReadFile(f.Name())
	require.NoError(t, err)
	require.Len(t, data, sectors*sectorSize)
	return bytes.Count(data, []byte{1}) / sectorSize
}

func TestCacheKeepsWhatWasFlushed(t *testing.T) {
	if testing.Short() {
		t.Skip("mounts many file systems")
	}
	const sectors = 64
	writeBack := func(f *os.File) error {
		return unix.SyncFileRange(int(f.Fd()), 0, 0, unix.SYNC_FILE_RANGE_WRITE_AND_WAIT)
	}
	// The kernel may flush at any time, so one of several tries must show the loss.
	eventually := func(d *Disk, finish func(*os.File) error, want func(kept int) bool) bool {
		for range 5 {
			if want(overwrite(t, d, sectors, finish)) {
				return true
			}
		}
		return false
	}
	part := func(kept int) bool { return kept > 0 && kept < sectors }

	lose, tear := cached(t, Lose), cached(t, Tear)
	require.True(t, eventually(lose, writeBack, func(kept int) bool { return kept == 0 }))
	require.True(t, eventually(tear, writeBack, part))
	require.True(t, eventually(tear, func(*os.File) error { return nil }, part), "from the page cache")
	for _, d := range []*Disk{lose, tear} {
		require.Equal(t, "test", Name(d.loop.Name()))
		require.Equal(t, sectors, overwrite(t, d, sectors, (*os.File).Sync))
		require.NoError(t, d.Close())
	}
}

// A torn append is shorter than what was written or has zeros in it, and nothing before it suffers.
func TestTearLeavesAppendsIncomplete(t *testing.T) {
	if testing.Short() {
		t.Skip("mounts many file systems")
	}
	synced, appended := bytes.Repeat([]byte{1}, sectorSize), bytes.Repeat([]byte{2}, 3*sectorSize)
	d, seen := cached(t, Tear), map[string]bool{}
	require.False(t, d.ToreAppends())
	for loss := 0; loss < 20 && len(seen) < 4; loss++ {
		var names []string
		for i := range 16 {
			names = append(names, filepath.Join(d.dir, fmt.Sprint(loss, "-", i)))
			require.NoError(t, os.WriteFile(names[i], synced, 0o600))
		}
		require.NoError(t, d.Sync())
		for _, name := range names {
			f, err := os.OpenFile(name, os.O_WRONLY|os.O_APPEND, 0)
			require.NoError(t, err)
			_, err = f.Write(appended)
			require.NoError(t, errors.Join(err, f.Close()))
		}

		require.NoError(t, d.LosePower())
		for _, name := range names {
			data, err := os.ReadFile(name)
			require.NoError(t, err)
			tail, intact := bytes.CutPrefix(data, synced)
			require.True(t, intact)
			zeros, kept := bytes.Count(tail, []byte{0}), bytes.Count(tail, []byte{2})
			require.Len(t, tail, zeros+kept)
			switch {
			case len(tail) == 0:
				seen["lost"] = true
			case len(tail) < len(appended):
				seen["short"] = true
			case kept == 0:
				seen["zeros"] = true
			case zeros > 0:
				seen["gaps"] = true
			}
		}
	}
	require.Equal(t, map[string]bool{"lost": true, "short": true, "zeros": true, "gaps": true}, seen)
	require.True(t, d.ToreAppends())
}

func TestHostWithoutFUSE(t *testing.T) {
	mounted(t, t.TempDir()).Close()
	defer func(name string) { fuseDevice = name }(fuseDevice)
	fuseDevice = filepath.Join(t.TempDir(), "missing")
	_, err := Mount(t.TempDir(), Options{Name: "test", Size: 64 << 20, Cache: Lose})
	require.ErrorContains(t, err, "it needs FUSE (load the module")
	require.NotContains(t, err.Error(), "mkfs")
}

func TestCorruptFileSystem(t *testing.T) {
	if testing.Short() {
		t.Skip("mounts a file system")
	}
	d := cached(t, Lose)
	require.NoError(t, d.device.stop()) // so that no flush repairs the superblock
	_, err := d.image.WriteAt(make([]byte, sectorSize), 0)
	require.NoError(t, err)
	require.ErrorIs(t, d.LosePower(), ErrRemount)
	require.NoError(t, d.Close())
}

// The server gets errors then, for which it must not be blamed.
func TestKilledDeviceIsReported(t *testing.T) {
	if testing.Short() {
		t.Skip("mounts a file system")
	}
	d := cached(t, Tear)
	require.NoError(t, d.device.cmd.Process.Kill())
	require.ErrorContains(t, d.LosePower(), "the disk's cache has failed")
	require.ErrorContains(t, d.Close(), "the disk's cache has failed")
	require.False(t, d.Mounted())
}

// A device that had a disk in its mount table could keep it alive, or wait for itself as it exits.
func TestDeviceSeesNoDisk(t *testing.T) {
	if testing.Short() {
		t.Skip("mounts file systems")
	}
	first, second := cached(t, Lose), cached(t, Lose)
	table, err := os.ReadFile(fmt.Sprintf("/proc/%d/mounts", second.device.cmd.Process.Pid))
	require.NoError(t, err)
	require.NotContains(t, string(table), first.dir)
	require.NotContains(t, string(table), second.dir)
}
