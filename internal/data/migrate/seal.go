package migrate

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path"
	"slices"
	"strconv"
)

// ZooKeeper is sealed when version-2 is a symbolic link that leads nowhere, in which case it exits at
// startup. It would create a missing directory and serve an empty tree, so the link and the directory
// are exchanged atomically.
const (
	liveName   = "version-2"
	keptPrefix = liveName + ".sealed."
	sealTarget = "/dev/null/sealed-by-quoll-migrate" // can never exist
)

func isSeal(name string) bool {
	target, err := os.Readlink(name)
	return err == nil && target == sealTarget
}

func isAbsent(name string) bool {
	_, err := os.Lstat(name)
	return errors.Is(err, fs.ErrNotExist)
}

// Sealed reports whether ZooKeeper cannot start. One seal suffices for that.
func (h *Host) Sealed() bool {
	return slices.ContainsFunc(h.ZooKeeper, func(dir string) bool { return isSeal(path.Join(dir, liveName)) })
}

// filesIn returns where ZooKeeper's files in dir are: in version-2, or in kept if that is sealed.
func filesIn(dir, kept string) string {
	if live := path.Join(dir, liveName); !isSeal(live) {
		return live
	}
	return path.Join(dir, kept)
}

// freeName returns a name for keeping files that is unused in all of ZooKeeper's directories, except
// by the link of an interrupted seal.
func (h *Host) freeName() string {
	for n := 1; ; n++ {
		name := keptPrefix + strconv.Itoa(n)
		if !slices.ContainsFunc(h.ZooKeeper, func(dir string) bool {
			_, err := os.Lstat(path.Join(dir, name))
			return err == nil && !isSeal(path.Join(dir, name))
		}) {
			return name
		}
	}
}

// seal moves ZooKeeper's files to kept. It can be repeated.
func (h *Host) seal(kept string) error {
	for _, dir := range h.ZooKeeper {
		live, keptPath := path.Join(dir, liveName), path.Join(dir, kept)
		var err error
		switch {
		case isSeal(live):
		case isAbsent(live):
			err = h.Disk.MkdirAll(dir)
			if err == nil {
				err = h.Disk.Symlink(sealTarget, live)
			}
		default:
			if !isSeal(keptPath) {
				err = h.Disk.Symlink(sealTarget, keptPath)
			}
			if err == nil {
				err = h.Disk.Exchange(live, keptPath)
			}
		}
		if err == nil {
			err = h.Disk.SyncDir(dir)
		}
		if err != nil {
			return fmt.Errorf("cannot seal %s: %w", live, err)
		}
	}
	return nil
}

// unseal makes the files in kept ZooKeeper's. It can be repeated.
func (h *Host) unseal(kept string) error {
	for _, dir := range h.ZooKeeper {
		live, keptPath := path.Join(dir, liveName), path.Join(dir, kept)
		var err error
		switch {
		case !isSeal(live):
		case isAbsent(keptPath): // as version-2 was when it was sealed
			err = h.Disk.Remove(live)
		default:
			err = h.Disk.Exchange(live, keptPath)
		}
		if err == nil && isSeal(keptPath) {
			err = h.Disk.Remove(keptPath)
		}
		if err == nil {
			err = h.Disk.SyncDir(dir)
		}
		if err != nil {
			return fmt.Errorf("cannot unseal %s: %w", live, err)
		}
	}
	return nil
}

// checkSeal returns an error if ZooKeeper's directories evidently cannot be sealed.
func (h *Host) checkSeal() error {
	for _, dir := range h.ZooKeeper {
		if err := canExchange(dir, path.Join(dir, liveName)); err != nil {
			return err
		}
	}
	return nil
}
