package metrics

import "time"

// Batch counts the requests that a connection handles together. The Set's counters are shared by
// all connections, so a Batch updates them once for many requests.
type Batch struct {
	set *Set
	now time.Time // when the requests came

	bytes  int64
	op     uint8 // of the last requests
	ops    int64 // how many of them had op
	served int64 // reads served without waiting for a write

	path      []byte   // of the last read
	readOp    uint8    // its operation
	subtree   *Subtree // of the last reads
	reads     int64    // how many of them were below subtree
	readBytes int64    // of their responses

	last, least, most int64 // response sizes
}

// Begin returns a Batch for requests that arrived at now.
func (s *Set) Begin(now time.Time) Batch { return Batch{set: s, now: now} }

// AddResponse records the size of a response.
func (b *Batch) AddResponse(size int) {
	if size == 0 {
		return
	}
	b.last = int64(size)
	b.most = max(b.most, b.last)
	if b.least == 0 || b.last < b.least {
		b.least = b.last
	}
}

// Request records a request's size and operation.
func (b *Batch) Request(bytes int, op uint8) {
	b.bytes += int64(bytes)
	if op != b.op {
		b.flushOps()
		b.op = op
	}
	b.ops++
}

// Read records a read: its path, or nil if it has none, and the bytes read, or a negative number if
// it does not count for its subtree.
func (b *Batch) Read(path []byte, size int, served bool) {
	if served {
		b.served++
	}
	b.path, b.readOp = path, b.op
	if path == nil || size < 0 {
		return
	}
	if b.subtree == nil || !b.subtree.Has(path) {
		b.flushReads()
		b.subtree = b.set.Subtrees.Of(path)
	}
	b.reads++
	b.readBytes += int64(size)
}

func (b *Batch) flushOps() {
	if b.ops > 0 {
		b.set.Ops[b.op].Add(b.ops)
		b.ops = 0
	}
}

func (b *Batch) flushReads() {
	if b.reads > 0 {
		b.subtree.Reads.Add(b.reads)
		b.subtree.ReadBytes.Add(b.readBytes)
		b.reads, b.readBytes = 0, 0
	}
}

// End adds the batch to the Set. If the reads were slow, it returns the last one for logging.
func (b *Batch) End() (slow *SlowRequest, op uint8) {
	if b.bytes > 0 {
		b.set.BytesReceived.Add(b.bytes)
	}
	b.flushOps()
	b.flushReads()
	if b.served > 0 {
		took := b.set.Clock().Sub(b.now)
		b.set.Reads.Time(took, b.served)
		slow = b.set.Slow.Catch(took)
		if slow != nil {
			slow.Path = b.path
		}
	}
	if b.last > 0 {
		b.set.ResponseSizes.Add(b.last, b.least, b.most)
	}
	return slow, b.readOp
}

// Client holds the pending timings of one connection. The connection's lock guards it.
type Client struct {
	made    responses // responses to writes, not yet passed to the socket
	sent    responses // those being written to the socket
	written uint8     // how many times sent was written completely

	waiting []time.Time // arrival times of the requests that wait for an earlier write; zero if not timed
	head    int         // of waiting
}

// responses counts responses to writes.
type responses struct {
	n     int64
	since time.Time    // when the first one was produced
	slow  *SlowRequest // one of them that took too long, or nil
}

// writtenSample is the sampling interval for timing socket writes. Reading the clock for each one
// would cost more than all other metrics together.
const writtenSample = 4

// Answered records that the response to a write was produced.
func (c *Client) Answered(now time.Time) {
	if c.made.n == 0 {
		c.made.since = now
	}
	c.made.n++
}

// Catch returns a SlowRequest for the write that just completed, or nil if it should not be logged.
// Written returns it again with the final stage added. At most one is kept per socket write.
func (c *Client) Catch(set *Set, took time.Duration, now time.Time) *SlowRequest {
	switch {
	case !set.Slow.IsSlow(took):
	case c.made.slow != nil:
		set.Slow.count(took)
	default:
		c.made.slow = set.Slow.Catch(took)
		if c.made.slow != nil {
			c.made.slow.responded = now
		}
		return c.made.slow
	}
	return nil
}

// Written records that the socket has accepted the previous output and is now given the responses
// produced since. It returns a slow request to log, or nil.
func (c *Client) Written(set *Set) (slow *SlowRequest) {
	if c.sent.n > 0 {
		c.written++
		if c.written%writtenSample == 0 || c.sent.slow != nil || set.Slow.passed(c.sent.since) {
			slow = c.reply(set)
		}
	}
	c.sent, c.made = c.made, responses{}
	return slow
}

// reply times the last stage.
func (c *Client) reply(set *Set) (slow *SlowRequest) {
	now := set.Clock()
	took := now.Sub(c.sent.since)
	if c.written%writtenSample == 0 {
		set.Stages[Reply].Time(took, c.sent.n*writtenSample)
	}
	slow = c.sent.slow
	if slow != nil {
		took = now.Sub(slow.responded)
		slow.Time += took
	} else {
		slow = set.Slow.Catch(took)
		if slow == nil {
			return nil
		}
	}
	slow.stage(Reply, took)
	return slow
}

// Wait records that n requests are now queued behind an earlier write, and reports whether that is
// more than before. Only reads are timed.
func (c *Client) Wait(n int, isRead bool, now time.Time) bool {
	if n <= len(c.waiting)-c.head {
		return false
	}
	if c.head == len(c.waiting) || (c.head > 64 && c.head > len(c.waiting)/2) {
		c.waiting, c.head = c.waiting[:copy(c.waiting, c.waiting[c.head:])], 0
	}
	if !isRead {
		now = time.Time{}
	}
	c.waiting = append(c.waiting, now)
	return true
}

// Waiting records that only n requests are still queued; the others have completed.
func (c *Client) Waiting(n int, set *Set) {
	if len(c.waiting)-c.head <= n {
		return
	}
	for now := set.Clock(); len(c.waiting)-c.head > n; c.head++ {
		if came := c.waiting[c.head]; !came.IsZero() {
			set.Reads.Time(now.Sub(came), 1)
		}
	}
}
