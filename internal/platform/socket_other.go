//go:build !unix

package platform

import (
	"errors"
	"net"
	"syscall"
)

// SocketOf returns nil: there are no non-blocking socket calls.
func SocketOf(net.Conn) syscall.RawConn { return nil }

// TryReceive always fails.
func TryReceive(uintptr, []byte) (int, error) { return 0, errors.ErrUnsupported }

// TrySend always fails.
func TrySend(uintptr, []byte) (int, error) { return 0, errors.ErrUnsupported }
