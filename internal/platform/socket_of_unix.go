//go:build unix

package platform

import (
	"net"
	"syscall"
)

// SocketOf returns nil unless conn is a plain TCP connection. A wrapper that merely embeds one may
// have its own Read and Write, which must not be bypassed.
func SocketOf(conn net.Conn) syscall.RawConn {
	if c, ok := conn.(*net.TCPConn); ok {
		if raw, err := c.SyscallConn(); err == nil {
			return raw
		}
	}
	return nil
}
