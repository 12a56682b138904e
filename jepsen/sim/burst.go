package sim

import (
	"slices"

	"quoll/replica"
	"quoll/session"
)

// burst is a window of the events of one large transaction. It mirrors burst in
// internal/server/clients.
type burst struct {
	events   replica.EventWindow
	watchers []burstWatcher
}

type burstWatcher struct {
	id       session.ConnID
	selected uint64 // its events in the window
}

var _ replica.BurstSink = (*server)(nil)

// Burst implements replica.BurstSink.
func (s *server) Burst(e replica.BurstEvent, watchers []session.ConnID) {
	if len(watchers) == 0 {
		return
	}
	b := &s.burst
	e.Frame = s.pool.encodeEvent(e.Type, e.Path, e.Zxid)
	bit, full := b.events.Add(e)
	for _, id := range watchers {
		i := slices.IndexFunc(b.watchers, func(w burstWatcher) bool { return w.id == id })
		if i < 0 {
			i, b.watchers = len(b.watchers), append(b.watchers, burstWatcher{id: id})
		}
		b.watchers[i].selected |= bit
	}
	if full {
		s.EndBurst()
	}
}

// EndBurst implements replica.BurstSink.
func (s *server) EndBurst() {
	b := &s.burst
	for _, w := range b.watchers {
		if c := s.open[w.id]; c != nil {
			s.w.cover.Add("burst of events")
			s.peer.Events(&c.Conn, &b.events, w.selected)
			s.markDirty(c)
		} else if c := s.w.resumers.conn(w.id); c != nil {
			s.peer.Events(c, &b.events, w.selected)
		}
	}
	b.events.Reset()
	b.watchers = b.watchers[:0]
}
