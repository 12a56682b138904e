package quolltest

import (
	"context"
	"errors"
	"net"
	"slices"
	"sync"
	"time"

	"quoll"
	"quoll/transport"
	"quoll/transport/handshake"
	"quoll/transport/jute"
	"quoll/transport/wire"
	"quoll/zab"
)

// Expire ends a session as if its timeout had elapsed. When it returns, the session's ephemeral
// znodes are deleted, and its client learns of the expiry as soon as it reconnects. A majority of
// the servers must be running, and the client must have connected without TLS.
func (e *Ensemble) Expire(session int64) {
	e.t.Helper()
	password, ok := e.passwords.bySession.Load(zab.SessionID(session))
	if !ok {
		e.t.Fatalf("quolltest: expire session %#x: no server has granted it on a plaintext connection", session)
	}
	hello := wire.ConnectRequest{SessionID: zab.SessionID(session), Password: password.([]byte), TimeoutMs: int32(timeout.Milliseconds())}
	e.Leader()
	deadline := time.Now().Add(timeout)
	for i, s := range e.servers {
		for s != nil {
			err := closeSession(&e.configs[i], &hello, deadline)
			if err == nil {
				break
			}
			if time.Now().After(deadline) {
				e.t.Fatalf("quolltest: expire session %#x on server %d: %v", session, i, err)
			}
			time.Sleep(time.Millisecond)
		}
	}
}

// errAlive means that the session still existed at the handshake. Its client may take it back
// before the close arrives, so only a refused handshake proves that it has ended.
var errAlive = errors.New("the session is still alive")

// closeSession takes a session over and closes it. It returns nil if the session had already ended.
func closeSession(cfg *quoll.Config, hello *wire.ConnectRequest, deadline time.Time) error {
	ctx, cancel := context.WithDeadline(context.Background(), deadline)
	defer cancel()
	conn, err := cfg.Network.Dial(ctx, cfg.ClientAddress)
	if err != nil {
		return err
	}
	defer conn.Close()
	_ = conn.SetDeadline(deadline) // fails only on a closed connection
	welcome, err := handshake.Exchange(conn, *hello)
	if err != nil || welcome.SessionID == 0 {
		return err
	}
	if _, err := conn.Write(wire.EndFrame(wire.RequestHeader{Xid: 1, Op: wire.OpCloseSession}.Append(wire.BeginFrame(nil)), 0)); err != nil {
		return err
	}
	_, _ = conn.Read(make([]byte, 64)) // the reply or a disconnect; the next handshake shows the outcome
	return errAlive
}

// welcomeSize is the size of a framed ConnectResponse without its optional last field.
const welcomeSize = wire.LengthSize + 4 + 4 + 8 + 4 + wire.PasswordSize

// decodeWelcome decodes the start of a server's output. It returns the zero value if that is not a
// ConnectResponse.
func decodeWelcome(output []byte) (welcome wire.ConnectResponse) {
	if len(output) < welcomeSize {
		return welcome
	}
	d := jute.NewDecoder(output[wire.LengthSize:welcomeSize])
	welcome.Decode(&d)
	if d.Err() != nil {
		return wire.ConnectResponse{}
	}
	return welcome
}

// passwords records session passwords as the servers hand them out. Many clients do not expose
// theirs, and this way the server needs no hook for tests.
type passwords struct{ bySession sync.Map }

// tap returns a network that records the passwords sent from the listener on addr.
func (p *passwords) tap(network transport.Network, addr string) transport.Network {
	if network == nil {
		network = transport.TCP{}
	}
	return tappedNetwork{network, addr, p}
}

type tappedNetwork struct {
	transport.Network
	addr string
	to   *passwords
}

// Listen implements transport.Network.
func (n tappedNetwork) Listen(addr string) (net.Listener, error) {
	l, err := n.Network.Listen(addr)
	if err != nil || addr != n.addr {
		return l, err
	}
	return tappedListener{l, n.to}, nil
}

type tappedListener struct {
	net.Listener
	to *passwords
}

// Accept implements net.Listener.
func (l tappedListener) Accept() (net.Conn, error) {
	conn, err := l.Listener.Accept()
	if err != nil {
		return nil, err
	}
	return &tappedConn{Conn: conn, to: l.to}, nil
}

type tappedConn struct {
	net.Conn
	to    *passwords
	first sync.Once
}

// Write implements net.Conn.
func (c *tappedConn) Write(b []byte) (int, error) {
	c.first.Do(func() {
		if welcome := decodeWelcome(b); welcome.SessionID != 0 {
			c.to.bySession.Store(welcome.SessionID, slices.Clone(welcome.Password))
		}
	})
	return c.Conn.Write(b)
}
