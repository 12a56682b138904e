package vfs

import (
	"errors"
	"io"
	"io/fs"
	"math"
	"path"
	"slices"
	"sync"
)

// Overlay is a copy-on-write view of an FS: changes stay in memory, and the underlying FS is only
// read. Tools use it to dry-run recovery on a data directory, even while its server is running.
//
// A directory's listing and a file's size are fixed on first use. An opened file stays readable
// until Close, even if it is removed from the underlying FS.
type Overlay struct {
	below FS

	mu     sync.RWMutex
	files  map[string]*layer   // what was opened, made or moved; nil: the name is gone
	names  map[string][]string // of directories below that were listed
	dirs   map[string]bool     // directories that were made here
	locks  map[string]bool
	opened []File // below
}

// NewOverlay returns an overlay without changes.
func NewOverlay(below FS) *Overlay {
	return &Overlay{
		below: below,
		files: map[string]*layer{},
		names: map[string][]string{},
		dirs:  map[string]bool{},
		locks: map[string]bool{},
	}
}

// layer is a file: modified pages on top of a prefix of the underlying file.
type layer struct {
	below File // nil: it was made here
	end   int64
	size  int64
	pages map[int64][]byte
}

// readAt requires mu to be held.
func (l *layer) readAt(b []byte, off int64) (n int, err error) {
	if off >= l.size {
		return 0, io.EOF
	}
	if rest := l.size - off; int64(len(b)) > rest {
		b, err = b[:rest], io.EOF
	}
	from := 0
	if off < l.end {
		from = int(min(int64(len(b)), l.end-off))
		if got, rerr := l.below.ReadAt(b[:from], off); got < from {
			if rerr == nil || errors.Is(rerr, io.EOF) {
				rerr = io.ErrUnexpectedEOF // it was cut below
			}
			return got, rerr
		}
	}
	clear(b[from:])
	if len(l.pages) > 0 {
		for at := off &^ (pageSize - 1); at < off+int64(len(b)); at += pageSize {
			if page := l.pages[at]; page != nil {
				copy(b[max(0, at-off):], page[max(0, off-at):])
			}
		}
	}
	return len(b), err
}

// page returns the page at a multiple of pageSize, for writing.
func (l *layer) page(at int64) ([]byte, error) {
	if page := l.pages[at]; page != nil {
		return page, nil
	}
	page := make([]byte, pageSize)
	if _, err := l.readAt(page, at); err != nil && !errors.Is(err, io.EOF) {
		return nil, err
	}
	if l.pages == nil {
		l.pages = map[int64][]byte{}
	}
	l.pages[at] = page
	return page, nil
}

func (l *layer) writeAt(b []byte, off int64) (n int, err error) {
	for n < len(b) {
		at := (off + int64(n)) &^ (pageSize - 1)
		page, err := l.page(at)
		if err != nil {
			return n, err
		}
		n += copy(page[off+int64(n)-at:], b[n:])
		l.size = max(l.size, off+int64(n))
	}
	return n, nil
}

// truncate discards the data beyond size, so that it reads as zeros when the file grows again.
func (l *layer) truncate(size int64) {
	if size < l.size {
		l.end = min(l.end, size)
		for at, page := range l.pages {
			if at >= size {
				delete(l.pages, at)
			} else if size-at < pageSize {
				clear(page[size-at:])
			}
		}
	}
	l.size = size
}

// find returns the layer of a file, which is opened below if need be.
func (o *Overlay) find(name string) (*layer, error) {
	if l, ok := o.files[name]; ok {
		if l == nil {
			return nil, pathError("open", name, fs.ErrNotExist)
		}
		return l, nil
	}
	if names, ok := o.names[path.Dir(name)]; ok && !slices.Contains(names, path.Base(name)) {
		return nil, pathError("open", name, fs.ErrNotExist)
	}
	file, err := o.below.Open(name)
	if err != nil {
		return nil, err
	}
	size, err := file.Size()
	if err != nil {
		_ = file.Close() // only read
		return nil, err
	}
	l := &layer{below: file, end: size, size: size}
	o.files[name] = l
	o.opened = append(o.opened, file)
	return l, nil
}

// list returns the names in a directory below.
func (o *Overlay) list(dir string) ([]string, error) {
	if names, ok := o.names[dir]; ok {
		return names, nil
	}
	names, err := o.below.List(dir)
	if err == nil {
		o.names[dir] = names
	}
	return names, err
}

// exists requires mu to be held.
func (o *Overlay) exists(name string) bool {
	if l, ok := o.files[name]; ok {
		return l != nil
	}
	_, err := o.find(name)
	return err == nil
}

// Create implements FS.
func (o *Overlay) Create(name string) (File, error) {
	o.mu.Lock()
	defer o.mu.Unlock()
	name = path.Clean(name)
	if o.exists(name) {
		return nil, pathError("create", name, fs.ErrExist)
	}
	if _, err := o.list(path.Dir(name)); err != nil && !o.dirs[path.Dir(name)] {
		return nil, pathError("create", name, err)
	}
	l := &layer{}
	o.files[name] = l
	return &overlayFile{o: o, name: name, layer: l, writable: true}, nil
}

func (o *Overlay) open(name string, writable bool) (File, error) {
	o.mu.Lock()
	defer o.mu.Unlock()
	l, err := o.find(path.Clean(name))
	if err != nil {
		return nil, err
	}
	return &overlayFile{o: o, name: name, layer: l, writable: writable}, nil
}

// Open implements FS.
func (o *Overlay) Open(name string) (File, error) { return o.open(name, false) }

// OpenReadWrite implements FS.
func (o *Overlay) OpenReadWrite(name string) (File, error) { return o.open(name, true) }

