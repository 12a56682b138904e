package sim

import (
	"math"

	"quoll/session"
	"quoll/tree"
)

// This file mirrors what a server's loop does to the tree, its views and the watches between
// transactions (reclaim.go and shared.go in internal/server/clients).

// reclaim runs on each tick.
func (s *server) reclaim() {
	s.limitHistory()
	if t := s.peer.Tree(); t.Fragmented() && t.Compact(tree.CompactSteps>>s.w.plan.ScaleDown) > 0 {
		s.w.cover.Add("compaction moves a znode")
	}
	if s.peer.Tree().Prefetches() > 0 {
		s.w.cover.Add("znodes prefetched")
	}
	s.watches.removeSome()
	s.watches.compact()
	s.pool.expire()
}

// limitHistory takes the memory of the history of changes away during a shortage.
func (s *server) limitHistory() {
	h := s.peer.Changes()
	if h == nil {
		return
	}
	if s.pool.historyLimited {
		s.historyBase = s.peer.Tree().Applied()
	}
	s.pool.historyLimited = s.pool.short()
	if !s.pool.historyLimited {
		h.SetLimit(math.MaxInt64)
		return
	}
	s.historyBase = math.MaxInt64
	for h.SetLimit(0); h.Oversized(); h.Trim() {
		s.w.cover.Add("watch history trimmed")
	}
}

// viewTable is a replica.ViewTable that releases views only at the end of a turn.
type viewTable struct {
	tree.Views
	cover   Coverage
	newest  *tree.View
	users   int // of newest
	held    int // views that were taken and not yet dropped
	dropped []*tree.View
}

// Take implements replica.ViewTable.
func (v *viewTable) Take(t *tree.Tree) *tree.View {
	view := v.Views.Take(t)
	switch {
	case view == v.newest:
		v.cover.Add("view: shared")
	case v.users > 0 && view.Zxid() == v.newest.Zxid():
		v.cover.Add("view: replaced after a compaction")
	case v.users > 0:
		v.cover.Add("view: outlives a transaction")
	}
	if view != v.newest {
		v.newest, v.users = view, 0
	}
	v.users++
	v.held++
	return view
}

// Drop implements replica.ViewTable.
func (v *viewTable) Drop(view *tree.View) {
	v.held--
	v.dropped = append(v.dropped, view)
}

func (v *viewTable) sweep() {
	for _, view := range v.dropped {
		if view == v.newest {
			v.users--
		}
		v.Views.Drop(view)
	}
	v.dropped = v.dropped[:0]
}

// snapshotView is the view from which a snapshot is written.
type snapshotView struct {
	*tree.View
	table *viewTable // of the process that took it
}

func (s *server) takeSnapshotView() *snapshotView {
	return &snapshotView{s.views.Take(s.peer.Tree()), s.views}
}

func (v *snapshotView) drop() { v.table.Drop(v.View) }

// watchTable is a replica.WatchTable that removes the watches of a closed connection later, in
// steps. They fire and are compacted meanwhile.
type watchTable struct {
	*session.Watches
	cover   Coverage
	leaving []leavingConn
}

type leavingConn struct {
	id     session.ConnID
	cursor uint32
}

func newWatchTable(s *server) *watchTable {
	t := &watchTable{Watches: session.NewWatches(s.bootID), cover: s.w.cover}
	t.ScaleDown = s.w.plan.ScaleDown
	return t
}

// RemoveConn implements replica.WatchTable.
func (t *watchTable) RemoveConn(id session.ConnID) {
	t.leaving = append(t.leaving, leavingConn{id: id})
}

// removeSome takes one step for each closed connection.
func (t *watchTable) removeSome() {
	unfinished := t.leaving[:0]
	for _, c := range t.leaving {
		if next, more := t.RemoveSome(c.id, c.cursor); more {
			t.cover.Add("watches removed in steps")
			unfinished = append(unfinished, leavingConn{c.id, next})
		}
	}
	t.leaving = unfinished
}

func (t *watchTable) compact() {
	if !t.Fragmented() {
		return
	}
	before := t.lastSlot()
	t.Compact()
	if t.lastSlot() < before {
		t.cover.Add("compaction moves a watched path")
	}
}

// lastSlot returns the highest slot of a path with a data watch, or 0.
func (t *watchTable) lastSlot() uint32 {
	for slot := t.PathSlots() - 1; slot > 0; slot-- {
		if len(t.AppendWatchers(nil, slot)) > 0 {
			return slot
		}
	}
	return 0
}
