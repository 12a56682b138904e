//go:build unix && (!linux || race)

package platform

import "syscall"

// The race detector needs these versions too: it learns from them that a message orders its sender
// before its receiver.

// TryReceive reads from a non-blocking socket. It returns syscall.EAGAIN instead of waiting.
func TryReceive(fd uintptr, b []byte) (int, error) { return transfer(syscall.Read, fd, b) }

// TrySend writes to a non-blocking socket. It returns syscall.EAGAIN instead of waiting.
func TrySend(fd uintptr, b []byte) (int, error) { return transfer(syscall.Write, fd, b) }

func transfer(call func(int, []byte) (int, error), fd uintptr, b []byte) (int, error) {
	for {
		if n, err := call(int(fd), b); err != syscall.EINTR {
			return max(n, 0), err
		}
	}
}
