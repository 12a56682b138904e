//go:build unix

package server

import "syscall"

// maxOpenFiles returns how many file descriptors this process may open.
func maxOpenFiles() int64 {
	var limit syscall.Rlimit
	if syscall.Getrlimit(syscall.RLIMIT_NOFILE, &limit) != nil {
		return -1
	}
	return int64(limit.Cur)
}
