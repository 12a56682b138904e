package server

import "time"

const keepAliveInterval = 100 * time.Millisecond

// keepAlive decides when a leader that is too busy to ping shows that it is alive.
// Only the work itself consults it, never a timer, so a stuck loop falls silent.
type keepAlive struct {
	limit time.Duration // syncLimit; a leader that is busy for longer is better replaced
	began time.Time     // of the current Apply, or of the current ticks
	sent  time.Time
}

func (k *keepAlive) due(now time.Time) bool {
	if busy := now.Sub(k.began); busy < tick || busy > k.limit || now.Sub(k.sent) < keepAliveInterval {
		return false
	}
	k.sent = now
	return true
}

// progressed is called between the steps of Apply and of the ticks.
func (s *host) progressed() {
	s.turns.watchdog.reset()
	if s.peers.links != nil && s.replica.Leads() && s.peers.keepAlive.due(time.Now()) {
		s.peers.links.KeepAlive()
	}
}
