package memnet

import (
	"io"
	"net"
	"os"
	"sync"
	"syscall"
	"time"
)

// bufferSize is how many bytes a stream holds before a Write blocks.
const bufferSize = 256 << 10

// stream is one direction of a connection. Network.mu guards it.
type stream struct {
	buf          []byte // written and not yet read
	eof          bool   // the writer has closed its end
	readerClosed bool
	broken       bool // reset: the reader still gets what is in buf, then both ends fail
	limited      bool // the connection is reset after limit more bytes
	limit        int
	changed      *sync.Cond
}

func newStream(n *Network) *stream { return &stream{changed: sync.NewCond(&n.mu)} }

// reset breaks the stream. If lose is true, bytes in flight are discarded.
func (s *stream) reset(lose bool) {
	s.broken = true
	if lose {
		s.buf = nil
	}
	s.changed.Broadcast()
}

// conn is one end of a connection. Network.mu guards what changes in it.
type conn struct {
	network       *Network
	host, peer    string
	local, remote address
	in, out       *stream
	closed        bool
	read, write   deadline
}

// deadline is that of reads or of writes.
type deadline struct {
	at    time.Time   // zero: none
	timer *time.Timer // wakes blocked calls
}

func (d *deadline) expired() bool { return !d.at.IsZero() && !time.Now().Before(d.at) }

func (c *conn) route() route { return route{c.host, c.peer} }

func (c *conn) opError(op string, err error) error {
	return &net.OpError{Op: op, Net: "memory", Source: c.local, Addr: c.remote, Err: err}
}

// Read blocks until at least one byte has arrived.
func (c *conn) Read(p []byte) (int, error) {
	c.network.mu.Lock()
	defer c.network.mu.Unlock()
	for {
		arrives := !c.network.blocked[route{c.peer, c.host}]
		switch {
		case c.closed:
			return 0, c.opError("read", net.ErrClosed)
		case c.read.expired():
			return 0, c.opError("read", os.ErrDeadlineExceeded)
		case len(p) == 0:
			return 0, nil
		case arrives && len(c.in.buf) > 0:
			n := copy(p, c.in.buf)
			c.in.buf = c.in.buf[n:]
			c.in.changed.Broadcast()
			return n, nil
		case c.in.broken:
			return 0, c.opError("read", syscall.ECONNRESET)
		case arrives && c.in.eof:
			return 0, io.EOF
		}
		c.in.changed.Wait()
	}
}

// Write queues all of p, blocking while the stream is full.
func (c *conn) Write(p []byte) (int, error) {
	c.network.mu.Lock()
	defer c.network.mu.Unlock()
	written := 0
	for {
		free := bufferSize - len(c.out.buf)
		switch {
		case c.closed:
			return written, c.opError("write", net.ErrClosed)
		case c.out.eof:
			return written, c.opError("write", syscall.EPIPE)
		case c.write.expired():
			return written, c.opError("write", os.ErrDeadlineExceeded)
		case c.out.broken, c.out.readerClosed && !c.network.blocked[route{c.peer, c.host}]:
			return written, c.opError("write", syscall.ECONNRESET)
		case written == len(p):
			return written, nil
		case free > 0:
			written += c.push(p[written:min(len(p), written+free)])
			continue
		}
		c.out.changed.Wait()
	}
}

// push appends bytes to the outgoing stream, and resets the connection when its limit is reached.
func (c *conn) push(p []byte) int {
	if c.out.limited {
		p = p[:min(len(p), c.out.limit)]
		c.out.limit -= len(p)
	}
	c.out.buf = append(c.out.buf, p...)
	if c.out.limited && c.out.limit == 0 {
		c.out.reset(false)
		c.in.reset(true)
	}
	c.out.changed.Broadcast()
	return len(p)
}

// Close closes both directions. Bytes already written are still delivered.
func (c *conn) Close() error {
	c.network.mu.Lock()
	defer c.network.mu.Unlock()
	if c.closed {
		return c.opError("close", net.ErrClosed)
	}
	c.close()
	return nil
}

// CloseWrite closes the outgoing direction, as on a TCP connection.
func (c *conn) CloseWrite() error {
	c.network.mu.Lock()
	defer c.network.mu.Unlock()
	if c.closed {
		return c.opError("close", net.ErrClosed)
	}
	c.out.eof = true
	c.out.changed.Broadcast()
	return nil
}

func (c *conn) close() {
	c.closed = true
	c.out.eof, c.in.readerClosed = true, true
	c.read.stop()
	c.write.stop()
	c.in.changed.Broadcast()
	c.out.changed.Broadcast()
	delete(c.network.conns, c)
}

// LocalAddr returns the address of this end.
func (c *conn) LocalAddr() net.Addr { return c.local }

// RemoteAddr returns the address of the other end.
func (c *conn) RemoteAddr() net.Addr { return c.remote }

// SetDeadline sets both deadlines.
func (c *conn) SetDeadline(t time.Time) error {
	if err := c.SetReadDeadline(t); err != nil {
		return err
	}
	return c.SetWriteDeadline(t)
}

// SetReadDeadline also moves the deadline of a Read that is waiting.
func (c *conn) SetReadDeadline(t time.Time) error { return c.setDeadline(&c.read, c.in, t) }

// SetWriteDeadline also moves the deadline of a Write that is waiting.
func (c *conn) SetWriteDeadline(t time.Time) error { return c.setDeadline(&c.write, c.out, t) }

// setDeadline sets a timer that only wakes the waiting calls. They check the clock themselves, so a
// timer left from an old deadline causes only a spurious wakeup.
func (c *conn) setDeadline(d *deadline, s *stream, t time.Time) error {
	c.network.mu.Lock()
	defer c.network.mu.Unlock()
	if c.closed {
		return c.opError("set", net.ErrClosed)
	}
	d.stop()
	d.at = t
	if !t.IsZero() {
		d.timer = time.AfterFunc(time.Until(t), func() {
			c.network.mu.Lock()
			defer c.network.mu.Unlock()
			s.changed.Broadcast()
		})
	}
	s.changed.Broadcast()
	return nil
}

func (d *deadline) stop() {
	if d.timer != nil {
		d.timer.Stop()
	}
}
