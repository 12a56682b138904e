package platform

import (
	"net"
	"syscall"
)

// SocketOf returns nil unless conn is an operating system socket.
func SocketOf(conn net.Conn) syscall.RawConn {
	if c, ok := conn.(syscall.Conn); ok {
		if raw, err := c.SyscallConn(); err == nil {
			return raw
		}
	}
	return nil
}
