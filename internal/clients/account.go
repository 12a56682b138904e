package clients

import (
	"cmp"
	"encoding/binary"
	"log/slog"
	"math"
	"net"
	"sync/atomic"
	"time"

	"quoll/internal/human"
	"quoll/internal/memory"
	"quoll/replica"
	"quoll/tree"

	"quoll/transport/wire"
)

// This file charges connections to the server's memory.Account. Small buffers are covered by
// memory.ConnectionBytes and never wait. Larger ones are taken freely while half of their share is
// unused; otherwise, and always if they are large, they are reserved first.

const (
	smallBytes   = 4 << 10   // charges are rounded down to a multiple of this
	tlsBytes     = 32 << 10  // the buffers of a TLS connection
	sessionBytes = 256       // a session, which outlives its connection and is known to every server
	kernelInput  = 128 << 10 // a full receive buffer of the default size

	reclaimPeriod = 50 * time.Millisecond
	maxStall      = 2 * time.Second        // how long a stalled client may hold memory that others wait for
	minStall      = 250 * time.Millisecond // the same when the queue is very long
)

// usage is a connection's part of the account. conn.mu guards it.
type usage struct {
	base     int   // the fixed charge for the connection
	sending  int   // capacity of the buffer being written
	reserved int64 // for responses; returned by updateUsage, which charges their real size
	credit   int64 // the part of reserved that no response has claimed
	wanted   int64 // by the read that is paused for memory

	state, requests, responses int // as charged
}

// charge changes the amount in *charged to n.
func (m *Manager) charge(u memory.Use, charged *int, n int) {
	if n &^= smallBytes - 1; n != *charged {
		m.account.Add(u, int64(n-*charged))
		*charged = n
	}
}

// updateUsage charges the connection's memory and sets its limit. The caller holds c.mu.
func (c *conn) updateUsage() {
	c.times.Waiting(c.WaitingReads(), c.m.metrics)
	m, u := c.m, &c.usage
	state, requests := u.base+c.Retained(), c.Waiting()
	responses := u.sending + cap(c.Out) + cap(c.spare) + c.arrivals.size() + c.Promised()
	if c.dropped {
		state, requests, responses = 0, 0, 0
	}
	m.charge(memory.Connections, &u.state, state)
	m.charge(memory.Requests, &u.requests, requests)
	m.charge(memory.Responses, &u.responses, responses)
	m.account.Add(memory.Responses, -u.reserved)
	u.reserved, u.credit = 0, 0
	c.updateLimit()
}

// updateLimit adapts the connection's output to the memory available. The caller holds c.mu.
func (c *conn) updateLimit() { c.OutLimit = c.m.share(memory.Responses, connOutBytes) }

// share returns a per-connection limit: normal, or smallBytes while memory is tight.
func (m *Manager) share(u memory.Use, normal int) int {
	if m.account.Tight(u) {
		return smallBytes
	}
	return normal
}

// connAccount is a connection in its role as replica.Account.
type connAccount conn

func (c *connAccount) Possible(n int) bool {
	most := int64(math.MaxInt32)
	if c.m.limits.Memory > 0 {
		most = min(most, c.m.account.Largest(memory.Responses))
	}
	const why = "a response is too large for this server's memory, so the request fails: read less at once, or raise the memory limit"
	if int64(n) > most && c.m.refusals.due(c.remote.Addr(), slog.LevelWarn, why) {
		c.m.logger.Warn(why, "client", c.remote.String(), "size", human.Bytes(int64(n)), "limit", human.Bytes(most))
	}
	return int64(n) <= most
}

func (c *connAccount) Reserve(bytes int, urgent bool) bool {
	a, u := c.m.account, &c.usage
	n := min(int64(bytes), a.Largest(memory.Responses)) // a server without a limit serves larger ones alone
	more := max(0, n-u.credit)
	// A response that has grown while it waited keeps its turn.
	if more > 0 && !a.TryReserve(memory.Responses, more) &&
		(!urgent && u.credit == 0 || !a.Overdraw(memory.Responses, more)) {
		u.wanted = n
		return false
	}
	u.reserved, u.credit = u.reserved+more, u.credit+more-n
	return true
}

func (c *connAccount) MayRetain() bool { return !c.m.account.Tight(memory.Connections) }

// reserve waits for memory, for at most the session timeout. The caller must hold no lock.
func (c *conn) reserve(u memory.Use, n int64, needed func() bool) error {
	if c.m.account.TryReserve(u, n) {
		return nil
	}
	c.mu.Lock()
	timeout := cmp.Or(time.Duration(c.TimeoutMs)*time.Millisecond, c.m.limits.HandshakeTimeout)
	c.mu.Unlock()
	c.m.metrics.Waits.Add(1)
	c.blocked.Add(1)
	defer c.blocked.Add(-1)
	if c.m.account.Reserve(u, n, timeout, c.closed, needed) {
		return nil
	}
	select {
	case <-c.closed:
		return net.ErrClosed
	default:
		return refusedMemory.With("%s", u)
	}
}

