package server

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"

	_ "quoll/internal/proptest"
)

// purging is a directory whose first file is deleted right after it was listed.
type purging struct {
	fs.FS
	dir string
}

func (p purging) ReadDir(name string) ([]fs.DirEntry, error) {
	all, err := fs.ReadDir(p.FS, name)
	return all, errors.Join(err, os.Remove(filepath.Join(p.dir, all[0].Name())))
}

// The size of the data is right if dataDir is a symbolic link, and while files are purged.
func TestDiskUsage(t *testing.T) {
	dir, link := t.TempDir(), filepath.Join(t.TempDir(), "data")
	require.NoError(t, os.Symlink(dir, link))
	for _, name := range []string{"a", "b"} {
		require.NoError(t, os.WriteFile(filepath.Join(dir, name), make([]byte, 1000), 0o600))
	}
	data, log := source{&Server{cfg: Config{DataDir: link, DataLogDir: t.TempDir()}}}.DiskUsage()
	require.Equal(t, []int64{2000, 0}, []int64{data, log})
	require.EqualValues(t, 1000, diskUsage(purging{os.DirFS(dir), dir}))
}

// The summary equals that of the complete list of sizes.
func TestSizes(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		all := rapid.SliceOfN(rapid.Int64Range(1, 5000), 1, 20).Draw(t, "values")
		var s sizes
		for _, n := range all {
			s.add(n)
		}
		require.Equal(t, []int64{all[len(all)-1], slices.Min(all), slices.Max(all)}, []int64{s.last.Load(), s.least.Load(), s.most.Load()})
	})
}
