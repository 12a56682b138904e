package sim

import (
	"slices"

	"quoll/zab"
)

// commitsAtFollower reports whether the server's present process has that feature. In a mixed
// ensemble, a restart may change the setting.
func (s *server) commitsAtFollower() bool {
	p := &s.w.plan
	return p.CommitAtFollower && (!p.MixedCommit || (p.Seed+uint64(s.id)+uint64(s.process))%3 != 0)
}

// checkUnderstood checks that only processes with that feature exchange a LeaderAck (I-CONN).
func (n *network) checkUnderstood(e *end, m *zab.Message) {
	to := e.other()
	if m.Kind == zab.LeaderAck && (!e.s.commitsAtFollower() || (to.alive() && !to.s.commitsAtFollower())) {
		n.w.fail("I-CONN", e.s.id, "sends %v to server %v, but one of the two does not support it", m.Kind, to.s.id)
	}
}

// coverFollowerCommit counts a turn in which a follower has committed more than its leader.
func (s *server) coverFollowerCommit() {
	z := s.peer.Zab()
	if z.Role() != zab.Following {
		return
	}
	l := s.w.server(z.Leader())
	if !l.up || l.peer.Zab().Epoch() != z.Epoch() || !l.peer.Serving() || l.peer.Zab().Committed() >= z.Committed() {
		return
	}
	s.w.cover.Add("follower commits first")
	if slices.ContainsFunc(s.w.servers, func(o *server) bool { return o.up && !o.commitsAtFollower() }) {
		s.w.cover.Add("follower commits first in a mixed ensemble")
	}
}
