package transport

import (
	"context"
	"fmt"
	"iter"
	"slices"
	"sync/atomic"
	"time"

	"quoll/zab"
)

// When a leader's queue to a learner is nearly full, further transactions are queued as a range of
// zxids, and the link's writer reads them from the log when their turn comes. Nothing changes its
// place in the queue. Any other message, such as a lease grant, a table of watermarks or a request
// for a digest, thus finds the learner with the same transactions and commits as without an overflow.

// Overflow lets a leader's queues continue in its log. The zero value disables that.
type Overflow struct {
	// Bytes is the backlog from which transactions are left in the log. The rest of
	// LinksOptions.QueueBytes is for the ranges and the messages between them.
	Bytes int
	// AwaitLogged blocks until Storage.Read can return the transaction z, or ctx ends.
	AwaitLogged func(ctx context.Context, z zab.Zxid) error
	// FollowerLag and ObserverLag bound how far behind a learner may be while it is fed from the log,
	// because its clients read stale data meanwhile.
	FollowerLag, ObserverLag time.Duration
}

// TinyQueue replaces Overflow.Bytes in the Links that start afterwards, unless 0. Tests of whole
// servers set it, so that small loads overflow too.
var TinyQueue atomic.Int64

// replaced describes the messages that a range in a queue stands for.
type replaced struct {
	kind   zab.Kind // 0 in any other stream
	commit zab.Zxid // the last that they carried
	size   int      // of their transactions
}

// overflowState is the part of a link's queue that is in the log.
type overflowState struct {
	// allowed is set once the learner has announced interim reports. Without them, its dead clients
	// would keep their locks for as long as it lags.
	allowed bool
	size    int      // of the transactions in all ranges
	after   zab.Zxid // they all follow this one
}

// allowOverflow handles a learner's announcement of interim reports.
func (l *link) allowOverflow() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.overflow.allowed = l.links.overflow.Bytes > 0
}

// overflows queues m as a range and reports true, if the link's backlog calls for that.
func (l *link) overflows(m *zab.Message) bool {
	if l.relayed && canSendRange(m) {
		return false // the relay fills in the transactions
	}
	s := rangeOf(m)
	queued, first := l.queueRange(m, s)
	if queued && s.replaces.size > 0 {
		l.links.table.Overflowed(l.server, s.replaces.size)
	}
	if first {
		if _, due := l.links.log.due("overflow", l.server.String()); due {
			l.links.log.Warn("a server is a whole send queue behind and is fed from the log; its clients read stale data "+
				"until it catches up: check its network and disk", "server", l.server)
		}
	}
	return queued
}

// queueRange is overflows for m and its range s. first means that the queue had no range.
func (l *link) queueRange(m *zab.Message, s stream) (queued, first bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	o := &l.overflow
	switch {
	case !o.allowed || l.err != nil:
		return false, false
	case l.pending.extendRange(m, s):
	case s.to == 0:
		return false, false
	case l.queued+o.size+s.replaces.size <= l.links.overflow.Bytes:
		// The ranges count as if they were in memory. Messages refer to the arrays of the leader's cache,
		// so a few of them scattered between the ranges would keep all the transactions alive.
		return false, false
	case l.queued+streamCost > l.links.queueBytes:
		return false, false // enqueue closes the link
	default:
		l.add(nil, []stream{s}, streamCost)
	}
	if first = o.size == 0; first {
		o.after = s.from
	}
	o.size += s.replaces.size
	return true, first
}

// rangeOf returns the stream that can replace m. It is zero if m has no transactions, or has the
// first of an epoch, whose predecessor only Zab knows.
func rangeOf(m *zab.Message) stream {
	if len(m.Txns) == 0 || (m.Kind != zab.Proposal && m.Kind != zab.Inform) {
		return stream{}
	}
	first, last := m.Txns[0].Zxid, m.Txns[len(m.Txns)-1].Zxid
	if first.Counter() == 1 || first.Epoch() != last.Epoch() {
		return stream{}
	}
	s := stream{from: first - 1, to: last, replaces: replaced{kind: m.Kind, commit: m.Commit}}
	for i := range m.Txns {
		s.replaces.size += len(m.Txns[i].Data) + txnBytes
	}
	return s
}

func (s *stream) isRange() bool { return s.replaces.kind != 0 }

