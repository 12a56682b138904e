package storage

import (
	"context"
	"io"
	"io/fs"
	"log/slog"
	"maps"
	"path"
	"slices"
	"sync"
	"time"

	"quoll/log/vfs"
)

// identityInterval is the time between two checks that the directories are in place.
const identityInterval = time.Second

// Directories is the real file system as a server uses it. vfs.Pinned keeps all I/O in the
// directories that the server has locked. While one of them is not at its path, a restart would not
// find it, so Directories raises the alarm and lets no file be created in it.
//
// It is safe for concurrent use. A nil Directories stands for a simulated disk, on which nothing is
// ever replaced.
type Directories struct {
	vfs.Pinned
	ctx    context.Context
	logger *slog.Logger

	mu     sync.Mutex
	mounts map[string]string // the mount point of each directory when it was locked
	alarms map[string]bool   // the directories that the last check found replaced
}

// NewDirectories returns a Directories that stops waiting when ctx ends.
func NewDirectories(ctx context.Context, logger *slog.Logger) *Directories {
	return &Directories{ctx: ctx, logger: logger, mounts: map[string]string{}, alarms: map[string]bool{}}
}

// Lock implements vfs.FS.
func (d *Directories) Lock(name string) (io.Closer, error) {
	dir := path.Dir(name)
	mount := mountOf(dir)
	d.mu.Lock()
	d.mounts[dir] = mount
	d.mu.Unlock()
	return d.Pinned.Lock(name)
}

// Create implements vfs.FS. In a replaced directory it blocks, like a disk that hangs.
func (d *Directories) Create(name string) (vfs.File, error) {
	for d.check(name) != nil {
		if sleep(d.ctx, identityInterval) != nil {
			return nil, &fs.PathError{Op: "create", Path: name, Err: vfs.ErrReplaced}
		}
	}
	return d.Pinned.Create(name)
}

// Await blocks until all directories are in place. It fails if the server stops first.
func (d *Directories) Await() error {
	for d != nil && !d.checkAll() {
		if sleep(d.ctx, identityInterval) != nil {
			return vfs.ErrReplaced
		}
	}
	return nil
}

// AwaitExit is Await for a server that must exit because of cause. A supervisor would restart it
// on the wrong disk.
func (d *Directories) AwaitExit(cause error) {
	if d != nil && d.ctx.Err() == nil && !d.checkAll() {
		d.logger.Error("this server cannot continue, but does not exit until its directory is back", "err", cause)
		_ = d.Await() // the operator has stopped the server
	}
}

// check fails, and raises the alarm, if name is a replaced directory or is in one.
func (d *Directories) check(name string) error {
	if d == nil || !d.Replaced(name) {
		return nil
	}
	d.checkAll()
	return vfs.ErrReplaced
}

// checkAll updates the alarms, and reports whether all directories are in place.
func (d *Directories) checkAll() bool {
	d.mu.Lock()
	mounts := maps.Clone(d.mounts) // stat may hang, and must not hold up the metrics
	d.mu.Unlock()

	inPlace := true
	for dir, mount := range mounts {
		replaced := d.Replaced(dir)
		d.setAlarm(dir, mount, replaced)
		inPlace = inPlace && !replaced
	}
	return inPlace
}

func (d *Directories) setAlarm(dir, mount string, replaced bool) {
	d.mu.Lock()
	defer d.mu.Unlock()
	switch {
	case replaced && !d.alarms[dir]:
		d.alarms[dir] = true
		d.logger.Error("directory was replaced or unmounted: this server creates no file in it, and writes hang "+
			"once the log needs one; check the mount, and put the original directory back before any restart",
			"dir", dir, "mount", mount)
	case !replaced && d.alarms[dir]:
		delete(d.alarms, dir)
		d.logger.Info("directory is back", "dir", dir)
	}
}

// watchDirectories keeps the alarms current on a server that creates no files. It marks a copy that
// was swapped in, in case the server does not stop cleanly.
func (s *Store) watchDirectories(ctx context.Context) {
	for s.dirs != nil && sleep(ctx, identityInterval) == nil {
		s.dirs.checkAll()
		for _, dir := range s.ReplacedDirectories() {
			_ = s.writer.log.MarkCopy(dir) // the alarm is raised, and the next round tries again
		}
	}
}

// ReplacedDirectories returns the directories that were not in place at the last check. It is safe
// for concurrent use.
func (s *Store) ReplacedDirectories() []string {
	if s.dirs == nil {
		return nil
	}
	s.dirs.mu.Lock()
	defer s.dirs.mu.Unlock()
	return slices.Sorted(maps.Keys(s.dirs.alarms))
}
