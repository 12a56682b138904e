package clients

import (
	"cmp"
	"iter"
	"slices"
	"sync/atomic"
	"time"

	"quoll/internal/memory"
	"quoll/session"
	"quoll/transport/admin"
)

// This file streams wchc, wchp and dump. The watch table is locked for one path at a time, and never
// while the client is written to.

const (
	listingTimeout = 10 * time.Second // how long a reader may keep another listing waiting

	// One pass over the table notes the paths of this many watches, or of one in passShare if that is
	// more, which bounds the number of passes.
	passWatches = 256 << 10
	passShare   = 32
)

// watchListing lets one client at a time list the watches or ephemerals.
type watchListing struct {
	turn    chan struct{}
	waiting atomic.Int32
	current atomic.Pointer[conn] // has the turn; a connection ends after its listing
}

// listingDelay is how long the reader of a listing has delayed other listings and the reuse of
// memory.
type listingDelay struct {
	reader           *conn
	listings, memory time.Duration
}

// streamListing responds to wchc, wchp or dump.
func (c *conn) streamListing(word admin.Word) error {
	l := &c.m.watchListing
	l.waiting.Add(1)
	l.turn <- struct{}{}
	l.waiting.Add(-1)
	l.current.Store(c)
	if word == admin.Dump { // it holds a view of the tree; see reclaimViews
		c.mu.Lock()
		c.usage.streaming = 1
		c.mu.Unlock()
	}
	c.m.stats.sent.Add(1)
	err := c.m.commands.StreamWord(clientWriter{c}, c.caller(), word)
	l.current.Store(nil)
	<-l.turn
	return err
}

// reclaimListing disconnects the reader of a listing if others have waited too long for it. Only
// the time for which it does not accept output counts.
func (l *Loop) reclaimListing(compactionDue bool) {
	c, d := l.m.watchListing.current.Load(), &l.listing
	if c != d.reader {
		*d = listingDelay{reader: c}
	}
	if c == nil || c.sock.writeStall.Load() == 0 {
		return
	}
	if l.m.watchListing.waiting.Load() > 0 {
		d.listings += reclaimPeriod
	}
	if compactionDue && l.m.mem.pool.AvailableForClients(memory.Growth) <= 0 {
		d.memory += reclaimPeriod
	}
	if d.listings > listingTimeout || d.memory > minStall {
		c.reject(refusedSlowListing)
	}
}

// watcher is a session that has set a data watch.
type watcher struct {
	id      uint64
	conns   []session.ConnID // several while an old connection is being removed
	watches int
	slots   []uint32 // of its paths, once noted
	noted   bool
}

// watchers returns the watching sessions, sorted by ID, and the session of each of their
// connections. It omits closed connections whose watches are being removed.
func (m *Manager) watchers() (all []*watcher, byConn map[session.ConnID]*watcher) {
	byConn = map[session.ConnID]*watcher{}
	byID := map[uint64]*watcher{}
	for _, c := range m.table.all() {
		if !m.watches.hasWatched(c.ID) {
			continue
		}
		c.mu.Lock()
		id := uint64(c.Session)
		c.mu.Unlock()
		w := byID[id]
		if w == nil {
			w = &watcher{id: id}
			byID[id] = w
			all = append(all, w)
		}
		w.conns = append(w.conns, c.ID)
		w.watches += m.watches.count(c.ID)
		byConn[c.ID] = w
	}
	slices.SortFunc(all, func(a, b *watcher) int { return cmp.Compare(a.id, b.id) })
	return all, byConn
}

// WatchesByPath iterates over the data watches, grouped by path.
func (m *Manager) WatchesByPath(yield func(admin.Watch) bool) {
	slots := m.watches.pin()
	defer m.watches.unpin()
	_, byConn := m.watchers()
	var conns []session.ConnID
	for slot := range slots {
		var path string
		conns, path = m.watches.watchersAndPath(conns, slot)
		for _, c := range conns {
			if w := byConn[c]; w != nil && !yield(admin.Watch{Path: path, Session: w.id}) {
				return
			}
		}
	}
}

// WatchesBySession iterates over the Watchers, sorted by ID. Their paths are in the order of
// WatchesByPath.
func (m *Manager) WatchesBySession(yield func(id uint64, paths iter.Seq[string]) bool) {
	m.watchesBySession(max(passWatches, m.watches.total()/passShare), yield)
}

// watchesBySession makes passes over the table, because that is ordered by path. Each lists one
// session, however large, and notes the paths of the next ones, up to perPass watches in all.
func (m *Manager) watchesBySession(perPass int, yield func(uint64, iter.Seq[string]) bool) {
	slots := m.watches.pin()
	defer m.watches.unpin()
	all, byConn := m.watchers()
	for i, w := range all {
		own := slices.Values(w.slots)
		if !w.noted {
			own = m.watches.pass(slots, byConn, w, fitting(all[i+1:], perPass))
		}
		if !yield(w.id, m.watches.paths(w.conns, own)) {
			return
		}
		w.slots = nil
	}
}

// fitting returns the longest prefix of all that has at most n watches.
func fitting(all []*watcher, n int) []*watcher {
	for i, w := range all {
		n -= w.watches
		if n < 0 {
			return all[:i]
		}
	}
	return all
}

// pass iterates over the slots of first's paths. If it runs to the end, it has noted those of next.
func (w *Watches) pass(slots uint32, byConn map[session.ConnID]*watcher, first *watcher, next []*watcher) iter.Seq[uint32] {
	return func(yield func(uint32) bool) {
		for _, s := range next {
			s.slots = make([]uint32, 0, s.watches)
		}
		var conns []session.ConnID
		for slot := range slots {
			conns = w.appendWatchers(conns[:0], slot)
			found := false
			for _, c := range conns {
				switch s := byConn[c]; {
				case s == first:
					found = true
				case s == nil || s.slots == nil: // not in this pass
				case len(s.slots) == 0 || s.slots[len(s.slots)-1] != slot:
					s.slots = append(s.slots, slot)
				}
			}
			if found && !yield(slot) {
				return
			}
		}
		for _, s := range next {
			s.noted = true
		}
	}
}

// paths iterates over the paths in slots that conns still watch.
func (w *Watches) paths(conns []session.ConnID, slots iter.Seq[uint32]) iter.Seq[string] {
	return func(yield func(string) bool) {
		for slot := range slots {
			for _, c := range conns {
				if path, ok := w.watchedPath(c, slot); ok && !yield(path) {
					return
				}
			}
		}
	}
}