// extendRange adds m, whose range is s, to the range at the very end of b, and reports whether m
// continues that. Commits are cumulative, so the range keeps only the last.
func (b *batch) extendRange(m *zab.Message, s stream) bool {
	if len(b.streams) == 0 {
		return false
	}
	tail := &b.streams[len(b.streams)-1]
	switch {
	case !tail.isRange() || tail.at != len(b.frames): // m must not overtake what follows the last range
		return false
	case m.Kind == zab.Commit && tail.replaces.kind == zab.Proposal && m.Commit <= tail.to:
	case s.replaces.kind == tail.replaces.kind && s.from == tail.to:
		tail.to = s.to
		tail.replaces.size += s.replaces.size
	default:
		return false
	}
	tail.replaces.commit = max(tail.replaces.commit, m.Commit)
	return true
}

// LogNeeded returns the zxid after which the queues refer to the log, and false if none does.
func (s *Links) LogNeeded() (after zab.Zxid, needed bool) {
	for _, l := range s.all() {
		l.mu.Lock()
		if o := l.overflow; o.size > 0 && (!needed || o.after < after) {
			after, needed = o.after, true
		}
		l.mu.Unlock()
	}
	return after, needed
}

// sendRange sends the messages that s has replaced.
func (l *link) sendRange(s stream, log *logCursor) error {
	limit, setting := l.links.overflow.FollowerLag, "syncLimit"
	if l.meter.Observes() {
		limit, setting = l.links.overflow.ObserverLag, "initLimit"
	}
	err := readBatches(log.read, s.from, s.to, func(txns []zab.Txn) error {
		if lag := l.meter.Lag(now()); lag > limit {
			l.links.log.Warn("a server is too far behind, so its link is closed and it disconnects its clients: "+
				"pace bulk loads, or raise the limit", "server", l.server, "setting", setting, "limit", limit)
			return fmt.Errorf("%w, and the server is %v behind: it or its network is too slow",
				ErrQueueFull, lag.Round(time.Millisecond))
		}
		commit := min(s.replaces.commit, txns[len(txns)-1].Zxid)
		l.enc.message(&zab.Message{Kind: s.replaces.kind, Txns: txns, Commit: commit}, l.version)
		return l.flush(l.enc)
	})
	if err != nil {
		return fmt.Errorf("transactions after %v up to %v: %w", s.from, s.to, err)
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.overflow.size, l.overflow.after = l.overflow.size-s.replaces.size, s.to
	return nil
}

// logCursor reads the ranges of one batch in a single pass over the log. Each ping begins a new range,
// so there can be thousands, and the log would scan a whole extent for each.
type logCursor struct {
	next func() ([]zab.Txn, error, bool)
	stop func()
	rest []zab.Txn // of what next returned last
}

// openCursor returns a cursor for the ranges among streams, or nil if there are none. It touches the
// log only at its first read.
func (l *link) openCursor(streams []stream) *logCursor {
	i := slices.IndexFunc(streams, func(s stream) bool { return s.isRange() })
	if i < 0 {
		return nil
	}
	from, to := streams[i].from, zab.Zxid(0)
	for _, s := range streams[i:] {
		if s.isRange() {
			to = s.to
		}
	}

	c := &logCursor{}
	c.next, c.stop = iter.Pull2(func(yield func([]zab.Txn, error) bool) {
		stopped := false
		err := l.links.overflow.AwaitLogged(l.ctx, to)
		if err == nil {
			err = l.links.storage.Read(from, to, func(txns []zab.Txn) error {
				if stopped = !yield(txns, nil); stopped {
					return ErrClosed
				}
				return nil
			})
		}
		if err != nil && !stopped {
			yield(nil, err)
		}
	})
	return c
}

// read is Storage.Read for ascending ranges.
func (c *logCursor) read(from, to zab.Zxid, f func([]zab.Txn) error) error {
	for last := from; last < to; {
		if len(c.rest) == 0 {
			txns, err, more := c.next()
			if err != nil || !more {
				return err
			}
			c.rest = txns
		}
		c.take(from) // these were queued in memory
		if txns := c.take(to); len(txns) > 0 {
			last = txns[len(txns)-1].Zxid
			if err := f(txns); err != nil {
				return err
			}
		} else if len(c.rest) > 0 {
			return nil // the log has a hole, which the caller reports
		}
	}
	return nil
}

// take removes and returns the transactions up to z that have been read.
func (c *logCursor) take(z zab.Zxid) []zab.Txn {
	n := 0
	for n < len(c.rest) && c.rest[n].Zxid <= z {
		n++
	}
	taken := c.rest[:n]
	c.rest = c.rest[n:]
	return taken
}
