package clients

import (
	"encoding/binary"
	"sync/atomic"
	"time"

	"quoll/metrics"
	"quoll/replica"
	"quoll/transport/admin"
	"quoll/transport/wire"
	"quoll/tree"
	"quoll/zab"
)

// stats holds the counters for all connections together. Any goroutine may update them.
type stats struct {
	received, sent, rejected, authFailed atomic.Int64
	latency                              latency // of the requests that go through the loop
	reads                                metrics.Interval
	pingsAtReset                         atomic.Int64
}

// latency summarizes the times from the arrival of a request to its response.
type latency struct {
	count, sumUs, minUs, maxUs atomic.Int64
}

func (l *latency) add(d time.Duration) {
	us := d.Microseconds()
	l.sumUs.Add(us)
	if l.count.Add(1) == 1 {
		l.minUs.Store(us)
	}
	for low := l.minUs.Load(); us < low && !l.minUs.CompareAndSwap(low, us); low = l.minUs.Load() {
	}
	for high := l.maxUs.Load(); us > high && !l.maxUs.CompareAndSwap(high, us); high = l.maxUs.Load() {
	}
}

func (l *latency) reset() {
	l.count.Store(0)
	l.sumUs.Store(0)
	l.minUs.Store(0)
	l.maxUs.Store(0)
}

// read returns the latencies in milliseconds.
func (l *latency) read() admin.Latency {
	us := l.spread()
	return inMillis(&us)
}

func (l *latency) spread() metrics.Spread {
	return metrics.Spread{Count: l.count.Load(), Sum: l.sumUs.Load(), Least: l.minUs.Load(), Most: l.maxUs.Load()}
}

func inMillis(us *metrics.Spread) admin.Latency {
	ms := admin.Latency{Min: us.Least / 1000, Max: us.Most / 1000}
	if us.Count > 0 {
		ms.Avg = float64(us.Sum) / float64(us.Count) / 1000
	}
	return ms
}

// connStats holds the counters of one connection. conn.mu guards them.
type connStats struct {
	secure         bool // the connection uses TLS
	received, sent int64
	lastOp         wire.Op
	lastXid        zab.Xid
	lastResponse   time.Time
	lastLatency    time.Duration
	latency        latency
}

// received counts a request. The caller holds c.mu.
func (c *conn) received(frame []byte, now time.Time) {
	c.stats.received++
	c.stats.lastResponse = now
	c.m.stats.received.Add(1)
	if c.Open() && len(frame) >= 8 {
		if xid := zab.Xid(binary.BigEndian.Uint32(frame)); xid >= 0 { // pings and similar requests have a negative xid
			c.stats.lastXid = xid
		}
		c.stats.lastOp = replica.OpOf(frame)
	}
}

// sent counts the responses that are about to be written. The caller holds c.mu.
func (c *conn) sent() {
	c.stats.sent += c.Frames
	c.m.stats.sent.Add(c.Frames)
	c.Frames = 0
}

// answered counts the response to a request that went through the loop. r is nil if it produced no
// transaction. The caller holds c.mu.
func (c *conn) answered(seq uint64, op wire.Op, r *tree.Result) {
	came, ok := c.arrivals.answered(seq)
	if !ok {
		return
	}
	now := c.m.writeTimes.Now()
	if r != nil && op.IsWrite() {
		c.m.writeTimes.Answered(came, now)
		c.times.Answered(now)
	}
	c.stats.lastResponse = now
	c.stats.lastLatency = max(0, now.Sub(came)) // the loop does not read the clock for every response
	c.stats.latency.add(c.stats.lastLatency)
	if op != wire.OpSync { // timed with the reads
		c.m.stats.latency.add(c.stats.lastLatency)
	}
	if c.m.metrics.Slow.IsSlow(c.stats.lastLatency) {
		c.slowAnswer(op, r, came, now)
	}
}

// requestTimes holds the arrival times of a connection's requests in flight, whose tickets are
// numbered consecutively.
type requestTimes struct {
	first uint64 // ticket of times[head]
	head  int
	times []time.Time
}

func (r *requestTimes) sent(seq uint64, now time.Time) {
	if r.head == len(r.times) {
		r.times, r.head, r.first = r.times[:0], 0, seq
	}
	if r.head > 64 && r.head > len(r.times)/2 {
		r.times, r.head = r.times[:copy(r.times, r.times[r.head:])], 0
	}
	r.times = append(r.times, now)
}

// open returns when the oldest request in flight arrived, and how many there are.
func (r *requestTimes) open() (first time.Time, n int) {
	if n = len(r.times) - r.head; n > 0 {
		first = r.times[r.head]
	}
	return first, n
}

// answered returns when request seq arrived, and forgets it and all earlier requests.
func (r *requestTimes) answered(seq uint64) (came time.Time, ok bool) {
	if seq < r.first || seq-r.first >= uint64(len(r.times)-r.head) {
		return time.Time{}, false
	}
	r.head += int(seq - r.first)
	came = r.times[r.head]
	r.head++
	r.first = seq + 1
	return came, true
}

// count counts a request that the Replica has handled, and the size of its immediate response. The
// caller holds c.mu.
func (c *conn) count(b *metrics.Batch, frame []byte, answer int, now time.Time) {
	b.Answer(answer)
	op := replica.OpOf(frame)
	switch {
	case c.Joining():
		c.m.metrics.ConnectRequests.Add(1)
		op = wire.OpCreateSession
	case !op.Known():
		op = wire.OpError
	}
	b.Request(wire.LengthSize+len(frame), uint8(op))
	waits := c.times.Wait(c.WaitingReads(), op.IsRead() || op == wire.OpSync, now)
	if op.IsRead() {
		b.Read(replica.PathOf(frame), answer, !waits)
	}
}

// countOutput counts the bytes that are about to be written. The caller holds c.mu.
func (c *conn) countOutput() {
	if c.Sending > 0 {
		c.m.metrics.ResponseBytes.Add(int64(c.Sending - c.UnreadEvents()))
		c.m.metrics.WatchBytes.Add(int64(c.UnreadEvents()))
	}
}
