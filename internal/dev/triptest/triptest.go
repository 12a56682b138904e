// Package triptest counts a client's round trips, whatever the speed of the machine. It must run in
// a synctest bubble, where requests are held until every goroutine is blocked.
package triptest

import (
	"context"
	"net"
	"sync"
	"sync/atomic"
	"time"
)

// Host is a transport.Network, such as one of package memnet.
type Host interface {
	Listen(addr string) (net.Listener, error)
	Dial(ctx context.Context, addr string) (net.Conn, error)
}

// Network counts what is written to the connections that it dials.
type Network struct {
	Host
	Trips, Bytes atomic.Int64
}

// Dial implements transport.Network.
func (n *Network) Dial(ctx context.Context, addr string) (net.Conn, error) {
	c, err := n.Host.Dial(ctx, addr)
	if err != nil {
		return nil, err
	}
	return &conn{Conn: c, network: n}, nil
}

type conn struct {
	net.Conn
	network *Network
	mu      sync.Mutex
	held    []byte
}

func (c *conn) Write(b []byte) (int, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if len(c.held) == 0 {
		time.AfterFunc(time.Millisecond, c.send)
	}
	c.held = append(c.held, b...)
	c.network.Bytes.Add(int64(len(b)))
	return len(b), nil
}

func (c *conn) send() {
	c.mu.Lock()
	batch := c.held
	c.held = nil
	c.mu.Unlock()
	c.network.Trips.Add(1)
	_, _ = c.Conn.Write(batch) // the reader notices a broken connection
}
