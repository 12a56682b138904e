package vfs

import "io"

// SectorSize is the unit, in bytes, in which an unsynced write may be kept or lost. A write that
// must not endanger older data has to start at a multiple of it.
const SectorSize = 512

// FS is a file system with slash-separated paths. Errors match fs.ErrNotExist, fs.ErrExist,
// fs.ErrPermission and syscall.ENOSPC where applicable. It is safe for concurrent use.
type FS interface {
	// Create creates an empty file for reading and writing. It fails if the name exists.
	Create(name string) (File, error)
	// Open opens a file for reading.
	Open(name string) (File, error)
	// OpenReadWrite opens an existing file for reading and writing.
	OpenReadWrite(name string) (File, error)
	// Stat returns the size of a file in bytes.
	Stat(name string) (int64, error)
	// Rename moves a file, atomically replacing any file at the new name.
	Rename(oldName, newName string) error
	// Remove removes a file. Open handles to it stay usable.
	Remove(name string) error
	// List returns the sorted base names of a directory's entries.
	List(dir string) ([]string, error)
	// MkdirAll creates a directory and any missing parents.
	MkdirAll(dir string) error
	// SyncDir makes the names in a directory durable.
	SyncDir(dir string) error
	// Lock locks a file, creating it if necessary, until the result is closed or the process exits.
	// It fails with ErrLocked if the lock is held.
	Lock(name string) (io.Closer, error)
	// Free returns the free space, in bytes, of the file system that holds dir.
	Free(dir string) (uint64, error)
}

// File is an open file. WriteAt past the end extends it; the gap reads as zeros.
type File interface {
	io.ReaderAt
	io.WriterAt
	io.Closer
	// Size returns the size in bytes.
	Size() (int64, error)
	// Truncate shrinks or extends the file. Added bytes read as zeros.
	Truncate(size int64) error
	// Preallocate extends the file with zeros to size bytes and, where supported, reserves the
	// space so that later writes cannot fail for lack of it.
	Preallocate(size int64) error
	// Sync makes the contents and size durable. After an error the contents on disk are unknown,
	// even if a later Sync succeeds (R20).
	Sync() error
}
