package migrate

import (
	"errors"
	"fmt"
	"io/fs"
	"os"

	"golang.org/x/sys/unix"

	"quoll/internal/remedy"
)

func exchange(a, b string) error {
	err := unix.Renameat2(unix.AT_FDCWD, a, unix.AT_FDCWD, b, unix.RENAME_EXCHANGE)
	switch {
	case err == nil:
		return nil
	case errors.Is(err, unix.EINVAL), errors.Is(err, unix.ENOSYS), errors.Is(err, unix.EXDEV):
		err = fmt.Errorf("%w: this file system cannot swap directories atomically; move ZooKeeper's data to a local disk or a volume", err)
	}
	return &os.LinkError{Op: "exchange", Old: a, New: b, Err: err}
}

// canExchange checks what it can without changing anything.
func canExchange(dir, name string) error {
	if err := unix.Access(dir, unix.W_OK); err != nil && !errors.Is(err, fs.ErrNotExist) {
		err = remedy.Add(err, "run this command as a user who may write there")
		return fmt.Errorf("cannot seal ZooKeeper in %s: %w", dir, err)
	}
	var st unix.Statx_t
	if unix.Statx(unix.AT_FDCWD, name, unix.AT_SYMLINK_NOFOLLOW, 0, &st) == nil && st.Attributes&unix.STATX_ATTR_MOUNT_ROOT != 0 {
		return fmt.Errorf("cannot seal %s, because it is a mount point: mount the disk at %s instead, with version-2 inside it", name, dir)
	}
	return nil
}

// imitate gives dir the owner and mode of model, as far as this user may, so that ZooKeeper can use it.
func imitate(dir, model string) {
	var st unix.Stat_t
	// The owner of the parent could swap in a symbolic link, and must not be given its target.
	d, err := os.OpenFile(dir, unix.O_DIRECTORY|unix.O_NOFOLLOW, 0)
	if err != nil {
		return
	}
	defer func() { _ = d.Close() }()
	if unix.Stat(model, &st) == nil && st.Mode&unix.S_IFMT == unix.S_IFDIR {
		_ = d.Chown(int(st.Uid), int(st.Gid))
		_ = unix.Fchmod(int(d.Fd()), st.Mode&^unix.S_IFMT)
	}
}
