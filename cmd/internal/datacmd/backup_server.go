package datacmd

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"strings"
	"time"

	"quoll/datadir"
	"quoll/internal/source"
	"quoll/secure"
	"quoll/tree"
)

// receive fetches the tree from the first server that provides it.
func (b *backupCmd) receive(ctx context.Context, meter *source.Meter) (*tree.Tree, error) {
	servers, err := b.servers()
	if err != nil {
		return nil, err
	}
	credentials, err := b.Credentials()
	if err != nil {
		return nil, err
	}
	var failures []error
	for _, server := range servers {
		t, err := b.ask(ctx, server, credentials, meter)
		if err == nil || ctx.Err() != nil {
			return t, err
		}
		failures = append(failures, fmt.Errorf("%s: %w", server, err))
	}
	return nil, errors.Join(failures...)
}

func (b *backupCmd) ask(ctx context.Context, server string, credentials *secure.Credentials, meter *source.Meter) (*tree.Tree, error) {
	d := net.Dialer{Timeout: b.Timeout}
	plain, err := d.DialContext(ctx, "tcp", server)
	if err != nil {
		return nil, err
	}
	defer plain.Close()
	defer context.AfterFunc(ctx, func() { plain.Close() })()
	conn := plain
	if credentials != nil {
		shake, cancel := context.WithTimeout(ctx, b.Timeout)
		defer cancel()
		if conn, err = credentials.Connect(shake, plain, server); err != nil {
			return nil, b.Named(err)
		}
	}
	t, err := datadir.Receive(ctx, &timedConn{conn, b.Timeout, meter}, strings.TrimPrefix(b.Auth, "digest:"))
	if errors.Is(err, io.EOF) {
		err = fmt.Errorf("the server closed the connection: is it a Quoll server? (%w)", err)
	}
	return t, err
}

// timedConn is a connection on which each read has a timeout.
type timedConn struct {
	net.Conn
	timeout time.Duration
	meter   *source.Meter
}

// Read implements io.Reader.
func (c *timedConn) Read(b []byte) (int, error) {
	if err := c.SetReadDeadline(time.Now().Add(c.timeout)); err != nil {
		return 0, err
	}
	n, err := c.Conn.Read(b)
	c.meter.Read.Add(int64(n))
	return n, err
}
