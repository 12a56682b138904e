package atomicfile

import (
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"runtime"
	"testing"

	"github.com/stretchr/testify/require"

	"quoll/log/vfs"
)

func contents(t *testing.T, disk vfs.FS) string {
	file, err := disk.Open("/file")
	require.NoError(t, err)
	b, err := io.ReadAll(io.NewSectionReader(file, 0, 1<<10))
	require.NoError(t, err)
	return string(b)
}

func TestPowerLossAtEveryStep(t *testing.T) {
	for step, done := 1, false; !done; step++ {
		mem := vfs.NewMem()
		require.NoError(t, Write(mem, "/file", "/temporary", []byte("old")))
		done = Write(vfs.NewFault(mem, vfs.CrashAt(step, true)), "/file", "/temporary", []byte("newer")) == nil
		for seed := range uint64(32) {
			disk := mem.PowerLoss(seed)
			if got := contents(t, disk); done || got != "old" {
				require.Equal(t, "newer", got, "step %d, seed %d", step, seed)
			}
			require.NoError(t, Write(disk, "/file", "/temporary", []byte("x")), "a leftover is no obstacle")
			require.Equal(t, "x", contents(t, disk))
		}
	}
}

func TestWriteMode(t *testing.T) {
	dir := t.TempDir()
	name := filepath.Join(dir, "file")
	for _, mode := range []fs.FileMode{0o666, 0o600} {
		require.NoError(t, WriteMode(name, []byte(mode.String()), mode))
		info, err := os.Stat(name)
		require.NoError(t, err)
		if runtime.GOOS != "windows" {
			require.Equal(t, mode, info.Mode(), "neither the umask nor the old file matters")
		}
	}
	require.NoError(t, os.Mkdir(filepath.Join(dir, "directory"), 0o700))
	require.Error(t, WriteMode(filepath.Join(dir, "directory"), nil, 0o600))
	entries, err := os.ReadDir(dir)
	require.NoError(t, err)
	require.Len(t, entries, 2, "no temporary file is left")
}
