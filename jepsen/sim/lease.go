package sim

import (
	"slices"

	"quoll/replica"
	"quoll/zab"
)

// The host's part of the lease, as in internal/server/clients/lease.go, and the express renewals.

// holds reports whether the published lease lets a connection stay open.
func (s *server) holds(c *conn) bool { return s.lease.Holds(c.TimeoutMs, s.clock()) }

// withholds reports whether the output of c must wait for a renewal.
func (s *server) withholds(c *conn) bool {
	c.withheld = c.Session != 0 && c.Unread() > 0 && !s.lease.Keeps(c.TimeoutMs, s.clock())
	if c.withheld {
		s.w.cover.Add("output is withheld")
	}
	return c.withheld
}

// closeExpelled ends the connections of clients that must look for another server now.
func (s *server) closeExpelled() {
	kept := s.peer.Keeps()
	for _, c := range slices.Clone(s.conns) {
		if (c.Open() && !kept) || (c.Session != 0 && !s.holds(c)) {
			s.w.cover.Add("client is let go")
			s.hangUp(c)
		}
	}
}

// publishLease shows a renewed lease to the connections that the previous one still holds.
func (s *server) publishLease() {
	lease := s.peer.Lease()
	if lease == s.lease {
		return
	}
	s.closeExpelled()
	s.lease = lease
	s.checkExpressGrant()
	for _, c := range slices.Clone(s.conns) {
		if c.withheld && !s.withholds(c) {
			s.w.cover.Add("withheld output is released")
			c.active = true
			s.flush(c)
			s.handleFrames(c)
		}
	}
}

// recordClose notes on every connection of a session when a server first applied its close.
func (w *World) recordClose(id zab.SessionID) {
	for _, s := range w.servers {
		if c := s.owners[id]; c != nil && c.endedMs == 0 {
			c.endedMs = s.clock()
		}
	}
}

// checkExpressGrant checks that an express renewal covers no session that had ended before it was
// requested, whoever closed it (C-HOLD).
func (s *server) checkExpressGrant() {
	for _, c := range s.conns {
		if c.Open() && !c.Close && c.endedMs != 0 && c.endedMs < s.expressMs {
			s.w.fail("C-HOLD", s.id, "keeps serving session %x under a lease that it requested %d ms after "+
				"that session had visibly ended", c.Session, s.expressMs-c.endedMs)
		}
	}
}

// renew sends an express renewal over the mesh, where it may be lost, late or repeated.
func (n *network) renew(s *server, r replica.Renewal) {
	to := s.resolve(r.To)
	if n.direction(s.address, to.address).dropsVotes > 0 || n.w.chance(n.w.plan.VoteLoss) {
		return
	}
	n.w.meter.sent(s, "Renewal", messageBytes)
	n.w.addToHash(uint64(s.id)<<56|uint64(r.To)<<48|r.Round, uint64(r.RequestMs))
	n.deliverRenewal(s, to, r.Renewal)
	if n.w.chance(n.w.plan.VoteTwice) {
		n.deliverRenewal(s, to, r.Renewal)
	}
}

func (n *network) deliverRenewal(from, to *server, r zab.Renewal) {
	n.arrive(meshLane, from.address, to.address, n.w.now+n.latency(from.address, to.address), to.alive(func() {
		to.post(input{Kind: replica.RenewalCame, Server: from.id, Renewal: &r})
	}))
}
