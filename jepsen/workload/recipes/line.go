package recipes

import (
	"context"
	"errors"
	"net"
	"sync"
	"sync/atomic"
	"time"

	transport "quoll/transport/client"
)

// line is a client's link to the servers, which it can break.
type line struct {
	mu    sync.Mutex
	conn  net.Conn  // the latest connection
	until time.Time // of the current cut
}

// cut partitions the client from all servers for d: what it sends is dropped, and it cannot connect.
func (l *line) cut(d time.Duration) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.until = time.Now().Add(d)
}

func (l *line) isCut() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return time.Now().Before(l.until)
}

// hangUp closes the current connection.
func (l *line) hangUp() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.conn.Close()
}

// dialer wraps dial, which may be nil for TCP.
func (l *line) dialer(dial transport.DialFunc) transport.DialFunc {
	plain := transport.Options{Dial: dial}
	return func(ctx context.Context, addr string) (net.Conn, error) {
		if l.isCut() {
			return nil, errors.New("the client is cut off")
		}
		conn, err := plain.Connect(ctx, addr)
		if err != nil {
			return nil, err
		}
		l.mu.Lock()
		defer l.mu.Unlock()
		l.conn = conn
		return &lineConn{Conn: conn, line: l}, nil
	}
}

type lineConn struct {
	net.Conn
	line *line
	dead atomic.Bool // bytes were dropped, so later ones must be too
}

// Write implements net.Conn.
func (c *lineConn) Write(b []byte) (int, error) {
	if c.dead.Load() || c.line.isCut() {
		c.dead.Store(true)
		return len(b), nil
	}
	return c.Conn.Write(b)
}
