package clients

import (
	"context"
	"errors"
	"math"
	"net"
	"sync/atomic"
	"time"

	"quoll/replica"
	"quoll/transport/wire"
	"quoll/transport/wire/goodbye"
)

// This file ends the connections of a server that stops on purpose, so that every request either
// gets its response or is never executed. A connection's own reader does that, since it alone
// accepts requests.

const (
	// drainShare is the fraction of its session timeout for which a client waits for its last
	// responses. It needs the rest to move to another server.
	drainShare = 8
	// leaderlessTime is how long a drain continues without a leader. It covers a leadership transfer.
	leaderlessTime = 200 * time.Millisecond
	// negotiationTime is how long after its handshake or authentication a connection is still served
	// if it has sent no request, because its request for a goodbye may be in flight.
	negotiationTime = 500 * time.Millisecond

	drainPoll = 2 * time.Millisecond
)

// errDraining ends the handling of a connection's requests.
var errDraining = errors.New("the server is stopping")

// drainState is a connection's part in a drain. conn.mu guards its plain fields.
type drainState struct {
	begun        atomic.Bool // no further request is accepted
	negotiated   bool        // the first request apart from authentication has arrived
	wantsGoodbye bool
	responded    bool  // every accepted request has its response, so only the client's close is awaited
	activeMs     int64 // Manager.clock at the last step of the handshake or authentication
}

// negotiate inspects a request before it is handled. The caller holds c.mu.
func (c *conn) negotiate(frame []byte) {
	if c.drain.negotiated {
		return
	}
	op := replica.OpOf(frame)
	c.drain.negotiated = c.Open() && op != wire.OpAuth && op != wire.OpSASL
	c.drain.wantsGoodbye = goodbye.IsRequest(frame)
	c.drain.activeMs = c.m.clock()
	if c.drain.negotiated && c.m.draining.Load() {
		c.drain.begun.Store(true)
	}
}

// drains reports whether a drain forbids handling frame. A SASL exchange is not continued, since
// the client would send its first requests after negotiationTime.
func (c *conn) drains(frame []byte) bool {
	return c.m.draining.Load() && (c.drain.begun.Load() || replica.OpOf(frame) == wire.OpSASL)
}

// Drain stops accepting connections and requests, and waits until the clients have received their
// responses and disconnected. It gives up when ctx ends or the server has lost its leader, and
// returns the number of connections that remain. The event loop must keep running meanwhile.
func (m *Manager) Drain(ctx context.Context) (remaining int) {
	m.draining.Store(true)
	m.ports.Close()
	for _, c := range m.table.all() {
		defer c.scheduleDrain()()
	}

	poll := time.NewTicker(drainPoll)
	defer poll.Stop()
	for hadLeader := time.Now(); m.table.count() > 0 && ctx.Err() == nil; <-poll.C {
		if m.HasLeader() {
			hadLeader = time.Now()
		} else if time.Since(hadLeader) >= leaderlessTime {
			break
		}
	}
	return m.table.count()
}

// Draining reports whether Drain has been called.
func (m *Manager) Draining() bool { return m.draining.Load() }

// ShortestDrainTimeout returns how long the client with the shortest session can wait for a drain.
func (m *Manager) ShortestDrainTimeout() time.Duration {
	shortest := time.Duration(math.MaxInt64)
	for _, c := range m.table.all() {
		c.mu.Lock()
		shortest = min(shortest, c.timeout())
		c.mu.Unlock()
	}
	return shortest / drainShare
}

// scheduleDrain starts the connection's drain and its timeout. cancel releases their timers.
func (c *conn) scheduleDrain() (cancel func()) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.Session == 0 && !c.Joining() { // the client tries another server
		c.Close = true
		c.close()
		return func() {}
	}

	var begin *time.Timer
	delay := c.negotiationLeft()
	begin = time.AfterFunc(delay, func() {
		c.mu.Lock()
		defer c.mu.Unlock()
		if left := c.negotiationLeft(); left > 0 { // its handshake has completed meanwhile
			begin.Reset(left)
		} else {
			c.beginDrain()
		}
	})
	timeout := time.AfterFunc(delay+c.timeout()/drainShare, c.abortDrain)
	return func() {
		begin.Stop()
		timeout.Stop()
	}
}

// negotiationLeft returns how long the client may still ask for a goodbye. The caller holds c.mu.
func (c *conn) negotiationLeft() time.Duration {
	if c.drain.negotiated {
		return 0
	}
	return max(0, negotiationTime-time.Duration(c.m.clock()-c.drain.activeMs)*time.Millisecond)
}

// beginDrain interrupts the reader. The caller holds c.mu, so that the expired deadline cannot
// affect the reads in finishDrain.
func (c *conn) beginDrain() {
	if c.Session == 0 { // its handshake is taking too long
		c.Close = true
		c.close()
	} else if !c.drain.begun.Swap(true) {
		c.sock.SetReadDeadline(time.Now())
	}
}

// abortDrain closes a connection whose client still lacks responses. It gets no goodbye.
func (c *conn) abortDrain() {
	c.mu.Lock()
	responded := c.drain.responded
	c.mu.Unlock()
	if !responded {
		c.reject(refusedStopping)
	}
}

// finishDrain sends the remaining responses and the goodbye, and closes the connection after the
// client has. Only the reader calls it.
func (c *conn) finishDrain() {
	defer c.close()
	c.drain.begun.Store(true)
	c.sock.in = nil // not discardInput: linger needs an intact TLS stream
	c.chargeInput()

	// Once the connection is idle, all responses are in its output. The right to write is never
	// returned, so that no event follows the goodbye.
	if !c.await(c.idle) || c.flush() != nil || !c.await(c.beginWrite) {
		return
	}
	if c.drain.wantsGoodbye && c.sock.write(goodbye.Append(nil), c) != nil {
		return
	}

	c.mu.Lock()
	c.Close, c.drain.responded = true, true
	c.mu.Unlock()
	c.sock.linger()
}

func (c *conn) idle() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.Idle()
}

// linger half-closes the socket and discards its input until the client closes. Closing it with
// unread input would reset the connection, and the client could lose responses.
//
// It sends no TLS close_notify. crypto/tls returns the last data together with io.EOF then, and
// released Go clients would discard that data.
func (k *socket) linger() {
	nc := k.Conn
	if secured, ok := nc.(interface{ NetConn() net.Conn }); ok {
		nc = secured.NetConn()
	}
	if !closeWrite(nc) {
		return
	}

	k.SetReadDeadline(time.Time{})
	for {
		if _, err := k.receive(); err != nil {
			return
		}
		k.keep(nil)
	}
}

// closeWrite half-closes a connection, and reports whether that was possible.
func closeWrite(nc net.Conn) bool {
	c, ok := nc.(interface{ CloseWrite() error })
	return ok && c.CloseWrite() == nil
}
