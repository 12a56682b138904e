//go:build unix

package transport

import (
	"errors"
	"io"
	"net"
	"syscall"

	"quoll/internal/platform"
)

// direct writes to a socket without waiting for it. If nothing else is queued, the caller of Send writes its frame
// itself. A goroutine woken for that might wait for the fsync that begins in the same turn of the loop; then a follower
// would begin its fsync only after the leader's has ended.
type direct struct {
	raw  syscall.RawConn // nil: no socket, which takes nothing
	once func(fd uintptr)
	p    []byte
	n    int
}

func newDirect(conn net.Conn) *direct {
	d := &direct{raw: platform.SocketOf(conn)}
	d.once = func(fd uintptr) { d.n, _ = platform.TrySend(fd, d.p) }
	return d
}

// write writes what the socket takes at once and returns how many bytes that was. It ignores an error, because the next
// write gets it again. It uses Control and not Write, which would fail after the deadline of an earlier write. No other
// goroutine may write at the same time.
func (d *direct) write(p []byte) int {
	if d.raw == nil {
		return 0
	}
	d.p, d.n = p, 0
	err := d.raw.Control(d.once)
	d.p = nil
	if err != nil {
		return 0
	}
	return d.n
}

// directReader reads a socket with platform.TryReceive.
type directReader struct {
	raw  syscall.RawConn
	once func(fd uintptr) (done bool)
	p    []byte
	n    int
	err  error
}

// readDirectly returns the cheapest reader of conn.
func readDirectly(conn net.Conn) io.Reader {
	r := &directReader{raw: platform.SocketOf(conn)}
	if r.raw == nil {
		return conn
	}
	r.once = func(fd uintptr) bool {
		r.n, r.err = platform.TryReceive(fd, r.p)
		return !errors.Is(r.err, syscall.EAGAIN)
	}
	return r
}

// Read implements io.Reader, and honors the connection's deadline.
func (r *directReader) Read(p []byte) (int, error) {
	r.p = p
	err := r.raw.Read(r.once)
	r.p = nil
	switch {
	case err != nil:
		return 0, err
	case r.n == 0 && r.err == nil && len(p) > 0:
		return 0, io.EOF
	}
	return r.n, r.err
}
