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
func TryReceive(fd uintptr, b []byte) (int, error) { return transfer(unix.SYS_RECVFROM, fd, b, 0) }

// TrySend writes to a socket. It returns syscall.EAGAIN instead of waiting.
func TrySend(fd uintptr, b []byte) (int, error) { return transfer(unix.SYS_SENDTO, fd, b, 0) }

// TrySendRecord is TrySend, but the kernel appends no later bytes to the same buffer. Those would
// escape LimitUnsent.
func TrySendRecord(fd uintptr, b []byte) (int, error) {
	return transfer(unix.SYS_SENDTO, fd, b, unix.MSG_EOR)
}

// LimitUnsent makes a TCP socket refuse writes while n bytes are unsent. Unlike a small send buffer,
// that does not limit the bytes in flight. Other sockets ignore it.
func LimitUnsent(fd uintptr, n int) {
	_ = unix.SetsockoptInt(int(fd), unix.IPPROTO_TCP, unix.TCP_NOTSENT_LOWAT, n)
}

func transfer(call, fd uintptr, b []byte, flags uintptr) (int, error) {
	//nolint:gosec // the kernel accesses only b
	n, _, errno := unix.RawSyscall6(call, fd, uintptr(unsafe.Pointer(unsafe.SliceData(b))), uintptr(len(b)),
		unix.MSG_DONTWAIT|flags, 0, 0)
	if errno != 0 {
		return 0, errno
	}
	return int(n), nil
}
