package vfs

import (
	"errors"
	"io"
	"sync"
	"syscall"
)

// OpKind is the type of a disk operation.
type OpKind uint8

// The operation types. Those up to OpSyncDir modify or sync the disk, so they are the points at
// which a crash matters.
const (
	OpCreate OpKind = iota
	OpWrite
	OpTruncate
	OpPreallocate
	OpSync
	OpRename
	OpRemove
	OpMkdir
	OpSyncDir
	OpOpen
	OpRead
	OpStat
	OpList
	OpLock
	OpFree
	numOpKinds
)

var opNames = [numOpKinds]string{
	"create", "write", "truncate", "preallocate", "sync", "rename", "remove", "mkdir", "sync dir",
	"open", "read", "stat", "list", "lock", "free",
}

// String returns the operation's name.
func (k OpKind) String() string { return opNames[k] }

// Mutates reports whether the operation changes the disk or makes a change durable.
func (k OpKind) Mutates() bool { return k <= OpSyncDir }

// Grows reports whether the operation needs free space, and so fails on a full disk.
func (k OpKind) Grows() bool {
	return k == OpCreate || k == OpWrite || k == OpPreallocate || k == OpMkdir
}

// Op describes an operation that is about to run.
type Op struct {
	N      int // sequence number among all operations, from 1
	Change int // number of mutating operations so far, including this one
	Kind   OpKind
	Name   string
	Offset int64
	Len    int
}

// Effect is the outcome to inject into an operation. The zero value lets it run normally.
type Effect struct {
	Err    error          // fail with this error
	Done   bool           // but take effect anyway
	Short  int            // bytes that a failing write still writes
	Damage func(b []byte) // corrupts the bytes of a read
	Stop   bool           // fail this and all later operations with ErrStopped
}

// ErrStopped is returned by every operation after a simulated crash.
var ErrStopped = errors.New("the world has stopped")

// ErrFull is the error of a full disk.
var ErrFull error = syscall.ENOSPC

// Fault is an FS that counts operations and injects failures into them. Closing a file does not
// count, because it changes nothing on disk.
type Fault struct {
	fs     FS
	inject func(Op) Effect

	mu      sync.Mutex
	n       int
	changes int
	stopped bool
}

// NewFault wraps fs. inject is called before each operation, never concurrently. If it is nil,
// operations are only counted.
func NewFault(fs FS, inject func(Op) Effect) *Fault { return &Fault{fs: fs, inject: inject} }

// CrashAt returns an injector that simulates a crash at the kth mutation, before or after it takes
// effect.
func CrashAt(k int, after bool) func(Op) Effect {
	return func(op Op) Effect {
		return Effect{Stop: op.Kind.Mutates() && op.Change == k, Done: after}
	}
}

// FailAt returns an injector that makes the kth mutation fail with err and have no effect.
func FailAt(k int, err error) func(Op) Effect {
	return func(op Op) Effect {
		if op.Kind.Mutates() && op.Change == k {
			return Effect{Err: err}
		}
		return Effect{}
	}
}

// FullWhile returns an injector that simulates a full disk while full returns true.
func FullWhile(full func() bool) func(Op) Effect {
	return func(op Op) Effect {
		if op.Kind.Grows() && full() {
			return Effect{Err: ErrFull}
		}
		return Effect{}
	}
}

// Changes returns the number of mutating operations so far.
func (f *Fault) Changes() int {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.changes
}

// Stopped reports whether a crash has been simulated.
func (f *Fault) Stopped() bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.stopped
}

// Stop simulates a crash: all later operations fail.
func (f *Fault) Stop() {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.stopped = true
}

// before counts an operation and returns its effect.
func (f *Fault) before(op Op) Effect {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.stopped {
		return Effect{Err: ErrStopped}
	}
	f.n++
	if op.Kind.Mutates() {
		f.changes++
	}
	op.N, op.Change = f.n, f.changes
	if f.inject == nil {
		return Effect{}
	}
	e := f.inject(op)
	if e.Stop {
		f.stopped, e.Err = true, ErrStopped
	}
	return e
}

// do performs an operation subject to its effect.
func (f *Fault) do(kind OpKind, name string, perform func() error) error {
	e := f.before(Op{Kind: kind, Name: name})
	if e.Err != nil && !e.Done {
		return e.Err
	}
	if err := perform(); err != nil {
		return err
	}
	return e.Err
}