// Stat implements FS.
func (o *Overlay) Stat(name string) (int64, error) {
	o.mu.Lock()
	defer o.mu.Unlock()
	l, err := o.find(path.Clean(name))
	if err != nil {
		return 0, err
	}
	return l.size, nil
}

// Rename implements FS.
func (o *Overlay) Rename(oldName, newName string) error {
	o.mu.Lock()
	defer o.mu.Unlock()
	oldName, newName = path.Clean(oldName), path.Clean(newName)
	l, err := o.find(oldName)
	if err != nil {
		return err
	}
	o.files[oldName], o.files[newName] = nil, l
	return nil
}

// Remove implements FS. A listed file can be removed even if it has since vanished from the
// underlying FS.
func (o *Overlay) Remove(name string) error {
	o.mu.Lock()
	defer o.mu.Unlock()
	name = path.Clean(name)
	_, known := o.files[name]
	if listed := !known && slices.Contains(o.names[path.Dir(name)], path.Base(name)); !listed && !o.exists(name) {
		return pathError("remove", name, fs.ErrNotExist)
	}
	o.files[name] = nil
	return nil
}

// List implements FS.
func (o *Overlay) List(dir string) ([]string, error) {
	o.mu.Lock()
	defer o.mu.Unlock()
	dir = path.Clean(dir)
	names, err := o.list(dir)
	if err != nil && (!o.dirs[dir] || !errors.Is(err, fs.ErrNotExist)) {
		return nil, err
	}
	names = slices.DeleteFunc(slices.Clone(names), func(name string) bool {
		_, ours := o.files[path.Join(dir, name)]
		return ours
	})
	for name, l := range o.files {
		if l != nil && path.Dir(name) == dir {
			names = append(names, path.Base(name))
		}
	}
	for name := range o.dirs {
		if path.Dir(name) == dir && name != dir {
			names = append(names, path.Base(name))
		}
	}
	slices.Sort(names)
	return slices.Compact(names), nil
}

// MkdirAll implements FS.
func (o *Overlay) MkdirAll(dir string) error {
	o.mu.Lock()
	defer o.mu.Unlock()
	for dir = path.Clean(dir); dir != path.Dir(dir); dir = path.Dir(dir) {
		if _, err := o.list(dir); err == nil {
			break
		} else if !errors.Is(err, fs.ErrNotExist) {
			return err
		}
		o.dirs[dir] = true
	}
	return nil
}

// SyncDir implements FS.
func (o *Overlay) SyncDir(string) error { return nil }

// Lock implements FS. It does not lock the underlying FS, which is never modified.
func (o *Overlay) Lock(name string) (io.Closer, error) {
	o.mu.Lock()
	defer o.mu.Unlock()
	name = path.Clean(name)
	if o.locks[name] {
		return nil, pathError("lock", name, ErrLocked)
	}
	o.locks[name] = true
	return &overlayLock{o: o, name: name}, nil
}

type overlayLock struct {
	o    *Overlay
	name string
}

// Close releases the lock.
func (l *overlayLock) Close() error {
	l.o.mu.Lock()
	defer l.o.mu.Unlock()
	delete(l.o.locks, l.name)
	return nil
}

// Free implements FS. Space is unlimited.
func (o *Overlay) Free(string) (uint64, error) { return math.MaxInt64, nil }

// Close closes the underlying files.
func (o *Overlay) Close() {
	o.mu.Lock()
	defer o.mu.Unlock()
	for _, file := range o.opened {
		_ = file.Close() // only read
	}
	o.opened = nil
}

type overlayFile struct {
	o        *Overlay
	name     string
	layer    *layer
	writable bool
	closed   bool
}

// checkUse returns why a file cannot be used in this way. The caller holds mu.
func (f *overlayFile) checkUse(op string, write bool) error {
	switch {
	case f.closed:
		return pathError(op, f.name, fs.ErrClosed)
	case write && !f.writable:
		return pathError(op, f.name, fs.ErrPermission)
	}
	return nil
}

// ReadAt implements io.ReaderAt.
func (f *overlayFile) ReadAt(b []byte, off int64) (int, error) {
	f.o.mu.RLock()
	defer f.o.mu.RUnlock()
	if err := f.checkUse("read", false); err != nil {
		return 0, err
	}
	return f.layer.readAt(b, off)
}

// WriteAt implements io.WriterAt.
func (f *overlayFile) WriteAt(b []byte, off int64) (int, error) {
	f.o.mu.Lock()
	defer f.o.mu.Unlock()
	if err := f.checkUse("write", true); err != nil {
		return 0, err
	}
	return f.layer.writeAt(b, off)
}

// Size implements File.
func (f *overlayFile) Size() (int64, error) {
	f.o.mu.RLock()
	defer f.o.mu.RUnlock()
	return f.layer.size, f.checkUse("size", false)
}

// Truncate implements File.
func (f *overlayFile) Truncate(size int64) error {
	f.o.mu.Lock()
	defer f.o.mu.Unlock()
	err := f.checkUse("truncate", true)
	if err == nil {
		f.layer.truncate(size)
	}
	return err
}

// Preallocate implements File.
func (f *overlayFile) Preallocate(size int64) error {
	f.o.mu.Lock()
	defer f.o.mu.Unlock()
	err := f.checkUse("preallocate", true)
	if err == nil {
		f.layer.size = max(f.layer.size, size)
	}
	return err
}

// Sync implements File.
func (f *overlayFile) Sync() error { return nil }

// Close implements io.Closer. The underlying file stays open until the Overlay is closed.
func (f *overlayFile) Close() error {
	f.o.mu.Lock()
	defer f.o.mu.Unlock()
	err := f.checkUse("close", false)
	f.closed = true
	return err
}
