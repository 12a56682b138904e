package peers

import (
	"slices"
	"sync"
	"time"

	"quoll/zab"
)

const (
	// markInterval is the shortest time between two timed pings. Every sync causes a ping.
	markInterval = 50 * time.Millisecond
	// maxMarks bounds the timed pings of a link. Beyond it they are thinned out.
	maxMarks = 256
)

// Meter measures a learner's lag on the leader's end of a link, without messages of its own. A ping
// follows everything that was sent before it, through a relay too, so its reply shows that all of
// that has arrived. A follower must also have acknowledged the proposals among it. The lag is how
// long that took for the last ping, or has taken so far for the oldest one, whichever is longer. It
// thus includes one round trip.
//
// The zero value is ready, and all methods are safe for concurrent use.
type Meter struct {
	mu       sync.Mutex
	marks    []mark // oldest first
	markedAt time.Time
	observes bool // the learner acknowledges no proposals
	proposed zab.Zxid
	acked    zab.Zxid
	echoed   uint64
	took     time.Duration // to confirm the last mark
}

// mark is a timed ping.
type mark struct {
	seq      uint64
	proposed zab.Zxid // the last proposal before it
	sent     time.Time
}

// Sent records a message to the learner. It calls now only for a ping.
func (m *Meter) Sent(msg *zab.Message, now func() time.Time) {
	m.mu.Lock()
	defer m.mu.Unlock()
	switch {
	case msg.Kind == zab.Proposal && len(msg.Txns) > 0 && !m.observes:
		m.proposed = msg.Txns[len(msg.Txns)-1].Zxid
	case msg.Kind == zab.NewLeader: // its ack covers the earlier proposals without naming them
		m.proposed = 0
	case msg.Kind == zab.Ping && msg.Seq != 0:
		m.addMark(msg.Seq, now())
	}
}

func (m *Meter) addMark(seq uint64, now time.Time) {
	if now.Sub(m.markedAt) < markInterval {
		return
	}
	if len(m.marks) == maxMarks {
		for i := range maxMarks / 2 {
			m.marks[i] = m.marks[2*i]
		}
		m.marks = m.marks[:maxMarks/2]
	}
	m.marks, m.markedAt = append(m.marks, mark{seq, m.proposed, now}), now
}

// Received records a message from the learner. It returns the send times of two pings: the one that
// the message echoes, and the newest one that it confirms. A ping is confirmed once the learner has
// echoed it and acknowledged every earlier proposal. Either may be the zero time.
func (m *Meter) Received(msg *zab.Message, now func() time.Time) (pinged, confirmed time.Time) {
	m.mu.Lock()
	defer m.mu.Unlock()
	switch {
	case msg.Kind == zab.FollowerInfo:
		m.observes = msg.Observer
	case msg.Kind == zab.Ack:
		m.acked = max(m.acked, msg.Zxid)
	case msg.Kind == zab.PingReply && msg.Seq > m.echoed:
		m.echoed = msg.Seq
		if i := slices.IndexFunc(m.marks, func(k mark) bool { return k.seq == msg.Seq }); i >= 0 {
			pinged = m.marks[i].sent
		}
	}
	n := 0
	for n < len(m.marks) && m.marks[n].seq <= m.echoed && m.marks[n].proposed <= m.acked {
		n++
	}
	if n > 0 {
		confirmed = m.marks[n-1].sent
		m.took = now().Sub(confirmed)
		m.marks = slices.Delete(m.marks, 0, n)
	}
	return pinged, confirmed
}

// Observes reports whether the learner has introduced itself as an observer.
func (m *Meter) Observes() bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.observes
}

// Lag returns the learner's lag.
func (m *Meter) Lag(now time.Time) time.Duration {
	m.mu.Lock()
	defer m.mu.Unlock()
	if len(m.marks) == 0 {
		return m.took
	}
	return max(m.took, now.Sub(m.marks[0].sent))
}
