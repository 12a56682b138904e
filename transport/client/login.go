package client

import (
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"net"

	"quoll/sasl"
	"quoll/transport/jute"
	"quoll/transport/wire"
	"quoll/zab"
)

// User is a name and its password, to log in with SASL DIGEST-MD5.
type User struct {
	Name, Password string
}

// Login is a login with SASL in any way, as the client sees it.
type Login interface {
	// Next takes what the server has answered and returns the next token.
	Next(answer []byte) (token []byte, err error)
	// Done reports whether nothing more is to be sent.
	Done() bool
}

// Identity is what an auth request proves, such as the scheme digest with "user:password".
type Identity struct {
	Scheme string
	Auth   []byte
}

// IdentityError says that a server has refused one of Options.Identities.
type IdentityError struct {
	Scheme string
	Err    error
}

// Error names the scheme, and no secret.
func (e *IdentityError) Error() string {
	return fmt.Sprintf("identity of the scheme %q: %v", e.Scheme, e.Err)
}

// Unwrap returns the server's answer.
func (e *IdentityError) Unwrap() error { return e.Err }

// Authenticate logs in and adds the identities, on a connection whose handshake is just done. A Client calls it itself.
func (o *Options) Authenticate(conn net.Conn, server string) error {
	if err := o.login(conn, server); err != nil {
		return err
	}
	for _, id := range o.Identities {
		r := wire.AuthRequest{Scheme: id.Scheme, Auth: id.Auth}
		err := exchange(conn, wire.XidAuth, wire.OpAuth, r.Append, func(*jute.Decoder) {})
		if errors.Is(err, wire.AuthFailed) {
			return &IdentityError{Scheme: id.Scheme, Err: err}
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// login logs in on a new connection, before any other request is sent: a server that demands a login ends a connection that asks
// for anything else first. The login holds for the connection, so that each one begins with it.
func (o *Options) login(conn net.Conn, server string) error {
	var login Login
	token := []byte{}
	who := "with a ticket"
	switch user := o.User; {
	case o.Login != nil:
		var err error
		if login, token, err = o.Login(server); err != nil {
			return fmt.Errorf("log in: %w", err)
		}
	case user != nil:
		login, who = sasl.NewLogin(sasl.ForClients, user.Name, user.Password, rand.Text()), fmt.Sprintf("as %q", user.Name)
	default:
		return nil
	}
	for !login.Done() {
		const firstXid = 1
		r := wire.TokenRecord{Token: token}
		err := exchange(conn, firstXid, wire.OpSASL, r.Append, r.Decode)
		if err == nil {
			token, err = login.Next(r.Token)
		}
		if err != nil {
			return fmt.Errorf("log in %s: %w", who, err)
		}
	}
	return nil
}

// exchange sends a request and decodes its answer, on a connection that has no other one open.
func exchange(conn net.Conn, xid zab.Xid, op wire.Op, request func([]byte) []byte, decode func(*jute.Decoder)) error {
	const maxAnswer = 64 << 10
	if _, err := conn.Write(wire.AppendRequest(nil, xid, op, request)); err != nil {
		return err
	}
	b, err := readFrame(conn, maxAnswer)
	if err != nil {
		return err
	}
	d := jute.NewDecoder(b)
	var h wire.ReplyHeader
	h.Decode(&d)
	if d.Err() == nil && h.Code != wire.OK {
		return &Error{Op: op, Code: h.Code}
	}
	decode(&d)
	if d.Err() != nil || h.Xid != xid {
		return fmt.Errorf("%w: the answer to %v is %x", ErrProtocol, op, b)
	}
	return nil
}

// readFrame reads one frame of at most limit bytes, and nothing behind it.
func readFrame(conn net.Conn, limit int) ([]byte, error) {
	var length [wire.LengthSize]byte
	if _, err := io.ReadFull(conn, length[:]); err != nil {
		return nil, closedError(err)
	}
	n, ok := wire.FrameLength(length, limit)
	if !ok {
		return nil, fmt.Errorf("%w: response of %d bytes", ErrProtocol, n)
	}
	b := make([]byte, n)
	_, err := io.ReadFull(conn, b)
	return b, err
}
