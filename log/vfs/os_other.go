//go:build !linux

package vfs

import (
	"math"
	"os"
	"path/filepath"
	"runtime"
)

func dataSync(f *os.File) error { return f.Sync() }

// syncDir does nothing where a directory cannot be opened for it.
func syncDir(d *os.File) error {
	if runtime.GOOS == "windows" {
		return nil
	}
	return d.Sync()
}

// preallocate only sets the size: these systems have no portable way to reserve space.
func preallocate(f *os.File, _, size int64) error { return f.Truncate(size) }

// inherit does nothing: only Linux has packages with a service whose user is not the operator.
func inherit(*os.File) {}

func makeDir(name string, mode os.FileMode) error {
	if err := os.MkdirAll(filepath.Dir(filepath.Clean(name)), parentMode); err != nil {
		return err
	}
	return os.MkdirAll(name, mode)
}

// freeBytes does not know, so it never says that the disk is full.
func freeBytes(string) (uint64, error) { return math.MaxInt64, nil }
