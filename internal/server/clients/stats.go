package clients

import (
	"encoding/binary"
	"sync/atomic"
	"time"

	"quoll/replica"
	"quoll/transport/admin"
	"quoll/transport/metrics"
	"quoll/transport/wire"
	"quoll/tree"
	"quoll/zab"
)

// stats holds the counters for all connections together. Any goroutine may update them.
type stats struct {
	received, sent, rejected, authFailed atomic.Int64
	latency                              latency // of the requests that go through the loop
	reads                                metrics.Interval
}

// latency summarizes the times from the arrival of a request to its response.
type latency struct {
	count, sumUs, minUs, maxUs atomic.Int64
}

func (l *latency) add(d time.Duration) {
	us := d.Microseconds()
	l.sumUs.Add(us)
	count := l.count.Add(1)
	if count == 1 {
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

// countResponse counts the response to a request that went through the loop. r is nil if it
// produced no transaction. The caller holds c.mu.
func (l *Loop) countResponse(c *conn, seq uint64, op wire.Op, r *tree.Result) {
	arrived, ok := c.arrivals.complete(seq)
	if !ok {
		return
	}
	now := l.writeTimes.Now()
	if r != nil { // as in ZooKeeper, opening and closing a session are updates too
		l.writeTimes.Answered(arrived, now)
		c.times.Answered(now)
	}
	c.stats.lastResponse = now
	c.stats.lastLatency = max(0, now.Sub(arrived)) // the loop does not read the clock for every response
	c.stats.latency.add(c.stats.lastLatency)
	if op != wire.OpSync { // timed with the reads
		l.m.stats.latency.add(c.stats.lastLatency)
	}
	if l.m.metrics.Slow.IsSlow(c.stats.lastLatency) {
		l.slowResponse(c, op, r, arrived, now)
	}
}

// requestTimes holds the arrival times and sizes of a connection's requests in flight, whose tickets
// are numbered consecutively.
type requestTimes struct {
	first uint64 // ticket of times[head]
	head  int
	times []arrival
	total int64 // bytes of all requests so far
}

type arrival struct {
	at     time.Time
	before int64 // total when it arrived
}

func (r *requestTimes) sent(seq uint64, now time.Time, bytes int) {
	if r.head == len(r.times) {
		r.times = r.times[:0]
		r.head = 0
		r.first = seq
	}
	if r.head > 64 && r.head > len(r.times)/2 {
		r.times, r.head = r.times[:copy(r.times, r.times[r.head:])], 0
	}
	r.times = append(r.times, arrival{now, r.total})
	r.total += int64(bytes)
}

// bytes returns the size of the requests in flight.
func (r *requestTimes) bytes() int {
	if r.head == len(r.times) {
		return 0
	}
	return int(r.total - r.times[r.head].before)
}

// size returns the memory of r. An arrival takes 32 bytes.
func (r *requestTimes) size() int { return 32 * cap(r.times) }

// open returns when the oldest request in flight arrived, and how many there are.
func (r *requestTimes) open() (first time.Time, n int) {
	n = len(r.times) - r.head
	if n > 0 {
		first = r.times[r.head].at
	}
	return first, n
}

// complete returns when request seq arrived, and forgets it and all earlier requests.
func (r *requestTimes) complete(seq uint64) (arrived time.Time, ok bool) {
	if seq < r.first || seq-r.first >= uint64(len(r.times)-r.head) {
		return time.Time{}, false
	}
	r.head += int(seq - r.first)
	arrived = r.times[r.head].at
	r.head++
	r.first = seq + 1
	return arrived, true
}

// count counts a request that the Replica has handled. reply is its immediate response, if any. The
// caller holds c.mu.
func (c *conn) count(b *metrics.Batch, frame, reply []byte, now time.Time) {
	op := replica.OpOf(frame).Standard()
	switch {
	case c.Joining():
		c.m.metrics.ConnectRequests.Add(1)
		op = wire.OpCreateSession
	case !op.Known():
		op = wire.OpError
	}
	b.Request(wire.LengthSize+len(frame), uint8(op))
	waits := c.times.Wait(c.WaitingReads(), op.IsRead() || op == wire.OpSync, now)
	if op.IsRead() || op == wire.OpPing { // ZooKeeper times pings as reads
		path := replica.PathOf(frame)
		b.Read(path, bytesRead(op, path, reply), !waits)
	}
}

// bytesRead returns what ZooKeeper adds to read_per_namespace: the sizes of the path, of a Stat, and
// of the data or the children's names. It returns -1 for a read that ZooKeeper does not count.
func bytesRead(op wire.Op, path, reply []byte) int {
	const bodyAt, statBytes = wire.LengthSize + 16, 68
	counted := op == wire.OpExists || op == wire.OpGetData || op == wire.OpGetChildren || op == wire.OpGetChildren2
	failed := len(reply) == bodyAt // an error has no body
	if !counted || failed {
		return -1
	}
	n := 0
	if len(reply) >= bodyAt+4 && op != wire.OpExists {
		n = int(int32(binary.BigEndian.Uint32(reply[bodyAt:]))) // bytes of data, or children
		if op != wire.OpGetData {
			n = wire.LengthSize + int(binary.BigEndian.Uint32(reply)) - bodyAt - 4 - 4*n
		}
		if op == wire.OpGetChildren2 {
			n -= statBytes
		}
	}
	return len(path) + statBytes + max(0, n)
}

// outputMeter measures the frames that a connection sends. Only the connection's current writer
// uses it.
type outputMeter struct {
	begun bool // the connect response, which ZooKeeper does not count, has been sent
	rest  int  // bytes of a frame that continues in the next part
}

// count counts one part of the output and returns it. As in ZooKeeper, sizes exclude the length
// prefix.
func (o *outputMeter) count(set *metrics.Set, part []byte) []byte {
	sizes := set.Begin(time.Time{})
	var responses, events int64
	at := o.rest
	for at+wire.LengthSize+4 <= len(part) {
		size, xid := int(binary.BigEndian.Uint32(part[at:])), zab.Xid(binary.BigEndian.Uint32(part[at+wire.LengthSize:]))
		at += wire.LengthSize + size
		switch {
		case !o.begun:
			o.begun = true
			continue
		case xid == wire.XidNotification:
			events += int64(size)
		default:
			responses += int64(size)
		}
		sizes.AddResponse(size)
	}
	o.rest = max(0, at-len(part))
	sizes.End()
	if responses > 0 {
		set.ResponseBytes.Add(responses)
	}
	if events > 0 {
		set.WatchBytes.Add(events)
	}
	return part
}
