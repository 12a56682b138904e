package clients

import (
	"net"
	"time"

	"quoll/internal/flow"
	"quoll/replica"
)

// RequestBytes limits the writes in flight for all clients together. Further writes stay in their
// sockets. docs/ARCHITECTURE.md, "Bounds", lists all limits.
const RequestBytes = 64 << 20

// MemoryBytes is the threshold for the requests and responses that all connections hold in memory.
// Below it a connection may use the first limit of each following pair, above it only the second.
const MemoryBytes = 128 << 20

const (
	connOutBytes   = replica.DefaultOutLimit // unread responses; at the limit no more are generated
	outShare       = 64 << 10
	connEventBytes = 64 << 20 // unread watch events; above the limit the client is disconnected
	eventShare     = 1 << 20
	connPipeBytes  = 4 << 20 // requests queued behind the connection's own writes
	pipeShare      = 64 << 10

	// connWriteBytes limits one connection's writes in flight. Writes commit in order, so everybody
	// else's wait behind them. A single write may be larger.
	connWriteBytes = 2 << 20

	accountBytes = 4 << 10 // smaller changes are not added to the total
)

// WriteBudget returns the budget that enforces RequestBytes.
func (m *Manager) WriteBudget() *flow.Budget { return &m.writable }

// awaitRoom applies backpressure before a request is handled. It blocks while this connection holds
// too much memory and, for a write, while too many writes are in flight. Later requests stay in the
// socket. It gives up after the session timeout.
func (c *conn) awaitRoom(frame []byte) error {
	hold := replica.OpOf(frame).IsWrite() && !c.m.writable.HasRoom()
	if full, _ := c.isFull(frame); !full && !hold {
		return nil
	}
	c.m.metrics.Waits.Add(1)
	c.blocked.Store(true)
	defer c.blocked.Store(false)
	full, timeout := c.isFull(frame)
	if hold && !c.m.writable.Wait(timeout, c.closed, c.m.stopped) {
		return refusedNoResponse
	}
	for ; full; full, timeout = c.isFull(frame) {
		select {
		case <-c.changed:
		case <-c.closed:
			return net.ErrClosed
		case <-c.m.stopped:
			return net.ErrClosed
		case <-time.After(timeout):
			return refusedNoResponse
		}
	}
	return nil
}

// isFull reports whether the connection holds too many requests or responses. It also returns the
// session timeout.
func (c *conn) isFull(frame []byte) (full bool, timeout time.Duration) {
	c.mu.Lock()
	defer c.mu.Unlock()
	inFlight := c.arrivals.bytes()
	full = c.Waiting() > c.m.share(connPipeBytes, pipeShare) || c.Owes(frame) ||
		inFlight > 0 && inFlight+len(frame) > connWriteBytes && replica.OpOf(frame).IsWrite()
	return full && !c.Close, time.Duration(c.TimeoutMs) * time.Millisecond
}

// share returns a per-connection limit: normal, or reduced if all connections together exceed
// MemoryBytes.
func (m *Manager) share(normal, reduced int) int {
	if m.memory.Load() > int64(m.limits.Memory.Scale(MemoryBytes)) {
		return reduced
	}
	return normal
}

// updateUsage adds the connection's memory to the total and sets its limit. Small changes are
// deferred, because all connections contend for the total. The caller holds c.mu.
func (c *conn) updateUsage() {
	c.times.Waiting(c.WaitingReads(), c.m.metrics)
	n := c.Sending + c.Unread() + c.Waiting()
	if c.dropped {
		n = 0
	}
	if d := n - c.countedBytes; d > accountBytes || -d > accountBytes || c.dropped {
		c.countedBytes = n
		c.m.memory.Add(int64(d))
	}
	c.OutLimit = c.m.share(connOutBytes, outShare)
}

// dropSlowWatcher disconnects a client that does not read its watch events, and reports whether it
// did. Responses can be deferred until the client reads; events cannot. The caller holds c.mu.
func (c *conn) dropSlowWatcher() bool {
	if c.UnreadEvents() <= c.m.share(connEventBytes, eventShare) {
		return false
	}
	c.Out = nil
	c.End(refusedEvents)
	c.close()
	return true
}