func (f *Fault) file(kind OpKind, name string, open func(string) (File, error)) (File, error) {
	var file File
	err := f.do(kind, name, func() (err error) {
		file, err = open(name)
		return err
	})
	if err != nil {
		if file != nil {
			err = errors.Join(err, file.Close())
		}
		return nil, err
	}
	return &faultFile{f: f, name: name, File: file}, nil
}

// Create implements FS.
func (f *Fault) Create(name string) (File, error) { return f.file(OpCreate, name, f.fs.Create) }

// Open implements FS.
func (f *Fault) Open(name string) (File, error) { return f.file(OpOpen, name, f.fs.Open) }

// OpenReadWrite implements FS.
func (f *Fault) OpenReadWrite(name string) (File, error) {
	return f.file(OpOpen, name, f.fs.OpenReadWrite)
}

// Stat implements FS.
func (f *Fault) Stat(name string) (size int64, err error) {
	err = f.do(OpStat, name, func() (err error) {
		size, err = f.fs.Stat(name)
		return err
	})
	return size, err
}

// Rename implements FS.
func (f *Fault) Rename(oldName, newName string) error {
	return f.do(OpRename, newName, func() error { return f.fs.Rename(oldName, newName) })
}

// Remove implements FS.
func (f *Fault) Remove(name string) error {
	return f.do(OpRemove, name, func() error { return f.fs.Remove(name) })
}

// List implements FS.
func (f *Fault) List(dir string) (names []string, err error) {
	err = f.do(OpList, dir, func() (err error) {
		names, err = f.fs.List(dir)
		return err
	})
	return names, err
}

// MkdirAll implements FS.
func (f *Fault) MkdirAll(dir string) error {
	return f.do(OpMkdir, dir, func() error { return f.fs.MkdirAll(dir) })
}

// SyncDir implements FS.
func (f *Fault) SyncDir(dir string) error {
	return f.do(OpSyncDir, dir, func() error { return f.fs.SyncDir(dir) })
}

// Lock implements FS.
func (f *Fault) Lock(name string) (lock io.Closer, err error) {
	err = f.do(OpLock, name, func() (err error) {
		lock, err = f.fs.Lock(name)
		return err
	})
	return lock, err
}

// Free implements FS.
func (f *Fault) Free(dir string) (free uint64, err error) {
	err = f.do(OpFree, dir, func() (err error) {
		free, err = f.fs.Free(dir)
		return err
	})
	return free, err
}

// faultFile is an open file of a Fault.
type faultFile struct {
	File
	f    *Fault
	name string
}

func (f *faultFile) ReadAt(b []byte, off int64) (int, error) {
	e := f.f.before(Op{Kind: OpRead, Name: f.name, Offset: off, Len: len(b)})
	if e.Err != nil {
		return 0, e.Err
	}
	n, err := f.File.ReadAt(b, off)
	if e.Damage != nil {
		e.Damage(b[:n])
	}
	return n, err
}

func (f *faultFile) WriteAt(b []byte, off int64) (int, error) {
	e := f.f.before(Op{Kind: OpWrite, Name: f.name, Offset: off, Len: len(b)})
	if e.Err != nil && !e.Done {
		b = b[:min(e.Short, len(b))]
	}
	n, err := f.File.WriteAt(b, off)
	if err == nil {
		err = e.Err
	}
	return n, err
}

func (f *faultFile) Size() (size int64, err error) {
	err = f.f.do(OpStat, f.name, func() (err error) {
		size, err = f.File.Size()
		return err
	})
	return size, err
}

func (f *faultFile) Truncate(size int64) error {
	return f.f.do(OpTruncate, f.name, func() error { return f.File.Truncate(size) })
}

func (f *faultFile) Preallocate(size int64) error {
	return f.f.do(OpPreallocate, f.name, func() error { return f.File.Preallocate(size) })
}

func (f *faultFile) Sync() error {
	err := f.f.do(OpSync, f.name, f.File.Sync)
	if err != nil && !errors.Is(err, ErrStopped) {
		f.failSync()
	}
	return err
}

func (f *faultFile) failSync() {
	if inner, ok := f.File.(interface{ failSync() }); ok {
		inner.failSync()
	}
}
