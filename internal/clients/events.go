package clients

import (
	"bytes"
	"cmp"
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
// chunks being filled; the garbage collector frees a full one after its last reader. Only the loop
// uses it.
type eventLog struct {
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
	queued, sending int64 // eventLog.end at the oldest event in Out, and being written; 0 if none
	references      int   // Conn.References of the output being written
}

func (c *connAccount) Event(e wire.EventType, path []byte, z zab.Zxid) []byte {
	frame := c.m.encodeEvent(e, path, z)
	c.cursor.queued = cmp.Or(c.cursor.queued, c.m.events.end)
	return frame
}

// encodeEvent returns the frame of an event, which it appends to the log unless it is the newest.
func (m *Manager) encodeEvent(e wire.EventType, path []byte, z zab.Zxid) []byte {
	l := &m.events
	if l.zxid != z || l.kind != e || !bytes.Equal(l.last[eventHeader:], path) {
		chunk, size := &l.chunks[0], eventHeader+len(path)
		if e == wire.EventNodeChildrenChanged {
			chunk = &l.chunks[1]
		}
		if cap(*chunk) < size {
			n := max(size, eventChunk)
			m.account.Add(memory.Events, int64(n))
			*chunk, l.end = make([]byte, 0, n), l.end+int64(n)
		}
		l.last = wire.AppendEvent(*chunk, int64(z),
			&wire.WatcherEvent{Type: e, State: wire.StateSyncConnected, Path: path})
		*chunk, l.kind, l.zxid = l.last[size:], e, z
	}
	return l.last
}

// trimEvents recomputes the backlog of events. They cannot wait as responses can, so it disconnects
// the watchers that are furthest behind until an eighth of the share is free.
func (m *Manager) trimEvents() {
	type watcher struct {
		*conn
		lag, references int64
	}
	var watchers []watcher
	m.table.mu.RLock()
	for _, c := range m.table.conns {
		c.mu.Lock()
		if at := cmp.Or(c.cursor.sending, c.cursor.queued); at != 0 {
			watchers = append(watchers,
				watcher{c, m.events.end - at + eventChunk, int64(c.References() + c.cursor.references)})
		}
		c.mu.Unlock()
	}
	m.table.mu.RUnlock()
	slices.SortFunc(watchers, func(a, b watcher) int { return cmp.Or(cmp.Compare(a.lag, b.lag), cmp.Compare(a.ID, b.ID)) })
	var backlog, references int64
	for _, w := range watchers {
		if n := w.lag + references + w.references; n <= m.account.Share(memory.Events)/8*7 {
			backlog, references = n, references+w.references
			continue
		}
		w.mu.Lock()
		w.evict(refusedEvents)
		w.cursor = cursor{}
		w.mu.Unlock()
	}
	m.account.Set(memory.Events, backlog)
}
