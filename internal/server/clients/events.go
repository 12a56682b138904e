package clients

import (
	"bytes"
	"cmp"
	"math"
	"slices"

	"quoll/internal/memory"
	"quoll/transport/wire"
	"quoll/zab"
)

const (
	eventChunk  = 128 << 10
	eventHeader = 32 // a notification frame without its path
)

// eventLog holds the watch events that connections refer to, each encoded once. It keeps only the
// chunks being filled; the garbage collector frees a full one after its last reader.
type eventLog struct {
	pool *memory.Pool

	// Recursive watchers get no NodeChildrenChanged, so those have their own chunk. Otherwise they
	// would break up the runs of other events.
	chunks [2][]byte
	end    int64 // total size of all chunks so far

	last []byte // the newest frame, which has the following type and zxid
	kind wire.EventType
	zxid zab.Zxid
}

// cursor is a connection's position in the eventLog. conn.mu guards it.
type cursor struct {
	queued, sending span // the events in Out, and those being written

	bytes, references int // Conn.UnreadEvents and Conn.References of the output being written
}

// span describes the chunks that some events keep in memory.
type span struct {
	first, last int64 // eventLog.end at the oldest and the newest; 0 if there are none
	bytes       int64 // at most; a watcher of few paths skips most chunks
}

// extend adds events that were encoded while eventLog.end went from start to end.
func (s *span) extend(start, end int64) {
	s.bytes += end - start + min(start-s.last, int64(len(eventLog{}.chunks))*eventChunk)
	s.first, s.last = cmp.Or(s.first, start), end
}

// takeEvents records that Out is about to be written. The caller holds c.mu.
func (c *conn) takeEvents() {
	if c.cursor.queued.first != 0 {
		c.written.Store(0)
	}
	c.cursor = cursor{sending: c.cursor.queued, bytes: c.UnreadEvents(), references: c.References()}
}

// Event is called by Replica.Event alone, and so within Loop.Event.
func (c *connAccount) Event(e wire.EventType, path []byte, z zab.Zxid) []byte {
	start := c.events.end
	frame := c.events.encode(e, path, z)
	c.cursor.queued.extend(max(1, start), c.events.end)
	return frame
}

// encode returns the frame of an event, which it appends to the log unless it is the newest.
func (l *eventLog) encode(e wire.EventType, path []byte, z zab.Zxid) []byte {
	if l.zxid != z || l.kind != e || !bytes.Equal(l.last[eventHeader:], path) {
		chunk, size := &l.chunks[0], eventHeader+len(path)
		if e == wire.EventNodeChildrenChanged {
			chunk = &l.chunks[1]
		}
		if cap(*chunk) < size {
			n := max(size, eventChunk)
			l.pool.Add(memory.Events, int64(n))
			*chunk, l.end = make([]byte, 0, n), l.end+int64(n)
		}
		l.last = wire.AppendEvent(*chunk, int64(z),
			&wire.WatcherEvent{Type: e, State: wire.StateSyncConnected, Path: path})
		*chunk = l.last[size:]
		l.kind = e
		l.zxid = z
	}
	return l.last
}

// trimEvents recomputes the backlog of events. They cannot wait as responses can, so if they do not
// fit, it evicts the watchers that are furthest behind until they do.
func (l *Loop) trimEvents() {
	type watcher struct {
		holder
		lag, references int64
	}
	var watchers []watcher
	l.eachConn(func(c *conn) {
		k := &c.cursor
		var sent int64
		if k.sending.first != 0 {
			sent = min(c.written.Load(), int64(k.bytes))
		}
		if at := cmp.Or(k.sending.first, k.queued.first); at != 0 {
			lag := l.events.end - at + eventChunk - sent
			// More may have been sent than the spans cover, such as copied events or an oversized chunk.
			held := max(0, min(lag, k.sending.bytes+k.queued.bytes-sent))
			watchers = append(watchers, watcher{holder{conn: c, bytes: held}, lag, int64(c.References() + k.references)})
		}
	})
	slices.SortFunc(watchers, func(a, b watcher) int { return largestFirst(b.holder, a.holder) })

	fitting := func(limit int64, evict func(holder)) (backlog int64) {
		var lag, held, references int64
		for _, w := range watchers {
			n := min(max(lag, w.lag), held+w.bytes) + references + w.references
			if n > limit {
				evict(w.holder)
				continue
			}
			lag = max(lag, w.lag)
			held += w.bytes
			references += w.references
			backlog = n
		}
		return backlog
	}

	l.m.mem.pool.Set(memory.Events, fitting(math.MaxInt64, nil))
	if available := l.m.mem.pool.Available(memory.Events); available < 0 {
		capacity := l.m.mem.pool.Used(memory.Events) + available
		limit := capacity / 8 * 7 // an eighth to spare, so that the next event does not evict again
		l.m.mem.pool.Set(memory.Events, fitting(limit, func(h holder) { h.evict(refusedEvents) }))
	}
}
