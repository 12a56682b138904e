package clients

import (
	"cmp"
	"encoding/binary"
	"log/slog"
	"math"
	"net"
	"time"

	"quoll/internal/human"
	"quoll/internal/memory"
	"quoll/transport/wire"
)

// This file charges connections to the server's memory.Pool. A buffer of up to smallBytes never
// waits for memory. One of moderate size is allocated freely, unless memory is tight. Any other is
// reserved first, which may have to wait.

const (
	connectionBytes = 6<<10 + 512 // an idle connection, with its goroutine's stack
	tlsBytes        = 8 << 10     // what TLS adds to that
	tlsInputBytes   = 4 << 10     // the part of tlsBytes that is for the input buffer of crypto/tls
	waitingBytes    = 8 << 10     // what a connection's stacks grow by until it waits for memory
	sessionBytes    = 256         // a session, which outlives its connection and is known to every server
	kernelInput     = 128 << 10   // a full receive buffer of the default size

	smallBytes = 4 << 10 // a request or response that needs no reservation
	chargeUnit = 512     // charges are rounded down to a multiple of this, so that they rarely change
)

// usage is a connection's part of the pool. conn.mu guards it.
type usage struct {
	base     int   // the fixed charge for the connection
	sending  int   // capacity of the buffer being written
	reserved int64 // for responses; returned by updateUsage, which charges their real size
	credit   int64 // the part of reserved that no response has claimed
	wanted   int64 // by the read that is paused for memory

	state, requests, responses int // as charged

	resumed   bool    // the handshake asked for an existing session
	inReserve bool    // its latest watch had to come from the reserve
	streaming int     // reclaim periods, from 1, for which the output has held a view of the tree
	waits     [2]wait // of the reader and the writer
}

// wait is a reservation that is queued.
type wait struct {
	use     memory.Use
	bytes   int64 // 0 if there is none
	periods int   // how long it has waited, in reclaim periods, so that a pause of the server does not count
}

// updateUsage charges the connection's memory and sets its limit. The caller holds c.mu.
func (c *conn) updateUsage() {
	c.times.Waiting(c.WaitingReads(), c.m.metrics)
	m, u := c.m, &c.usage
	state, requests := u.base+c.Retained(), c.Waiting()
	responses := u.sending + cap(c.Out) + cap(c.spare) + c.arrivals.size() + c.Promised()
	if c.dropped {
		state = 0
		requests = 0
		responses = 0
	}
	m.mem.charge(memory.Connections, &u.state, state)
	m.mem.charge(memory.Requests, &u.requests, requests)
	m.mem.charge(memory.Responses, &u.responses, responses)
	m.mem.pool.Add(memory.Responses, -u.reserved)
	u.reserved, u.credit = 0, 0
	c.updateLimit()
}

// chargeFixed charges memory that lasts as long as the connection.
func (c *conn) chargeFixed(n int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.usage.base += n
	c.updateUsage()
}

// chargeTLSBuffer charges what the input buffer of crypto/tls has grown by. That follows the size of
// the client's records, however small the requests in them are. Only the reader calls it.
func (c *conn) chargeTLSBuffer() {
	if c.sock.tls == nil {
		return
	}
	if more := c.sock.tls.transport.bufferSize - tlsInputBytes - int(c.tlsBuffer); more > 0 {
		c.tlsBuffer += int32(more)
		c.chargeFixed(more)
	}
}

// updateLimit adapts the connection's output to the memory available. The caller holds c.mu.
func (c *conn) updateLimit() { c.OutLimit = c.m.mem.share(memory.Responses, connOutBytes) }

// connAccount is a connection in its role as replica.Account.
type connAccount conn

func (c *connAccount) Possible(n int) bool {
	most := int64(math.MaxInt32)
	if c.m.limits.Memory > 0 {
		most = min(most, c.m.mem.pool.Largest(memory.Responses))
	}
	const why = "a response is too large for this server's memory, so the request fails: read less at once, or raise the memory limit"
	if int64(n) > most && c.m.refusals.due(c.remote.Addr(), slog.LevelWarn, why) {
		c.m.logger.Warn(why, "client", c.remote.String(), "size", human.Bytes(int64(n)), "limit", human.Bytes(most))
	}
	return int64(n) <= most
}

func (c *connAccount) Reserve(bytes int, urgent bool) bool {
	a, u := c.m.mem.pool, &c.usage
	n := min(int64(bytes), a.Largest(memory.Responses)) // a server without a limit serves larger ones alone
	more := max(0, n-u.credit)
	if more > 0 && !a.TryReserve(memory.Responses, more) {
		mayOverdraw := urgent || u.credit != 0 // a response that has grown while it waited keeps its turn
		if !mayOverdraw || !a.Overdraw(memory.Responses, more) {
			u.wanted = n
			return false
		}
	}
	u.reserved, u.credit = u.reserved+more, u.credit+more-n
	return true
}

func (c *connAccount) MayRetain() bool { return c.m.mem.pool.AvailableForClients(memory.Growth) > 0 }

func (c *connAccount) HasSpareMemory() bool { return c.m.mem.pool.Light(memory.Connections) }

func (c *connAccount) Streams(n int) bool {
	return int64(n) > c.m.mem.pool.Assured(memory.Responses) && n < math.MaxInt32-memory.MaxInput
}

