package server

import (
	"encoding/binary"
	"sync/atomic"
	"time"

	"quoll/replica"
	"quoll/transport/wire"
	"quoll/tree"
	"quoll/zab"
)

// stats has the counters of a server for operators. Any goroutine may add.
type stats struct {
	received, sent, rejected, authFailed atomic.Int64
	latency                              latency
	proposals                            sizes // the leader's txns
}

// sizes has the last, the smallest and the largest size. Only one goroutine may add.
type sizes struct{ last, least, most atomic.Int64 }

func (s *sizes) add(n int64) {
	s.last.Store(n)
	if low := s.least.Load(); low == 0 || n < low {
		s.least.Store(n)
	}
	s.most.Store(max(n, s.most.Load()))
}

// latency measures the time from the arrival of a request to its answer.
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

func (l *latency) minMs() int64 { return l.minUs.Load() / 1000 }
func (l *latency) maxMs() int64 { return l.maxUs.Load() / 1000 }

func (l *latency) avgMs() float64 {
	n := l.count.Load()
	if n == 0 {
		return 0
	}
	return float64(l.sumUs.Load()) / float64(n) / 1000
}

// connStats has the counters of one connection. clientConn.mu guards them.
type connStats struct {
	secure         bool // the connection has TLS
	received, sent int64
	lastOp         wire.Op
	lastXid        zab.Xid
	lastResponse   time.Time
	lastLatency    time.Duration
	latency        latency
}

// received counts a request. The caller holds c.mu.
func (c *clientConn) received(frame []byte, now time.Time) {
	c.stats.received++
	c.stats.lastResponse = now
	c.s.stats.received.Add(1)
	if c.Open() && len(frame) >= 8 {
		if xid := zab.Xid(binary.BigEndian.Uint32(frame)); xid >= 0 { // pings and similar requests have a negative xid
			c.stats.lastXid = xid
		}
		c.stats.lastOp = replica.OpOf(frame)
	}
}

// sent counts the answers that are about to be written. The caller holds c.mu.
func (c *clientConn) sent() {
	c.stats.sent += c.Frames
	c.s.stats.sent.Add(c.Frames)
	c.Frames = 0
}

// answered counts the answer to a request that went through the loop. r is nil for one that took no txn. The caller holds
// c.mu.
func (c *clientConn) answered(seq uint64, op wire.Op, r *tree.Result) {
	came, ok := c.arrivals.answered(seq)
	if !ok {
		return
	}
	now := c.s.writeTimes.Now()
	if r != nil && op.IsWrite() {
		c.s.writeTimes.Answered(came, now)
		c.times.Answered(now)
	}
	c.stats.lastResponse = now
	c.stats.lastLatency = max(0, now.Sub(came)) // the loop does not read the clock for each answer
	c.stats.latency.add(c.stats.lastLatency)
	c.s.stats.latency.add(c.stats.lastLatency)
	if c.s.metrics.Slow.IsSlow(c.stats.lastLatency) {
		c.slowAnswer(op, r, came, now)
	}
}

// requestTimes has the arrival times of the open requests of a connection. Their tickets are consecutive numbers.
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

// open returns how many requests have no answer, and when the first of them came.
func (r *requestTimes) open() (first time.Time, n int) {
	if n = len(r.times) - r.head; n > 0 {
		first = r.times[r.head]
	}
	return first, n
}

// answered takes the time at which seq came, and forgets what came before it.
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
