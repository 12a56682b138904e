package vfs

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"

	"golang.org/x/sys/unix"
)

// dataSync syncs a file's contents and size, but not its timestamps.
func dataSync(f *os.File) error {
	err := retry(func() error { return unix.Fdatasync(int(f.Fd())) })
	return os.NewSyscallError("fdatasync", err)
}

// Evict advises the kernel to drop the file's clean pages before upTo from its cache.
func (f osFile) Evict(upTo int64) { _ = unix.Fadvise(int(f.Fd()), 0, upTo, unix.FADV_DONTNEED) }

// syncDir ignores file systems that cannot fsync a directory, such as some network and FUSE file
// systems. Names are then only as durable as the file system makes them.
func syncDir(d *os.File) error {
	err := d.Sync()
	if errors.Is(err, unix.EINVAL) || errors.Is(err, unix.ENOTSUP) || errors.Is(err, unix.ENOSYS) {
		return nil
	}
	return err
}

func preallocate(f *os.File, have, size int64) error {
	err := retry(func() error { return unix.Fallocate(int(f.Fd()), 0, have, size-have) })
	if errors.Is(err, unix.EOPNOTSUPP) || errors.Is(err, unix.ENOSYS) {
		return f.Truncate(size)
	}
	return os.NewSyscallError("fallocate", err)
}

// inherit gives a new file to the owner of its directory if this process runs as root. Operators
// run tools as root, and the server, which runs as another user, must be able to use the files they
// create. If the file system does not allow it, the server later reports the file it cannot use.
func inherit(f *os.File) {
	var dir unix.Stat_t
	if os.Geteuid() == 0 && unix.Stat(filepath.Dir(f.Name()), &dir) == nil && dir.Uid != 0 {
		_ = f.Chown(int(dir.Uid), int(dir.Gid))
	}
}

// makeDir makes a directory and its missing parents. Each belongs to the owner of the one above; see inherit.
func makeDir(name string, mode fs.FileMode) error {
	if _, err := os.Stat(name); !errors.Is(err, fs.ErrNotExist) {
		return os.MkdirAll(name, mode) // a no-op, or reports what is in the way
	}
	if err := makeDir(filepath.Dir(filepath.Clean(name)), parentMode); err != nil {
		return err
	}
	if err := os.Mkdir(name, mode); err != nil {
		return os.MkdirAll(name, mode) // another process may have made it just now
	}
	// The parent's owner could swap in a symbolic link, and must not be given its target.
	d, err := os.OpenFile(name, unix.O_DIRECTORY|unix.O_NOFOLLOW, 0)
	if err != nil {
		return err
	}
	inherit(d)
	return d.Close()
}

func freeBytes(dir string) (uint64, error) {
	var s unix.Statfs_t
	if err := retry(func() error { return unix.Statfs(dir, &s) }); err != nil {
		return 0, os.NewSyscallError("statfs", err)
	}
	return availableBytes(&s), nil
}

// availableBytes counts blocks in units of Frsize. Bsize is the preferred size of a transfer, which
// can be far larger on FUSE and virtiofs.
func availableBytes(s *unix.Statfs_t) uint64 { return s.Bavail * uint64(s.Frsize) }
