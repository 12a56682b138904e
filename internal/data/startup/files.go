package startup

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"path"

	"quoll/internal/remedy"
	"quoll/log"
	"quoll/log/datafiles"
	"quoll/log/vfs"
	"quoll/zab/membership"
)

// maxSmallFile bounds the small text files in the data directory: two server lists and a few lines.
const maxSmallFile = 4 * membership.MaxText

func readSmallFile(disk vfs.FS, name string) ([]byte, error) {
	f, err := disk.Open(name)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	return io.ReadAll(io.NewSectionReader(f, 0, maxSmallFile))
}

// listing maps the names in the data directory and the log directory to one of their paths.
type listing map[string]string

func list(o log.Options) (listing, error) {
	found := listing{}
	for _, dir := range directories(o) {
		names, err := o.FS.List(dir)
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			err = remedy.Add(err, "make it readable and writable for this user")
			return nil, fmt.Errorf("directory %s: %w", dir, err)
		}
		for _, name := range names {
			found[name] = path.Join(dir, name)
		}
	}
	return found, nil
}

func (l listing) has(name string) bool { return l[name] != "" }

// remove durably removes the files with these names from both directories, where they exist.
func remove(o log.Options, names ...string) error {
	for _, dir := range directories(o) {
		removed := false
		for _, name := range names {
			err := o.FS.Remove(path.Join(dir, name))
			if err != nil && !errors.Is(err, fs.ErrNotExist) {
				return err
			}
			removed = removed || err == nil
		}
		if removed {
			if err := o.FS.SyncDir(dir); err != nil {
				return err
			}
		}
	}
	return nil
}

// Lock locks those of the directories that exist, so that no server can start in them. The error
// matches vfs.ErrLocked if one is running.
func Lock(o log.Options) (unlock func(), err error) {
	o = withDefaults(o)
	var locks []io.Closer
	unlock = func() {
		for _, l := range locks {
			l.Close()
		}
	}
	for _, dir := range directories(o) {
		l, err := o.FS.Lock(path.Join(dir, datafiles.Lock))
		switch {
		case err == nil:
			locks = append(locks, l)
		case errors.Is(err, vfs.ErrLocked):
			unlock()
			return nil, fmt.Errorf("directory %s: %w; %s", dir, err, log.LockedAdvice)
		case !errors.Is(err, fs.ErrNotExist):
			unlock()
			return nil, remedy.Add(fmt.Errorf("directory %s: %w", dir, err), "make it writable for this user")
		}
	}
	return unlock, nil
}
