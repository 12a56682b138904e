//go:build unix

package vfs

import (
	"io/fs"
	"syscall"
)

// linked reports whether a file is known to have a name.
func linked(info fs.FileInfo) bool {
	st, ok := info.Sys().(*syscall.Stat_t)
	return ok && st.Nlink > 0
}
