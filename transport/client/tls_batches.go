package client

import (
	"bufio"
	"context"
	"net"
	"os"
)

// A server may put each message into its own TLS record, and crypto/tls returns one record per Read.
// Replies would then be delivered one by one, and each request that their callbacks send would take
// its own system call.

// recordBuffer is how much encrypted input one system call reads.
const recordBuffer = 16 << 10

// batchingConn is a TLS connection whose Read returns all the records that it has received.
type batchingConn struct {
	net.Conn
	records *recordSource
}

// recordSource is the connection below TLS.
type recordSource struct {
	net.Conn
	in          *bufio.Reader
	nonblocking bool // only the reader uses it
}

// secureSession is like secure, for a connection that carries a session.
func (o *Options) secureSession(ctx context.Context, conn net.Conn, server string) (net.Conn, error) {
	if o.TLS == nil && o.TLSConfig == nil {
		return conn, nil
	}
	records := &recordSource{Conn: conn, in: bufio.NewReaderSize(conn, recordBuffer)}
	secured, err := o.secure(ctx, records, server)
	if err != nil {
		return nil, err
	}
	return &batchingConn{secured, records}, nil
}

// Read waits only for the first record.
func (c *batchingConn) Read(b []byte) (int, error) {
	n, err := c.Conn.Read(b)
	if n == 0 {
		return 0, err
	}
	c.records.nonblocking = true
	for more := n; more > 0 && err == nil && n < len(b); n += more {
		more, err = c.Conn.Read(b[n:])
	}
	c.records.nonblocking = false
	return n, nil // crypto/tls repeats any lasting error at the next call
}

func (s *recordSource) Read(b []byte) (int, error) {
	if s.nonblocking && s.in.Buffered() == 0 {
		return 0, os.ErrDeadlineExceeded // after a timeout, crypto/tls can read again
	}
	return s.in.Read(b)
}
