package platform

import (
	"errors"
	"io"
	"net"
	"os"
	"syscall"
)

// Sender writes to a socket without waiting for it, so that a short message does not need a writer
// goroutine. The nil Sender accepts nothing.
type Sender struct {
	raw  syscall.RawConn
	once func(fd uintptr)
	p    []byte
	n    int
}

// NewSender returns nil unless SocketOf finds conn's socket.
func NewSender(conn net.Conn) *Sender {
	raw := SocketOf(conn)
	if raw == nil {
		return nil
	}
	s := &Sender{raw: raw}
	s.once = func(fd uintptr) { s.n, _ = TrySend(fd, s.p) }
	return s
}

// Send writes what the socket accepts at once, and returns how many bytes that was. It ignores
// errors, because the next write gets them again. No other goroutine may write at the same time.
func (s *Sender) Send(p []byte) int {
	if s == nil {
		return 0
	}
	s.p, s.n = p, 0
	_ = s.raw.Control(s.once) // raw.Write would fail after the deadline of an earlier write
	s.p = nil
	return s.n
}

// reader reads a socket with TryReceive.
type reader struct {
	raw  syscall.RawConn
	once func(fd uintptr) (done bool)
	p    []byte
	n    int
	err  error
}

// NewReader returns the cheapest reader of conn.
func NewReader(conn net.Conn) io.Reader {
	r := &reader{raw: SocketOf(conn)}
	if r.raw == nil {
		return conn
	}
	r.once = func(fd uintptr) bool {
		r.n, r.err = TryReceive(fd, r.p)
		return !errors.Is(r.err, syscall.EAGAIN)
	}
	return r
}

// Read implements io.Reader, and honors the connection's deadline.
func (r *reader) Read(p []byte) (int, error) {
	r.p = p
	err := r.raw.Read(r.once)
	r.p = nil
	switch {
	case err != nil:
		return 0, err
	case r.n == 0 && r.err == nil && len(p) > 0:
		return 0, io.EOF
	}
	return r.n, os.NewSyscallError("read", r.err)
}
