//go:build !race

package platform

import (
	"unsafe"

	"golang.org/x/sys/unix"
)

// These calls cannot block, so they bypass the scheduler. An ordinary system call wakes the runtime's
// monitor thread whenever the process has been idle, which a server with one client is before every
// message.

// TryReceive reads from a socket. It returns syscall.EAGAIN instead of waiting.
func TryReceive(fd uintptr, b []byte) (int, error) { return transfer(unix.SYS_RECVFROM, fd, b) }

// TrySend writes to a socket. It returns syscall.EAGAIN instead of waiting.
func TrySend(fd uintptr, b []byte) (int, error) { return transfer(unix.SYS_SENDTO, fd, b) }

func transfer(call, fd uintptr, b []byte) (int, error) {
	//nolint:gosec // the kernel accesses only b
	n, _, errno := unix.RawSyscall6(call, fd, uintptr(unsafe.Pointer(unsafe.SliceData(b))), uintptr(len(b)), unix.MSG_DONTWAIT, 0, 0)
	if errno != 0 {
		return 0, errno
	}
	return int(n), nil
}
