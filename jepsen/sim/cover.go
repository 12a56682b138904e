package sim

import (
	"maps"
	"slices"
	"strings"

	"quoll/jepsen/history"
	"quoll/log"
	"quoll/replica"
	"quoll/transport/wire"
	"quoll/zab"
)

// Coverage counts events by name. A batch that never reaches one of the required events tests less
// than it appears to, and fails.
type Coverage map[string]int

// Add counts one occurrence of an event.
func (c Coverage) Add(name string) { c[name]++ }

// Merge adds the counts of another run.
func (c Coverage) Merge(o Coverage) {
	for name, n := range o {
		c[name] += n
	}
}

// Missing returns the required events that never occurred.
func (c Coverage) Missing(required []string) []string {
	return slices.DeleteFunc(slices.Clone(required), func(name string) bool { return c[name] > 0 })
}

// Names returns the sorted names of the events that occurred.
func (c Coverage) Names() []string { return slices.Sorted(maps.Keys(c)) }

// coverSend counts ways of synchronization, with the distance in epochs.
func (n *network) coverSend(env zab.Envelope) {
	var mode string
	switch env.Msg.Kind {
	case zab.Diff:
		mode = "sync: DIFF"
	case zab.Trunc:
		mode = "sync: TRUNC"
	case zab.Snap:
		mode = "sync: SNAP"
	case zab.Commit:
		if env.History.To != 0 {
			n.w.cover.Add("catch-up from the log")
		}
		return
	case zab.AckEpoch:
		if env.Msg.NoCount {
			n.w.cover.Add("promise that does not count")
		}
		return
	default:
		return
	}
	if env.History.To != 0 {
		mode += ", then from the log"
	}
	n.w.cover.Add(mode)
}

// coverRecovery counts what a recovery found.
func (s *server) coverRecovery(r *log.Recovery) {
	c := s.w.cover
	switch st := &r.State; {
	case st.Silent:
		c.Add("recovery: silent")
	case st.History.Last() == 0:
		c.Add("recovery: empty")
	case st.Snapshot != 0 && len(st.Tail) == 0:
		c.Add("recovery: snapshot alone")
	case st.Snapshot != 0:
		c.Add("recovery: snapshot and log")
	default:
		c.Add("recovery: log alone")
	}
	if st := &r.State; st.History.Last().Epoch() > st.CurrentEpoch {
		c.Add("recovery: txns of a later epoch than the current one")
	}
	if r.State.CurrentEpoch < r.State.AcceptedEpoch {
		c.Add("recovery: promised and not adopted")
	}
	if r.Torn != nil {
		c.Add("recovery: torn tail")
	}
	if r.Abandoned != 0 {
		c.Add("recovery: unfinished installation")
	}
	if r.Missing != 0 {
		c.Add("recovery: newest snapshot missing")
	}
	if len(r.Quarantined) > 0 {
		c.Add("recovery: damaged snapshot put aside")
	}
}

// coverTurn counts what a turn decided.
func (s *server) coverTurn(a *replica.Actions) {
	c, z := s.w.cover, s.peer.Zab()
	for i := range a.Violations {
		if v := &a.Violations[i]; v.Kind == zab.AckEpoch && strings.Contains(v.Text, "is more recent") {
			c.Add("follower is ahead")
		}
	}
	if len(a.Deliver) > 0 && z.Phase() == zab.Synchronization {
		c.Add("applied during a catch-up")
	}
	if len(a.Deliver) > 0 {
		s.coverFollowerCommit()
	}
	if z.Incarnation() == s.coveredIncarnation {
		return
	}
	s.coveredIncarnation = z.Incarnation()
	if z.Role() != zab.Following && z.Role() != zab.Observing {
		return
	}
	// It has found its leader by the notifications of a running ensemble, not in an election of its own.
	if l := s.w.server(z.Leader()); l.up && l.peer.Zab().Phase() == zab.Broadcast {
		c.Add("late joiner")
	}
}

// coverCommits counts what only the committed sequence shows.
func (w *World) coverCommits(commits []history.Commit) {
	opened := map[zab.SessionID]zab.Epoch{}
	for i := range commits {
		c := &commits[i]
		if c.Op.Kind == wire.OpCreateSession && c.Code == wire.OK {
			opened[c.Session] = c.Zxid.Epoch()
		}
		if c.Op.Kind == wire.OpCloseSession && c.Xid == 0 && opened[c.Session] < c.Zxid.Epoch() {
			w.cover.Add("expired under a later leader")
		}
		if c.Code == wire.QuotaExceeded {
			w.cover.Add("quota exceeded")
		}
		if w.plan.LocalSessions && c.Op.Kind == wire.OpCreateSession {
			w.cover.Add(localOutcome(c))
		}
	}
}

// localOutcome says what a createSession does in a run with local sessions.
func localOutcome(c *history.Commit) string {
	switch {
	case c.Code != wire.OK && c.Xid != 0:
		return "local session is barred too late"
	case c.Code != wire.OK:
		return "local session is barred before it writes"
	case c.Xid != 0:
		return "local session is barred"
	default:
		return "local session writes"
	}
}
