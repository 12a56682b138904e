package sim

import (
	"math"

	"quoll/zab"
)

// reportProbes models the probes of the peer port of a server that has a rank. As in production,
// each server sends three in the time that a favourite must be stable, and repeats a failed one.
func (s *server) reportProbes() {
	if s.config.rank == 0 {
		return
	}
	if s.probedUs == nil {
		s.probedUs = map[zab.ServerID]int64{}
	}
	n, intervalUs := &s.w.net, int64(s.config.preferTicks)*s.w.plan.TickUs/3
	for _, from := range s.w.servers {
		ageUs := int64(math.MaxInt64)
		if at, ok := s.probedUs[from.id]; ok {
			ageUs = s.w.now - at
		}
		open := n.reachable(linkLane, from, s) && !n.direction(from.id, s.id).refused
		arrives := ageUs >= intervalUs && open && from.faults.pausedUntil <= s.w.now
		if arrives || from == s {
			s.probedUs[from.id], ageUs = s.w.now, 0
		}
		s.peer.SetProbeAge(from.id, ageUs/1000)
	}
}
