//go:build !unix

package vfs

import "io/fs"

// linked reports whether a file is known to have a name.
func linked(fs.FileInfo) bool { return false }
