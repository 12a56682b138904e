// Package remedy chooses the advice for an error of the file system by its cause.
package remedy

import (
	"errors"
	"fmt"
	"io/fs"
	"syscall"
)

// Add appends to err what the operator can do about it. denied is the advice for a missing
// permission, which depends on the caller. An error with any other cause than the known ones is
// returned unchanged.
func Add(err error, denied string) error {
	var advice string
	switch {
	case errors.Is(err, fs.ErrPermission):
		advice = denied
	case errors.Is(err, syscall.EROFS):
		advice = "mount it read-write, or choose another directory"
	case errors.Is(err, syscall.ENOSPC), errors.Is(err, syscall.EDQUOT):
		advice = "free some disk space, but never delete log.* or snapshot.* files by hand"
	case errors.Is(err, syscall.ENOTDIR):
		advice = "correct the path"
	case errors.Is(err, syscall.EIO):
		advice = "check the disk and its mount"
	default:
		return err
	}
	return fmt.Errorf("%w; %s", err, advice)
}
