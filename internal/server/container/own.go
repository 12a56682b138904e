package container

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path"
	"strings"
	"syscall"
)

// User is the user and group of the container image.
const User = 1000

// TakeOver gives the server's directories to a user, if they are on volumes. The image's own
// directories need no change, and a zoo.cfg must not be able to claim others. It never follows a
// symbolic link, and skips whatever is mounted read-only.
func (p *Plan) TakeOver(uid, gid int) error {
	if p.migrate == "" && p.belongsToZooKeeper() {
		return nil // the server will not start, and ZooKeeper's image may need another owner
	}
	var all []error
	take := func(dir string, recursive bool) {
		volume := p.storage.mounts.of(dir).point
		if dir == "" || volume == "" {
			return
		}
		if err := takeOver(volume, absolute(dir), recursive, uid, gid); err != nil {
			all = append(all, fmt.Errorf("cannot give %s to user %d: %w", dir, uid, err))
		}
	}
	for _, dir := range []string{p.dirs.data, p.dirs.log, path.Dir(p.me.file), p.logs} {
		take(dir, true)
	}
	if p.generate {
		take(path.Dir(p.config), false)
	}
	return errors.Join(all...)
}

// takeOver creates dir in a volume and changes its owner. The directories above it, which may be
// shared with other programs, change only if the user could not pass through them.
func takeOver(volume, dir string, recursive bool, uid, gid int) error {
	root, err := os.OpenRoot(volume)
	if err != nil {
		return err
	}
	defer func() { _ = root.Close() }()

	chown := func(name string) error {
		if failed := root.Lchown(name, uid, gid); !errors.Is(failed, syscall.EROFS) {
			return failed
		}
		return nil
	}

	name := "."
	for part := range strings.SplitSeq(strings.TrimPrefix(dir, volume), "/") {
		name = path.Join(name, part)
		err = root.Mkdir(name, 0o755)
		if err != nil && !errors.Is(err, fs.ErrExist) {
			return err
		}
		info, failed := root.Lstat(name)
		switch {
		case failed != nil:
			return failed
		case !info.IsDir():
			return fmt.Errorf("%s is a symbolic link or a file, which is not followed", path.Join(volume, name))
		case info.Mode()&0o001 == 0:
			err = chown(name)
			if err != nil {
				return err
			}
		}
	}

	if !recursive {
		return chown(name)
	}
	return fs.WalkDir(root.FS(), name, func(file string, _ fs.DirEntry, failed error) error {
		if failed != nil {
			return failed
		}
		return chown(file)
	})
}
