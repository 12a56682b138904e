package secure

import (
	"context"
	"crypto/tls"
	"errors"
	"io"
	"net"
	"sync"
	"syscall"
)

// Carrier is the underlying network.
type Carrier interface {
	Listen(addr string) (net.Listener, error)
	Dial(ctx context.Context, addr string) (net.Conn, error)
}

// Network adds TLS to a Carrier for connections between servers. An inbound peer's certificate must
// be valid for servers, and name the connection's source address or a host that resolves to it:
// one of Hosts, or the one that the peer announces.
type Network struct {
	Carrier
	Credentials *Credentials
	Hosts       func() []string // returns the current hosts; must not block
	// PlainDial dials without TLS, for the phase of a rollout in which some peers do not accept it
	// yet.
	PlainDial bool
	// PlainToo also accepts plaintext connections (portUnification).
	PlainToo bool
}

// Dial connects and performs the TLS handshake, giving up when ctx ends.
func (n *Network) Dial(ctx context.Context, addr string) (net.Conn, error) {
	conn, err := n.Carrier.Dial(ctx, addr)
	if err != nil || n.PlainDial {
		return conn, err
	}
	return n.Credentials.Connect(ctx, conn, addr)
}

// Connect performs the client handshake on conn, which is connected to addr (host:port). It closes
// conn on failure.
func (c *Credentials) Connect(ctx context.Context, conn net.Conn, addr string) (net.Conn, error) {
	host, _, err := net.SplitHostPort(addr)
	if err != nil {
		host = addr
	}
	var secured *tls.Conn
	if c.use == ForLinks {
		secured = tls.Client(conn, c.dial(host, remoteIP(conn)))
	} else {
		secured = tls.Client(conn, c.Client(host))
	}
	if err := secured.HandshakeContext(ctx); err != nil {
		conn.Close()
		return nil, &HandshakeError{c.explainServer(err), err}
	}
	return &secureConn{secured, conn, c}, nil
}

// explainServer is Explain for the dialing side.
func (c *Credentials) explainServer(err error) string {
	var plain tls.RecordHeaderError
	switch {
	case errors.As(err, &plain):
		return "it responded without TLS: is this its TLS port?"
	case errors.Is(err, io.EOF), errors.Is(err, syscall.ECONNRESET):
		return "it closed the connection during the handshake: is this its TLS port? It may also be at a connection limit"
	default:
		return c.Explain(err)
	}
}

// HandshakeError explains why a TLS handshake failed and how to fix it.
type HandshakeError struct {
	Text string
	Err  error
}

// Error implements error.
func (e *HandshakeError) Error() string { return "TLS: " + e.Text }

// Unwrap returns the underlying handshake error.
func (e *HandshakeError) Unwrap() error { return e.Err }

// Listen binds addr. Accept does not wait for the handshake, which happens on a connection's first
// Read or Write.
func (n *Network) Listen(addr string) (net.Listener, error) {
	l, err := n.Carrier.Listen(addr)
	if err != nil {
		return nil, err
	}
	return n.Secure(l), nil
}

// Secure is like Listen for an existing listener.
func (n *Network) Secure(l net.Listener) net.Listener { return &listener{l, n} }

type listener struct {
	net.Listener
	network *Network
}

func (l *listener) Accept() (net.Conn, error) {
	conn, err := l.Listener.Accept()
	if err != nil {
		return nil, err
	}
	c := l.network.Credentials
	if !l.network.PlainToo {
		return &secureConn{tls.Server(conn, c.accept(l.network.Hosts(), remoteIP(conn))), conn, c}, nil
	}
	return &mixedConn{Conn: conn, network: l.network}, nil
}

// secureConn explains its errors, and closes without sending close_notify, which could block on a
// stalled network.
type secureConn struct {
	*tls.Conn
	raw         net.Conn
	credentials *Credentials
}

func (c *secureConn) Close() error { return c.raw.Close() }

func (c *secureConn) Read(b []byte) (int, error) {
	n, err := c.Conn.Read(b)
	return n, c.explain(err)
}

func (c *secureConn) Write(b []byte) (int, error) {
	n, err := c.Conn.Write(b)
	return n, c.explain(err)
}

// explain annotates handshake errors, including a late alert: in TLS 1.3 the server verifies the
// client after the client considers the handshake complete.
func (c *secureConn) explain(err error) error {
	var alert *net.OpError
	if err == nil || (c.ConnectionState().HandshakeComplete && (!errors.As(err, &alert) || alert.Op != "remote error")) {
		return err
	}
	return &HandshakeError{c.credentials.Explain(err), err}
}

// BeginsTLS reports whether b, the first byte of a connection, starts a TLS handshake. Neither a
// frame length nor a four-letter word can start with that byte.
func BeginsTLS(b byte) bool { return b == 0x16 }

// mixedConn chooses between TLS and plaintext by the first byte it receives.
type mixedConn struct {
	net.Conn // to close, and for deadlines
	network  *Network
	once     sync.Once
	chosen   net.Conn
	err      error
}

func (c *mixedConn) choose() {
	first := make([]byte, 1)
	_, c.err = c.Conn.Read(first)
	if c.err != nil {
		return
	}
	begun := &prefixedConn{c.Conn, first}
	c.chosen = begun
	if BeginsTLS(first[0]) {
		credentials := c.network.Credentials
		c.chosen = &secureConn{tls.Server(begun, credentials.accept(c.network.Hosts(), remoteIP(c.Conn))), c.Conn, credentials}
	}
}

// ConnectionState returns the TLS state, or the zero value for plaintext. Call it after the first
// Read.
func (c *mixedConn) ConnectionState() tls.ConnectionState {
	if secured, ok := c.chosen.(*secureConn); ok {
		return secured.ConnectionState()
	}
	return tls.ConnectionState{}
}

func (c *mixedConn) Read(b []byte) (int, error) {
	c.once.Do(c.choose)
	if c.err != nil {
		return 0, c.err
	}
	return c.chosen.Read(b)
}

func (c *mixedConn) Write(b []byte) (int, error) {
	c.once.Do(c.choose)
	if c.err != nil {
		return 0, c.err
	}
	return c.chosen.Write(b)
}

// prefixedConn replays bytes that were already read from a connection.
type prefixedConn struct {
	net.Conn
	first []byte
}

func (c *prefixedConn) Read(b []byte) (int, error) {
	if len(c.first) > 0 {
		n := copy(b, c.first)
		c.first = c.first[n:]
		return n, nil
	}
	return c.Conn.Read(b)
}
