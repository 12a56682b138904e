package datacmd

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"net"
	"strings"
	"time"

	"quoll/cmd/internal/cli"
	"quoll/internal/data/datadir"
	"quoll/internal/data/source"
	"quoll/internal/dns"
	"quoll/sasl"
	"quoll/secure"
	"quoll/transport/backup"
	"quoll/transport/client"
	"quoll/tree"
)

// receive fetches the tree from the first server that provides it.
func (b *backupCmd) receive(ctx context.Context, meter *source.Meter) (*tree.Tree, error) {
	servers, err := b.servers()
	if err != nil {
		return nil, err
	}
	if b.Config != "" {
		var local *cli.LocalServer
		local, err = b.UseConfig(b.Config, b.Properties)
		if err != nil {
			return nil, err
		}
		if len(servers) == 0 {
			servers = []string{local.Address()}
		}
	}
	credentials, err := b.CredentialsFor(servers...)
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
	plain, err := dns.Dial(ctx, &d, server)
	if err != nil {
		return nil, err
	}
	defer plain.Close()
	defer context.AfterFunc(ctx, func() { plain.Close() })()
	conn := plain
	if credentials != nil {
		shake, cancel := context.WithTimeout(ctx, b.Timeout)
		defer cancel()
		conn, err = credentials.Connect(shake, plain, server)
		if err != nil {
			return nil, b.Named(err)
		}
	}
	timed := &timedConn{conn, b.Timeout, meter}
	digest, err := b.logIn(timed, server)
	if err != nil {
		return nil, err
	}
	t, err := datadir.Receive(ctx, timed, digest)
	if errors.Is(err, io.EOF) {
		err = fmt.Errorf("the server closed the connection (%w): it is not a Quoll server, "+
			"has too many connections from this host, or expects TLS on this port (--tls-ca)", err)
	}
	return t, err
}

// identity parses --auth into the user:password of the digest scheme, or the options for SASL.
func (b *backupCmd) identity() (digest string, o client.Options, err error) {
	digest, isDigest := strings.CutPrefix(b.Auth, "digest:")
	if b.Auth == "" || (isDigest && strings.Contains(digest, ":")) {
		return digest, o, nil
	}
	flags := cli.AccessFlags{Auth: []string{b.Auth}}
	o, err = flags.Identities()
	if err != nil || len(o.Identities) > 0 {
		return "", o, errors.New("--auth or QUOLL_AUTH: expected digest:super:PASSWORD, sasl:USER:PASSWORD or kerberos")
	}
	return "", o, nil
}

// logIn performs the SASL exchange that --auth asks for, or returns its digest credentials.
func (b *backupCmd) logIn(conn io.ReadWriter, server string) (string, error) {
	digest, o, err := b.identity()
	var login client.Login
	var token []byte
	switch {
	case o.Login != nil:
		login, token, err = o.Login(server)
	case o.User != nil:
		login = sasl.NewLogin(sasl.ForClients, o.User.Name, o.User.Password, rand.Text())
	default:
		return digest, err
	}
	for err == nil && !login.Done() {
		token, err = backup.Exchange(conn, token)
		if err == nil {
			token, err = login.Next(token)
		}
	}
	return "", err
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
