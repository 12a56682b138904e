package log

import (
	"errors"
	"fmt"
	"io/fs"
	"path"

	"quoll/log/datafiles"
	"quoll/log/vfs"
)

// ReplaceFile atomically replaces a file's content. The change is durable when it returns.
func ReplaceFile(disk vfs.FS, dir, name string, text []byte) error {
	return replaceFile(disk, dir, name, text)
}

// QuarantineAll moves all of the log's files to a quarantine directory and returns their new paths.
// Unlike Quarantine, it leaves the next Open with a new server without data, which can join another
// ensemble.
func QuarantineAll(opts Options) ([]string, error) {
	moved, err := Quarantine(opts)
	if err != nil {
		return moved, err
	}
	opts.setDefaults()
	l := &Log{opts: opts}
	for _, dir := range l.dirs() {
		for _, name := range []string{datafiles.Silent, datafiles.Directories} { // they would imply lost data
			err = opts.FS.Remove(path.Join(dir, name))
			if err != nil && !errors.Is(err, fs.ErrNotExist) {
				return moved, fmt.Errorf("log: remove marker: %w", err)
			}
		}
		err = opts.FS.SyncDir(dir)
		if err != nil {
			return moved, err
		}
	}
	return moved, nil
}
