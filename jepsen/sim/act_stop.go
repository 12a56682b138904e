package sim

import "slices"

// stopPollUs is how often a stopping server looks at its connections and its sessions.
const stopPollUs = 5_000

// plannedStop mirrors a server's shutdown (internal/server/shutdown.go). It drains the clients and
// lets the moves of sessions commit, each for at most ForUs, and then ends the process.
func plannedStop(n *nemesis, a *Act, s *server) {
	if !s.up || s.draining {
		return
	}
	s.draining = true
	s.peer.SuspendExpiry()
	drained := func() bool {
		for _, c := range slices.Clone(s.conns) {
			if !c.Joining() && c.Idle() && c.Unread() == 0 {
				n.w.cover.Add("stop: connection drained")
				s.hangUp(c)
			}
		}
		return len(s.conns) == 0
	}
	s.poll(n.w.now+a.ForUs, drained, func() {
		s.poll(n.w.now+a.ForUs, s.peer.SettleMoves, func() { s.crash(false) })
	})
}

// poll calls then once ready returns true or the deadline has passed.
func (s *server) poll(deadlineUs int64, ready func() bool, then func()) {
	if ready() || s.w.now >= deadlineUs {
		then()
		return
	}
	s.w.after(stopPollUs, s.alive(func() { s.poll(deadlineUs, ready, then) }))
}
