package clients

import (
	"errors"
	"net"
	"syscall"

	"quoll/internal/platform"
)

func (k *socket) init(nc net.Conn) {
	k.Conn = nc
	if raw := platform.SocketOf(nc); raw != nil {
		k.raw, k.onReadable, k.onWritable = raw, k.readable, k.writable
	}
}

// readable reads the available input. If there is none it returns false, and the runtime calls it
// again when there is.
func (k *socket) readable(fd uintptr) bool {
	k.readErr = k.fill(func(b []byte) (int, error) { return platform.TryReceive(fd, b) })
	return !errors.Is(k.readErr, syscall.EAGAIN)
}

// writable writes until the kernel accepts no more. It always returns true, so the runtime never
// waits.
func (k *socket) writable(fd uintptr) bool {
	for len(k.out) > 0 {
		n, err := platform.TrySend(fd, k.out)
		switch {
		case err == nil:
			k.out = k.out[n:]
		case errors.Is(err, syscall.EAGAIN):
			return true
		default:
			k.writeErr = err
			return true
		}
	}
	return true
}
