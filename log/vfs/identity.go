package vfs

import (
	"errors"
	"io/fs"
	"os"
	"syscall"
)

// statFunc examines a file, through either its path or an open handle.
type statFunc func() (fs.FileInfo, error)

// parted reports whether a path no longer leads to the file that is held open. Only a missing name,
// a different file or a stale handle counts as evidence.
func parted(path, handle statFunc) bool {
	found, err := path()
	if err != nil {
		return missing(err)
	}
	held, err := handle()
	if stale(err) {
		// During a failover of an NFS server, all handles can be stale for a while. Paths fail then too.
		_, err = path()
		return err == nil || missing(err)
	}
	return err == nil && !os.SameFile(held, found)
}

// missing reports whether an operation failed because its path leads to nothing.
func missing(err error) bool {
	return errors.Is(err, fs.ErrNotExist) || errors.Is(err, syscall.ENOTDIR)
}

// stale reports whether an operation on an open handle failed because its file was deleted. NFS and
// FUSE do that, whereas a local file system keeps a file until it is closed.
func stale(err error) bool { return errors.Is(err, fs.ErrNotExist) || errors.Is(err, syscall.ESTALE) }

func statPath(name string) statFunc { return func() (fs.FileInfo, error) { return os.Stat(name) } }

// identify examines an open file. It fails if f is not on the real file system.
func identify(f File) (fs.FileInfo, error) {
	if deferred, ok := f.(*deferredFile); ok && deferred.d.Committed() {
		f = deferred.file
	}
	if file, ok := f.(osFile); ok {
		return file.Stat()
	}
	return nil, errors.ErrUnsupported
}
