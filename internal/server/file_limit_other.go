//go:build !unix

package server

// maxOpenFiles returns -1: the limit is not known on this system.
func maxOpenFiles() int64 { return -1 }
