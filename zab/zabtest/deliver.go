package zabtest

import (
	"bytes"

	"quoll/zab"
)

// Delivered is called when a transaction has been applied. Every tree must reflect a prefix of
// Canon (I-PREFIX). The other checks follow from that, but give more precise messages.
func (c *Checker) Delivered(s *Subject, x zab.Txn) {
	if c.err != nil {
		return
	}
	sv, t := s.checked, c.txns[x.Zxid]
	n := sv.applied
	before := c.end.at(n).Zxid
	c.countCheck("I-GPO", "I-LPO", "I-PREFIX", "I-APPLY")
	switch {
	case s.Peer == nil:
		c.failf(sv, "I-INC", "delivers %s while it is down", Z(x.Zxid))
	case t == nil:
		c.failf(sv, "I-INTEGRITY", "delivers %s, which was never proposed", Z(x.Zxid))
	case !bytes.Equal(t.Data, x.Data):
		c.failf(sv, "I-INTEGRITY", "delivers %q at %s, but the proposal was %q", x.Data, Z(x.Zxid), t.Data)
	case before.Epoch() > x.Zxid.Epoch():
		c.failf(sv, "I-GPO", "delivers %s after %s", Z(x.Zxid), Z(before))
	case c.last != nil && x.Zxid.Epoch() < c.last.number && !c.last.initial.has(t):
		c.failf(sv, "I-PI", "delivers %s, but epoch %d started to broadcast without it", Z(x.Zxid), c.last.number)
	case before.Epoch() == x.Zxid.Epoch() && x.Zxid != before+1, before.Epoch() < x.Zxid.Epoch() && x.Zxid.Counter() != 1:
		c.failf(sv, "I-LPO", "delivers %s after %s, but the leader proposed others in between or proposed %s earlier",
			Z(x.Zxid), Z(before), Z(x.Zxid))
	case n >= len(c.canon) || c.canon[n] != x.Zxid:
		c.failf(sv, "I-PREFIX", "delivers %s at position %d, but the last commit is %s", Z(x.Zxid), n, Z(c.end.Zxid))
	case !c.mayApply(sv, n+1):
		c.failf(sv, "I-APPLY", "delivers %s before it is locally durable", Z(x.Zxid))
	}
	c.setApplied(sv, n+1)
}

// mayApply reports whether the log of s lets it apply the first n transactions of Canon (R16). One
// that is not durable must belong to the durable current epoch, whose records no sync replaces.
func (c *Checker) mayApply(s *server, n int) bool {
	if n <= s.held || !c.ApplyOnCommit {
		return n <= s.held
	}
	z := c.canon[n-1]
	return z.Epoch() == s.Disk.durable.current && z <= s.Peer.LastLogged()
}

// Installed is called when a snapshot has replaced the tree. The Checker does not inspect the
// snapshot's contents.
func (c *Checker) Installed(s *Subject, z zab.Zxid) {
	if c.err != nil {
		return
	}
	sv, t := s.checked, c.txns[z]
	switch {
	case s.Peer == nil:
		c.failf(sv, "I-INC", "installs the snapshot at %s while it is down", Z(z))
	case t == nil || !t.committed:
		c.failf(sv, "I-SNAP", "installs the snapshot at %s, but the last commit is %s", Z(z), Z(c.end.Zxid))
	case t.depth < sv.applied:
		c.failf(sv, "I-PREFIX", "installs the snapshot at %s over a tree that is already at %s", Z(z), Z(c.canon[sv.applied-1]))
	case t.depth > sv.held:
		c.failf(sv, "I-APPLY", "installs the snapshot at %s before it is part of its durable history", Z(z))
	default:
		c.setApplied(sv, t.depth)
	}
}

func (c *Checker) setApplied(s *server, n int) {
	if c.err != nil {
		return
	}
	s.applied = n
	c.maxApplied = max(c.maxApplied, n)
	if n > 0 {
		c.highest = max(c.highest, c.canon[n-1])
	}
}

// asked is called when s receives a barrier request.
func (c *Checker) asked(s *Subject, id uint64) {
	sv := s.checked
	if sv.barriers == nil {
		sv.barriers = make(map[uint64]zab.Zxid)
	}
	sv.barriers[id] = c.highest
}

// Answered is called when s completes a barrier. The result must cover everything that was visible
// on any server when the barrier was requested (R28).
func (c *Checker) Answered(s *Subject, b zab.BarrierDone) {
	c.countCheck("C-SYNC")
	sv := s.checked
	if seen, ok := sv.barriers[b.ID]; !ok || b.Zxid < seen {
		c.failf(sv, "C-SYNC", "completes barrier %d at %s, but %s was visible when it was requested", b.ID, Z(b.Zxid), Z(seen))
	}
	delete(sv.barriers, b.ID)
}
