package vfs

import (
	"os"
	"path/filepath"
)

// openFile opens a file that can still be renamed and removed, as FS requires. os.Root allows that
// (FILE_SHARE_DELETE), and os.OpenFile does not.
func openFile(name string, flag int, perm os.FileMode) (*os.File, error) {
	dir, err := os.OpenRoot(filepath.Dir(name))
	if err != nil {
		return nil, err
	}
	defer func() { _ = dir.Close() }()
	return dir.OpenFile(filepath.Base(name), flag, perm)
}
