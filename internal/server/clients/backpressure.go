package clients

import (
	"net"
	"time"

	"quoll/internal/flow"
	"quoll/internal/memory"
	"quoll/replica"
	"quoll/transport/wire"
)

// RequestBytes limits the writes in flight for all clients together. Further writes stay in their
// sockets. docs/design/BOUNDS.md describes the queues.
const RequestBytes = 64 << 20

// MemoryBytes limits the unread responses of all clients on a server without a memory limit.
const MemoryBytes = memory.BufferBytes

const (
	connOutBytes  = replica.DefaultOutLimit // unread responses; at the limit no more are generated
	connPipeBytes = 4 << 20                 // requests queued after the connection's own writes

	// connWriteBytes limits one connection's writes in flight. Writes commit in order, so everybody
	// else's wait for them. A single write may be larger.
	connWriteBytes = 2 << 20
)

// WriteBudget returns the budget that enforces RequestBytes.
func (m *Manager) WriteBudget() *flow.Budget { return &m.writable }

// awaitCapacity applies backpressure before the batch in buf is handled, which starts with frame.
// It blocks while this connection holds too much memory and, for a write, while too many writes are
// in flight or the audit log is behind. Later requests stay in the socket. It gives up after the
// session timeout.
func (c *conn) awaitCapacity(buf, frame []byte) error {
	// The results of a multi and the events of a replay cannot wait once the request is handled.
	if n := int64(len(frame)); n > smallBytes && c.m.mem.pool.Tight(memory.Responses) {
		if err := c.reserve(&c.usage.waits[0], memory.Responses, n, nil); err != nil {
			return err
		}
		c.m.mem.pool.Add(memory.Responses, -n)
	}

	full, timeout := c.isFull(frame)
	write := replica.OpOf(frame).IsWrite()
	if full || (write && !c.m.writable.HasCapacity()) || c.waitsForAudit(frame) {
		c.m.metrics.Waits.Add(1)
		c.sock.limitInput(!full) // waiting for its own writes is the normal state of a pipeline
	} else if !write || len(buf) <= smallBytes {
		return nil
	}

	c.blocked.Add(1)
	defer c.blocked.Add(-1)
	for ; full; full, timeout = c.isFull(frame) {
		select {
		case <-c.changed: // check again
		case <-c.closed:
			return net.ErrClosed
		case <-c.m.stopped:
			return net.ErrClosed
		case <-time.After(timeout):
			return refusedNoResponse
		}
	}

	if c.waitsForAudit(frame) && !c.m.audit.Await(timeout, c.closed, c.m.stopped) {
		return refusedAudit
	}
	if write && !c.awaitWriteBudget(len(buf), timeout) {
		return refusedNoResponse
	}
	return nil
}

// waitsForAudit reports whether frame is a write for whose records the audit log has no capacity.
// A handshake has part of a zxid in place of an opcode, so it can look like a write.
func (c *conn) waitsForAudit(frame []byte) bool {
	return c.m.audit.Behind() && c.decided.Load() && replica.OpOf(frame).IsWrite()
}

// awaitWriteBudget waits until n bytes of writes may be submitted. Large ones pass one by one and are
// charged at once. Submitting copies them, so many that passed together would double their memory.
func (c *conn) awaitWriteBudget(n int, timeout time.Duration) bool {
	m := c.m
	if n <= smallBytes {
		return m.writable.Wait(timeout, c.closed, m.stopped)
	}
	select {
	case m.writeTurn <- struct{}{}: // the usual case needs no timer
	default:
		select {
		case m.writeTurn <- struct{}{}: // got the turn
		case <-c.closed:
			return false
		case <-time.After(timeout):
			return false
		}
	}
	defer func() { <-m.writeTurn }()
	if !m.writable.Wait(timeout, c.closed, m.stopped) {
		return false
	}
	c.prepaid = n
	m.writable.Add(n)
	return true
}

// isFull reports whether the connection holds too many requests or responses. It also returns the
// session timeout.
func (c *conn) isFull(frame []byte) (full bool, timeout time.Duration) {
	c.mu.Lock()
	defer c.mu.Unlock()
	inFlight := c.arrivals.bytes()
	switch {
	case c.Waiting() > c.m.mem.share(memory.Requests, connPipeBytes), c.Owes(frame):
		full = true
	case !c.Idle() && (c.replaysWatches(frame) || len(frame) > c.m.limits.MaxBuffer):
		full = true // it would be queued after a write, and is too much work for the loop to serve
	case inFlight > 0 && inFlight+len(frame) > connWriteBytes:
		full = replica.OpOf(frame).IsWrite()
	}
	return full && !c.Close, time.Duration(c.TimeoutMs) * time.Millisecond
}

// replaysWatches reports whether a request may register thousands of watches, or replay their
// events. Such requests run one at a time (see Watches.bulk), and are never queued after a write,
// where the loop would serve them. The caller holds c.mu.
func (c *conn) replaysWatches(frame []byte) bool {
	switch replica.OpOf(frame) {
	case wire.OpSetWatches:
		return len(frame) > 1<<10
	case wire.OpSetWatches2:
		return true
	case wire.OpAuth, wire.OpSASL:
		return c.Retained() > smallBytes
	default:
		return false
	}
}