// awaitResponseMemory serves the read that is paused for memory, once that is available. Only the
// writer calls it, after it has written everything, so a connection holds no output while it waits.
func (c *conn) awaitResponseMemory() error {
	c.mu.Lock()
	n, reads, served := c.usage.wanted, c.WaitingReads(), false
	c.trim()
	c.mu.Unlock()
	err := c.reserve(memory.Responses, n, func() bool { // another reader may have shared the bytes meanwhile
		c.mu.Lock()
		defer c.mu.Unlock()
		c.resumeReads(0)
		served = c.WaitingReads() < reads || c.Close
		return !served
	})
	if served {
		return nil
	} else if err != nil {
		return err
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.resumeReads(n)
	return nil
}

// growInput enlarges the read buffer if an incomplete request has filled it. Announcing a large
// request thus allocates nothing.
func (c *conn) growInput() error {
	in, a := c.sock.in, c.m.account
	if in == nil || len(*in) < cap(*in) {
		return nil
	}
	size := wire.LengthSize + int(binary.BigEndian.Uint32(*in))
	if !a.Tight(memory.Requests) {
		size = max(size, keptBuffer)
	}
	more := size&^(smallBytes-1) - c.inputBytes
	if more > 0 && !a.TryReserve(memory.Requests, int64(more)) {
		unread := int64(min(size, kernelInput))
		if !a.Admits(memory.Sockets, unread) {
			return refusedMemory.With("%s", memory.Sockets)
		}
		a.Add(memory.Sockets, unread)
		defer a.Add(memory.Sockets, -unread)
		if err := c.reserve(memory.Requests, int64(more), nil); err != nil {
			return err
		}
	}
	c.inputBytes += more
	*in = append(make([]byte, 0, size), *in...)
	return nil
}

// chargeInput charges the read buffer. Only the reader calls it.
func (c *conn) chargeInput() {
	n := 0
	if c.sock.in != nil {
		n = cap(*c.sock.in)
	}
	c.m.charge(memory.Requests, &c.inputBytes, n)
	if large := n > readBuffer; large != c.largeInput.Load() {
		c.largeInput.Store(large)
	}
}

// trim drops the buffers that are kept only for reuse. The caller holds c.mu.
func (c *conn) trim() {
	if c.spare = nil; len(c.Out) == 0 {
		c.Out = nil
	}
	if _, n := c.arrivals.open(); n == 0 {
		c.arrivals = requestTimes{}
	}
	c.updateUsage()
}

// stall measures how long the server has been waiting for a client during a shortage of memory. It
// counts reclaim periods from 1, so a pause of the server does not count. Zero means not waiting.
type stall struct{ atomic.Int32 }

// advance counts one period and returns the duration so far.
func (s *stall) advance() time.Duration {
	n := s.Load()
	if n == 0 || !s.CompareAndSwap(n, n+1) {
		return 0
	}
	return time.Duration(n-1) * reclaimPeriod
}

// reclaim frees memory periodically. During a shortage, it disconnects the clients that hold memory
// but have stopped reading or sending; the longer the queue, the sooner.
func (m *Manager) reclaim(now time.Time) {
	if t := m.replica.Tree(); t.Fragmented() {
		m.treeMu.Lock()
		t.Compact(tree.CompactSteps)
		m.treeMu.Unlock()
	}
	if now.Sub(m.reclaimed) < reclaimPeriod {
		return
	}
	m.reclaimed = now
	requests, responses := m.tolerance(memory.Requests), m.tolerance(memory.Responses)
	m.cache.expire(responses != forever)
	if min(requests, responses) == forever {
		return
	}
	m.table.mu.RLock()
	defer m.table.mu.RUnlock()
	for _, c := range m.table.conns {
		reading, writing := c.readStall.advance(), c.sock.writeStall.advance()
		c.mu.Lock()
		c.trim()
		if reading > requests || writing > requests && (c.usage.requests > 0 || c.largeInput.Load()) ||
			writing > responses && (c.usage.responses > 0 || c.Sending+c.Unread() > smallBytes) {
			c.evict(refusedStalled)
		}
		c.mu.Unlock()
	}
}

const forever = time.Duration(math.MaxInt64)

// tolerance returns how long a stalled client may hold memory of a use.
func (m *Manager) tolerance(u memory.Use) time.Duration {
	if n := m.account.Shortage(u); n > 0 {
		return max(minStall, maxStall/time.Duration(1+n/m.account.Share(u)))
	}
	return forever
}

// evict closes the connection and discards its output. The caller holds c.mu.
func (c *conn) evict(r replica.Refusal) {
	c.End(r)
	c.Discard()
	c.close()
}

// CountMemory updates the charges for the tree, sessions and transactions, given the bytes that wait for
// the disk. Only the loop calls it.
func (m *Manager) CountMemory(unsynced int) {
	m.charge(memory.Connections, &m.sessions, sessionBytes*(m.replica.Tree().SessionCount()+m.replica.LocalSessions()))
	m.account.Set(memory.Tree, m.replica.Tree().Size())
	m.account.Set(memory.Transactions, int64(m.writable.Used()+unsynced))
}

// Account returns the server's memory account.
func (m *Manager) Account() *memory.Account { return m.account }
