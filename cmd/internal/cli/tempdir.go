package cli

import (
	"errors"
	"os"
	"path/filepath"

	"quoll/log/vfs"
)

// tempLock is the file of a temporary directory that its process holds a lock on. The kernel drops it with the
// process, however that ends: a directory whose lock is free is nobody's.
const tempLock = "in-use"

// tempName begins the names of the directories that temporary makes.
const tempName = "quoll-dev-"

// Temporary makes a directory that goes with the command: by remove, or, when its process was killed, by the next
// command that wants one.
func Temporary() (dir string, remove func(), err error) {
	left, err := filepath.Glob(filepath.Join(os.TempDir(), tempName+"*", tempLock))
	if err != nil {
		return "", nil, err
	}
	for _, lock := range left {
		if held, failure := vfs.OS().Lock(lock); failure == nil {
			_ = os.RemoveAll(filepath.Dir(lock)) // what cannot be removed now stays for the next one
			_ = held.Close()
		}
	}
	const attempts = 10 // another command may take the directory for one that was left, until it is locked
	for range attempts {
		if dir, err = os.MkdirTemp("", tempName); err != nil {
			return "", nil, err
		}
		lock := filepath.Join(dir, tempLock)
		held, failure := vfs.OS().Lock(lock)
		if failure == nil {
			if _, failure = os.Stat(lock); failure == nil {
				return dir, func() {
					_ = os.RemoveAll(dir)
					_ = held.Close()
				}, nil
			}
			_ = held.Close()
		}
		err = errors.Join(failure, os.RemoveAll(dir))
	}
	return "", nil, err
}
