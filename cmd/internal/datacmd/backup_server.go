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
	"quoll/secure"
	"quoll/tree"
)

// receive gets the tree of the first server that gives it.
func (b *backupCmd) receive(ctx context.Context) (*tree.Tree, error) {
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
		t, err := b.ask(ctx, server, credentials)
		if err == nil || ctx.Err() != nil {
			return t, err
		}
		failures = append(failures, fmt.Errorf("%s: %w", server, err))
	}
	return nil, errors.Join(failures...)
}

func (b *backupCmd) ask(ctx context.Context, server string, credentials *secure.Credentials) (*tree.Tree, error) {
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
	t, err := datadir.Receive(ctx, &patient{conn, b.Timeout}, strings.TrimPrefix(b.Auth, "digest:"))
	if errors.Is(err, io.EOF) {
		err = fmt.Errorf("it ended the connection: is it a Quoll that knows of backups? (%w)", err)
	}
	return t, err
}

// patient is a connection on which something has to come from time to time.
type patient struct {
	net.Conn
	patience time.Duration
}

// Read implements io.Reader.
func (p *patient) Read(b []byte) (int, error) {
	if err := p.SetReadDeadline(time.Now().Add(p.patience)); err != nil {
		return 0, err
	}
	return p.Conn.Read(b)
}
