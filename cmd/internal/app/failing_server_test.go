package app

import (
	"bytes"
	"context"
	"encoding/binary"
	"io"
	"net"
	"sync/atomic"

	"quoll/transport"
	"quoll/transport/jute"
	"quoll/transport/wire"
)

// failure is what happens to a request: it is refused with a code, or a message is lost.
type failure struct {
	code         wire.Code
	lostResponse bool // with neither, the request is lost
}

// failingNetwork fails the nth request of all connections, not counting pings and authentication.
type failingNetwork struct {
	transport.TCP
	failure
	countdown atomic.Int64 // reaches 0 at that request
}

func (n *failingNetwork) Dial(ctx context.Context, addr string) (net.Conn, error) {
	conn, err := n.TCP.Dial(ctx, addr)
	if err != nil {
		return nil, err
	}
	return &failingConn{Conn: conn, network: n}, nil
}

// failingConn relies on the client to write whole frames.
type failingConn struct {
	net.Conn
	network *failingNetwork
	greeted bool         // the handshake has been written
	session atomic.Bool  // it was a handshake, and not a four-letter word
	doomed  atomic.Int32 // the xid of the failing request
	unread  bytes.Buffer
}

func (c *failingConn) Write(b []byte) (int, error) {
	if !c.greeted {
		c.greeted = true
		c.session.Store(b[0] == 0)
		return c.Conn.Write(b)
	}
	var out []byte
	for frames := jute.NewDecoder(b); len(frames.Rest()) > 0 && frames.Err() == nil; {
		frame := frames.Buffer()
		var h wire.RequestHeader
		d := jute.NewDecoder(frame)
		h.Decode(&d)
		switch {
		case h.Xid <= 0 || c.network.countdown.Add(-1) != 0:
		case c.network.failure == failure{}:
			_, _ = c.Conn.Write(out) // the earlier requests may arrive or not
			c.Close()
			return 0, net.ErrClosed
		case c.network.lostResponse:
			c.doomed.Store(int32(h.Xid))
		default: // a request without effect keeps its place among the responses
			c.doomed.Store(int32(h.Xid))
			frame = wire.RequestHeader{Xid: h.Xid, Op: wire.OpWhoAmI}.Append(nil)
		}
		out = jute.AppendBuffer(out, frame)
	}
	_, err := c.Conn.Write(out)
	return len(b), err
}

func (c *failingConn) Read(b []byte) (int, error) {
	if !c.session.Load() {
		return c.Conn.Read(b)
	}
	if c.unread.Len() > 0 {
		return c.unread.Read(b)
	}
	var size uint32
	if err := binary.Read(c.Conn, binary.BigEndian, &size); err != nil {
		return 0, err
	}
	frame := make([]byte, size)
	if _, err := io.ReadFull(c.Conn, frame); err != nil {
		return 0, err
	}
	var h wire.ReplyHeader
	d := jute.NewDecoder(frame)
	h.Decode(&d)
	if h.Xid > 0 && int32(h.Xid) == c.doomed.Load() {
		if c.network.lostResponse {
			c.Close()
			return 0, io.EOF
		}
		h.Code = c.network.code
		frame = h.Append(nil)
	}
	c.unread.Write(jute.AppendBuffer(nil, frame))
	return c.unread.Read(b)
}
