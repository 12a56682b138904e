package sim

import (
	"quoll/election"
	"quoll/replica"
	"quoll/zab"
)

// heardNotifications derives from the inputs of a process what it knows of the others' votes. The
// election and the failure detector are under test, so they are not asked.
type heardNotifications struct {
	connected zab.Set
	last      map[zab.ServerID]election.Notification // on the current connection
	noticedIn uint64                                 // the last incarnation for which noticedLeader held
}

func (h *heardNotifications) hear(in *replica.Input) {
	switch in.Kind {
	case replica.MeshIsUp:
		h.connected.Add(in.Server)
		delete(h.last, in.Server)
	case replica.MeshIsDown:
		h.connected.Remove(in.Server)
		delete(h.last, in.Server)
	case replica.VoteCame:
		if h.connected.Has(in.Server) {
			h.last[in.Server] = in.Vote
		}
	default: // not an input of the election
	}
}

func (h *heardNotifications) tick(z *zab.Peer) {
	if z.Serving() && h.last[z.Leader()].State == election.Leading {
		h.noticedIn = z.Incarnation()
	}
}

// noticedLeader reports whether the process has served for a tick in its current role while it had
// its leader's notification. Only that makes it expect heartbeats.
func (h *heardNotifications) noticedLeader(z *zab.Peer) bool { return h.noticedIn == z.Incarnation() }
