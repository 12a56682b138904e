package vfs

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"path"
	"slices"
	"sync/atomic"
)

// Deferred is an FS whose changes stay in memory until Commit, even if they are synced. From then
// on it, and the files that are open, pass every call to the underlying FS.
type Deferred struct {
	below     FS
	committed atomic.Bool

	turn    chan struct{} // guards the fields below; a mutex would stop the clock of a synctest bubble
	view    *Overlay
	journal []func(FS) error
	err     error // why Commit failed
}

// NewDeferred returns a Deferred without changes. The caller closes it.
func NewDeferred(below FS) *Deferred {
	return &Deferred{below: below, view: NewOverlay(below), turn: make(chan struct{}, 1)}
}

// Commit repeats all changes and syncs on the underlying FS, in their order, so a crash leaves only
// what it could have left without deferral. If it fails, so does every later call. Calling it again
// has no effect.
func (d *Deferred) Commit() error {
	return d.do(false, func(FS) error {
		if d.committed.Load() {
			return nil
		}
		d.view.Close()
		for _, op := range d.journal {
			if err := op(d.below); err != nil {
				// Not wrapped: callers retry after a full disk, but this error is permanent.
				d.err = fmt.Errorf("apply the deferred changes: %s", err.Error())
				return d.err
			}
		}
		d.view, d.journal = nil, nil
		d.committed.Store(true)
		return nil
	})
}

// Committed reports whether Commit has succeeded.
func (d *Deferred) Committed() bool { return d.committed.Load() }

// Close drops the changes that were not committed. No other call may be in flight.
func (d *Deferred) Close() {
	if d.view != nil {
		d.view.Close()
	}
}

// do runs op on the FS that is in effect. If repeat is true, Commit runs it again.
func (d *Deferred) do(repeat bool, op func(FS) error) error {
	if !d.committed.Load() {
		d.turn <- struct{}{}
		defer func() { <-d.turn }()
	}
	switch {
	case d.committed.Load():
		return op(d.below)
	case d.err != nil:
		return d.err
	}
	err := op(d.view)
	if err == nil && repeat {
		d.journal = append(d.journal, op)
	}
	return err
}

// query is do for an operation that changes nothing.
func query[T any](d *Deferred, op func(FS) (T, error)) (result T, err error) {
	err = d.do(false, func(disk FS) (failed error) {
		result, failed = op(disk)
		return failed
	})
	return result, err
}

func (d *Deferred) open(open func(FS, string) (File, error), name string) (File, error) {
	if d.committed.Load() {
		return open(d.below, name)
	}
	f := &deferredFile{d: d}
	if err := d.do(true, func(disk FS) (err error) {
		f.file, err = open(disk, name)
		return err
	}); err != nil {
		return nil, err
	}
	return f, nil
}

// Create implements FS.
func (d *Deferred) Create(name string) (File, error) { return d.open(FS.Create, name) }

// Open implements FS.
func (d *Deferred) Open(name string) (File, error) { return d.open(FS.Open, name) }

// OpenReadWrite implements FS.
func (d *Deferred) OpenReadWrite(name string) (File, error) { return d.open(FS.OpenReadWrite, name) }

// Stat implements FS.
func (d *Deferred) Stat(name string) (int64, error) {
	return query(d, func(disk FS) (int64, error) { return disk.Stat(name) })
}

// List implements FS.
func (d *Deferred) List(dir string) ([]string, error) {
	return query(d, func(disk FS) ([]string, error) { return disk.List(dir) })
}

// Rename implements FS.
func (d *Deferred) Rename(oldName, newName string) error {
	return d.do(true, func(disk FS) error { return disk.Rename(oldName, newName) })
}

// Remove implements FS.
func (d *Deferred) Remove(name string) error {
	return d.do(true, func(disk FS) error { return disk.Remove(name) })
}

// MkdirAll implements FS.
func (d *Deferred) MkdirAll(dir string) error {
	return d.do(true, func(disk FS) error { return disk.MkdirAll(dir) })
}

// SyncDir implements FS. It tries the underlying directory at once, because a caller may tolerate
// an error that Commit would not.
func (d *Deferred) SyncDir(dir string) error {
	if !d.committed.Load() {
		if err := d.below.SyncDir(dir); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
	}
	return d.do(true, func(disk FS) error { return disk.SyncDir(dir) })
}

// Lock implements FS. It is not deferred, and so creates the directory if necessary.
func (d *Deferred) Lock(name string) (io.Closer, error) {
	if err := d.below.MkdirAll(path.Dir(name)); err != nil {
		return nil, err
	}
	return d.below.Lock(name)
}

// Free implements FS.
func (d *Deferred) Free(dir string) (uint64, error) { return d.below.Free(dir) }

// deferredFile was opened before Commit, which replaces file.
type deferredFile struct {
	d    *Deferred
	file File
}

func (f *deferredFile) ReadAt(b []byte, off int64) (int, error) {
	return query(f.d, func(FS) (int, error) { return f.file.ReadAt(b, off) })
}

func (f *deferredFile) Size() (int64, error) {
	return query(f.d, func(FS) (int64, error) { return f.file.Size() })
}

func (f *deferredFile) WriteAt(b []byte, off int64) (int, error) {
	if f.d.committed.Load() {
		return f.file.WriteAt(b, off)
	}
	kept := slices.Clone(b)
	if err := f.d.do(true, func(FS) error {
		_, err := f.file.WriteAt(kept, off)
		return err
	}); err != nil {
		return 0, err
	}
	return len(b), nil
}

func (f *deferredFile) Truncate(size int64) error {
	return f.d.do(true, func(FS) error { return f.file.Truncate(size) })
}

func (f *deferredFile) Preallocate(size int64) error {
	return f.d.do(true, func(FS) error { return f.file.Preallocate(size) })
}

func (f *deferredFile) Sync() error { return f.d.do(true, func(FS) error { return f.file.Sync() }) }

func (f *deferredFile) Close() error { return f.d.do(true, func(FS) error { return f.file.Close() }) }