// timeout returns how long the server may keep the client waiting. The caller holds c.mu.
func (c *conn) timeout() time.Duration {
	return cmp.Or(time.Duration(c.TimeoutMs)*time.Millisecond, c.m.limits.HandshakeTimeout)
}

// reserve waits for memory, for at most the session timeout. w is the caller's element of
// usage.waits. The caller must hold no lock.
func (c *conn) reserve(w *wait, u memory.Use, n int64, needed func() bool) error {
	if c.m.mem.pool.TryReserve(u, n) {
		return nil
	}
	c.mu.Lock()
	timeout := c.timeout()
	*w = wait{use: u, bytes: n}
	c.mu.Unlock()
	defer func() {
		c.mu.Lock()
		defer c.mu.Unlock()
		*w = wait{}
	}()
	c.m.mem.pool.Add(memory.Sockets, waitingBytes)
	defer c.m.mem.pool.Add(memory.Sockets, -waitingBytes)
	c.m.metrics.Waits.Add(1)
	c.blocked.Add(1)
	defer c.blocked.Add(-1)
	if c.m.mem.pool.Reserve(u, n, timeout, c.closed, needed) {
		return nil
	}
	select {
	case <-c.closed:
		return net.ErrClosed
	default:
		return refusedMemory.With("it has waited for memory for %s for its whole session timeout", u)
	}
}

// awaitResponseMemory serves the read that is paused for memory, once that is available. Only the
// writer calls it, after it has written everything, so a connection holds no output while it waits.
func (c *conn) awaitResponseMemory() error {
	c.mu.Lock()
	n := c.usage.wanted
	reads := c.WaitingReads()
	served := false
	c.trim()
	c.mu.Unlock()
	if n == 0 { // a shared writer has left it to the caller to resume the reads
		return nil
	}
	err := c.reserve(&c.usage.waits[1], memory.Responses, n, func() bool { // another reader may have shared the bytes meanwhile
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
	in, a := c.sock.in, c.m.mem.pool
	if in == nil || len(*in) < cap(*in) {
		return nil
	}
	size := wire.LengthSize + int(binary.BigEndian.Uint32(*in))
	if int64(size) > a.Largest(memory.Requests) { // only a multiRead can be; see requestLimit
		return refusedMemory.With("for a request of %s", human.Bytes(int64(size)))
	}
	if !a.Tight(memory.Requests) {
		size = max(size, keptBuffer)
	}
	more := size&^(chargeUnit-1) - c.inputBytes
	if more > 0 && !a.TryReserve(memory.Requests, int64(more)) {
		if err := c.awaitRequestMemory(int64(more), size-len(*in)); err != nil {
			return err
		}
	}
	c.inputBytes += more
	*in = append(make([]byte, 0, size), *in...)
	return nil
}

// awaitRequestMemory reserves n bytes for a request whose missing bytes pile up in the kernel meanwhile.
func (c *conn) awaitRequestMemory(n int64, missing int) error {
	pool := c.m.mem.pool
	c.sock.limitInput(true)
	unread := int64(min(missing, c.sock.unreadLimit()))
	if unread > pool.Available(memory.Sockets) {
		if pool.Overdraw(memory.Requests, n) {
			return nil
		}
		return refusedMemory.With("its request cannot wait, because the kernel's buffers are full too")
	}
	pool.Add(memory.Sockets, unread)
	defer pool.Add(memory.Sockets, -unread)
	c.sock.beginInputWait(missing, time.Now())
	defer c.sock.endInputWait()
	return c.reserve(&c.usage.waits[0], memory.Requests, n, nil)
}

// chargeInput charges the read buffer. Input that is still encrypted counts as part of the socket,
// so that it takes nothing from the memory that it may be waiting for. Only the reader calls it.
func (c *conn) chargeInput() {
	c.m.mem.charge(memory.Requests, &c.inputBytes, capacity(c.sock.in))
	c.heldInput.Store(int32(c.inputBytes))
	if s := c.sock.tls; s != nil {
		c.m.mem.charge(memory.Sockets, &s.charged, capacity(s.transport.from))
	}
}

func capacity(b *[]byte) int {
	if b == nil {
		return 0
	}
	return cap(*b)
}

// trim drops the buffers that are kept only for reuse. The caller holds c.mu.
func (c *conn) trim() {
	c.spare = nil
	if len(c.Out) == 0 {
		c.Out = nil
	}
	if _, n := c.arrivals.open(); n == 0 {
		c.arrivals = requestTimes{}
	}
	c.updateUsage()
}

// CountMemory updates the charges for the tree, sessions and transactions, given the bytes that wait for
// the disk.
func (l *Loop) CountMemory(unsynced int) {
	t, pool := l.m.replica.Tree(), l.m.mem.pool
	l.m.mem.chargeSessions(t.SessionCount() + l.m.replica.LocalSessions())
	pool.Set(memory.Tree, t.Size())
	pool.Set(memory.Views, t.Retained())
	pool.Set(memory.Transactions, int64(l.m.writable.Used()+unsynced))
}

// Pool returns the server's memory pool.
func (m *Manager) Pool() *memory.Pool { return m.mem.pool }
