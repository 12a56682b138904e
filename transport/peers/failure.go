package peers

import "quoll/transport/fourletter"

// LastingFailureMs is how long a channel must have failed before it is reported to the operator.
// Reconnecting after a restart takes less, even if a dial that was in flight has to fail first.
const LastingFailureMs = 5000

// LastingFailures returns the peers to which a channel has failed for that long. Only those that
// serve clients count, since the failure of any other is reported already.
func LastingFailures(all []fourletter.Peer, serves func(id uint64) bool) (ids []uint64) {
	for i := range all {
		if p := &all[i]; serves(p.ID) && max(p.Election.FailedMs, p.Quorum.FailedMs) >= LastingFailureMs {
			ids = append(ids, p.ID)
		}
	}
	return ids
}
