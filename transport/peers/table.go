// Package peers records what a server observes about its connections to the other members: their
// state, round trip and last error, and how far its learners lag. The figures are for operators,
// except that a preferred leader needs the probes. The package reads no clock and does no I/O.
package peers

import (
	"maps"
	"slices"
	"sync"
	"time"

	"quoll/zab"
)

// Status describes the connections to one member on one port.
type Status struct {
	Up        bool
	Since     time.Time     // when Up last changed, or the member became known
	RoundTrip time.Duration // the recent minimum; 0 if it has not been measured
	TimedAt   time.Time     // when it was last measured

	Err     error // the last one; its text may come from the peer
	ErrAt   time.Time
	Failing bool // the last dial failed, with Err
	Reached bool // a dial has succeeded

	FallbackRetired bool // the membership's address has worked, so the configured one is not dialed

	Rivals Rivals // election port

	ProbedAt     time.Time // peer port: when the last probe began
	BlockedSince time.Time // peer port: when the present run of failed probes began; zero if there is none
	ProbedUsAt   time.Time // peer port: when the member's last probe of this server arrived

	Lag       time.Duration // peer port of a leader, while Up: see Meter
	CurrentAt time.Time     // the learner has everything that was sent before then

	OverflowBytes int64 // of the transactions that its queues have left in the log so far
}

// Table holds the Status of each member. It ignores other servers, so that it stays bounded. The
// zero value is empty, and all methods are safe for concurrent use.
type Table struct {
	mu      sync.Mutex
	members map[zab.ServerID]*entry `rest:"kept"`
}

type entry struct {
	Status
	roundTrip minimum
}

// SetMembers adds the new members and forgets the removed ones.
func (t *Table) SetMembers(ids []zab.ServerID, now time.Time) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.members == nil {
		t.members = map[zab.ServerID]*entry{}
	}
	maps.DeleteFunc(t.members, func(id zab.ServerID, _ *entry) bool { return !slices.Contains(ids, id) })
	for _, id := range ids {
		if t.members[id] == nil {
			t.members[id] = &entry{Since: now}
		}
	}
}

func (t *Table) update(id zab.ServerID, change func(*entry)) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if e := t.members[id]; e != nil {
		change(e)
	}
}

// Status returns what is known about a member, or the zero Status.
func (t *Table) Status(id zab.ServerID) (s Status) {
	t.update(id, func(e *entry) {
		s = e.Status
		s.RoundTrip = e.roundTrip.value()
	})
	return s
}

// SetUp records whether the member is connected.
func (t *Table) SetUp(id zab.ServerID, up bool, now time.Time) {
	t.update(id, func(e *entry) {
		if e.Up != up {
			e.Up, e.Since = up, now
		}
	})
}

// Dialed records a successful dial. The first one clears the errors of the dials before it, which
// show only that the member started later.
func (t *Table) Dialed(id zab.ServerID) {
	t.update(id, func(e *entry) {
		if e.Failing && !e.Reached {
			e.Err, e.ErrAt = nil, time.Time{}
		}
		e.Reached = true
		e.Failing = false
	})
}

// DialFailed records a failed dial or handshake.
func (t *Table) DialFailed(id zab.ServerID, err error, now time.Time) {
	t.update(id, func(e *entry) {
		e.Err = err
		e.ErrAt = now
		e.Failing = true
	})
}

// Broke records the error that has ended a connection, unless dials fail too, which says more.
func (t *Table) Broke(id zab.ServerID, err error, now time.Time) {
	t.update(id, func(e *entry) {
		if !e.Failing {
			e.Err, e.ErrAt = err, now
		}
	})
}

// Displaced records that a connection from the host by has replaced an open one from old. It returns
// the two hosts if they keep taking turns.
func (t *Table) Displaced(id zab.ServerID, old, by string, now time.Time) (hosts *[2]string) {
	t.update(id, func(e *entry) {
		e.Rivals.record(old, by, now)
		hosts = e.Rivals.Hosts(now)
	})
	return hosts
}

// Overflowed records that transactions for a learner were left in the log.
func (t *Table) Overflowed(id zab.ServerID, bytes int) {
	t.update(id, func(e *entry) { e.OverflowBytes += int64(bytes) })
}

// Probed records the outcome of a probe that began at the given time.
func (t *Table) Probed(id zab.ServerID, ok bool, began time.Time) {
	t.update(id, func(e *entry) {
		e.ProbedAt = began
		if ok {
			e.BlockedSince = time.Time{}
		} else if e.BlockedSince.IsZero() {
			e.BlockedSince = began
		}
	})
}

// ProbedBy records the arrival of a member's probe.
func (t *Table) ProbedBy(id zab.ServerID, now time.Time) {
	t.update(id, func(e *entry) { e.ProbedUsAt = now })
}

// RecordRoundTrip records a round trip that began at sent and has just ended.
func (t *Table) RecordRoundTrip(id zab.ServerID, sent, now time.Time) {
	t.update(id, func(e *entry) {
		e.roundTrip.add(now.Sub(sent), now)
		e.TimedAt = now
	})
}

// Confirmed records that a learner has everything that was sent before at.
func (t *Table) Confirmed(id zab.ServerID, at time.Time) {
	t.update(id, func(e *entry) { e.CurrentAt = at })
}

// window is the period over which a minimum is taken.
const window = 4 * time.Second

// minimum is the smallest sample of the last one or two windows. A busy machine and a lost packet
// only ever add to a round trip, so the minimum is the closest to the distance.
type minimum struct {
	current, previous time.Duration
	began             time.Time // of the current window
}

func (m *minimum) add(d time.Duration, now time.Time) {
	d = max(d, time.Microsecond) // 0 means unknown
	switch age := now.Sub(m.began); {
	case age >= 2*window:
		*m = minimum{current: d, previous: d, began: now}
	case age >= window:
		*m = minimum{current: d, previous: m.current, began: now}
	default:
		m.current = min(m.current, d)
	}
}

func (m *minimum) value() time.Duration { return min(m.current, m.previous) }
