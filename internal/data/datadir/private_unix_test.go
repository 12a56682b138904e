//go:build unix

package datadir_test

import (
	"io/fs"
	"path/filepath"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	"quoll/internal/data/datadir"
	"quoll/log/vfs"
)

func TestCopiesAreForTheirOwnerOnly(t *testing.T) {
	defer syscall.Umask(syscall.Umask(0o022))
	disk, top := vfs.NewMem(), t.TempDir()
	w := newWriter(t, disk)
	w.create("/secret", "hello", 0)
	_, err := backUp(t.Context(), place(disk), w.last(), vfs.OS(), top+"/backup")
	require.NoError(t, err)
	_, err = (&datadir.Archive{From: place(disk), Dir: top + "/archive"}).Copy(t.Context())
	require.NoError(t, err)

	files := 0
	require.NoError(t, filepath.Walk(top, func(name string, info fs.FileInfo, err error) error {
		if err == nil && !info.IsDir() {
			files++
			require.Equal(t, fs.FileMode(0o600), info.Mode(), name)
		}
		return err
	}))
	require.GreaterOrEqual(t, files, 2)
}
