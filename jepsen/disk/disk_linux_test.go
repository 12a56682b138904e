package disk

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"
	"golang.org/x/sys/unix"
)

func mounted(t *testing.T, dir string) *Disk {
	t.Helper()
	d, err := Mount(dir, Options{Name: "test", Size: 64 << 20})
	if err != nil {
		t.Skip(err)
	}
	t.Cleanup(func() { d.Close() })
	return d
}

func TestPowerLossKeepsOnlySyncedData(t *testing.T) {
	d := mounted(t, t.TempDir())
	require.Equal(t, "test", Name(d.loop.Name()))
	name, lost := filepath.Join(d.dir, "log"), 0
	for range 5 {
		f, err := os.Create(name)
		require.NoError(t, err)
		f.WriteString("synced")
		require.NoError(t, f.Sync())
		f.Close()
		f, err = os.OpenFile(name, os.O_WRONLY, 0)
		require.NoError(t, err)
		f.WriteString("cached")
		f.Close()
		require.NoError(t, d.LosePower())
		text, err := os.ReadFile(name)
		require.NoError(t, err)
		require.Contains(t, []string{"synced", "cached"}, string(text)) // the kernel may write back at any time
		if string(text) == "synced" {
			lost++
		}
	}
	require.Positive(t, lost)
	require.NoError(t, d.Close())
	require.NoFileExists(t, name)
}

// The other file system is a disk too, so that a broken guard harms nothing.
func TestOtherFileSystemsAreLeftAlone(t *testing.T) {
	other := mounted(t, t.TempDir())
	d := mounted(t, other.dir)
	require.NoError(t, unix.Unmount(d.dir, unix.MNT_DETACH))
	empty, link := filepath.Join(d.dir, "empty"), filepath.Join(d.dir, "link")
	require.NoError(t, os.Mkdir(empty, 0o700))
	require.NoError(t, os.Symlink(empty, link))
	require.ErrorContains(t, d.LosePower(), "no longer on the disk")
	require.ErrorContains(t, d.Close(), "no longer on the disk")
	for _, dir := range []string{other.dir, link} {
		_, err := Mount(dir, Options{Name: "test", Size: 64 << 20})
		require.Error(t, err)
	}
	require.True(t, other.Mounted())
	require.DirExists(t, empty)
}

// A container's /dev is a copy, which lacks the loop devices that the kernel creates later.
func TestContainerWithoutNewLoopDevices(t *testing.T) {
	d := mounted(t, t.TempDir())
	defer func(prefix string) { loopPrefix = prefix }(loopPrefix)
	loopPrefix = filepath.Join(t.TempDir(), "loop")
	_, err := Mount(t.TempDir(), Options{Name: "test", Size: 64 << 20})
	for _, err := range []error{err, d.LosePower()} {
		require.ErrorContains(t, err, "as in a container")
		require.ErrorContains(t, err, "-v /dev:/dev")
		require.NotContains(t, err.Error(), "mkfs")
	}
}
