package zabtest

import (
	"slices"

	"quoll/zab"
)

// epoch is what the Checker knows about an epoch.
type epoch struct {
	number zab.Epoch

	led    bool // some server has led it past discovery
	leader leadership

	// The initial history I[e]: that of the leader when a quorum had promised.
	closed  bool
	initial *txn

	adopters    zab.Set // voters whose durable current epoch it is or was
	established bool    // adopters had a quorum
	proposed    bool    // a txn was proposed in it
}

// leadership is one role of one process.
type leadership struct {
	server      *server
	life        int
	incarnation uint64
}

// epoch returns the record of an epoch and creates it if necessary.
func (c *Checker) epoch(number zab.Epoch) *epoch {
	if e := c.byNumber[number]; e != nil {
		return e
	}
	e := &epoch{number: number, initial: genesis}
	c.byNumber[number] = e
	i, _ := slices.BinarySearchFunc(c.epochs, number, func(e *epoch, n zab.Epoch) int { return int(e.number) - int(n) })
	c.epochs = slices.Insert(c.epochs, i, e)
	return e
}

// recordLeader records that s leads an epoch and is past discovery (I-LEAD1, I-LEAD2). Its history
// is then the epoch's initial history, because it cannot have proposed anything in the same turn.
func (c *Checker) recordLeader(s *server, number zab.Epoch, incarnation uint64) *epoch {
	c.countCheck("I-LEAD1", "I-LEAD2")
	e, l := c.epoch(number), leadership{s, s.Life, incarnation}
	switch other := e.leader.server; {
	case !e.led:
		e.led, e.leader = true, l
	case e.leader == l:
		return e
	case other != s && other.Peer != nil && other.Life == e.leader.life && other.Peer.Role() == zab.Leading &&
		other.Peer.Incarnation() == e.leader.incarnation:
		c.failf(s, "I-LEAD1", "leads epoch %d, and so does %s", number, Name(other.ID))
	default:
		c.failf(s, "I-LEAD2", "leads epoch %d, which %s has led before", number, Name(other.ID))
	}
	if !e.closed {
		initial := c.txns[s.Peer.LastLogged()]
		if initial == nil {
			initial = s.Disk.all.history.last
		}
		e.closed, e.initial = true, initial
		c.checkInitial(s, e)
	}
	return e
}

// checkInitial checks that the initial history of an epoch has all that earlier epochs committed (I-LC). This must
// hold even if the epoch is never established, because a quorum has promised it.
func (c *Checker) checkInitial(s *server, e *epoch) {
	c.countCheck("I-LC")
	if n := c.committedBefore(e.number); !e.initial.has(c.end.at(n)) {
		c.failf(s, "I-LC", "leads epoch %d without %s, which is committed", e.number, Z(c.end.at(n).Zxid))
	}
}

// checkLeading checks a server that leads, and stores which epoch it leads.
func (c *Checker) checkLeading(s *server, now view) {
	s.leads = nil
	if now.role != zab.Leading || now.phase < zab.Synchronization {
		return
	}
	e := c.recordLeader(s, now.epoch, now.incarnation)
	s.leads = e
	if now.phase == zab.Broadcast && !e.established {
		c.failf(s, "I-COMMITQ", "considers epoch %d established, but only %s have adopted it", e.number, names(e.adopters))
	}
	if s.canonChecked == len(c.canon) {
		return
	}
	s.canonChecked = len(c.canon)
	if t := c.end.at(c.committedBefore(e.number + 1)); t.Zxid.Epoch() != e.number && !e.initial.has(t) {
		c.failf(s, "I-LC", "leads epoch %d without %s, which is committed", e.number, Z(t.Zxid))
	}
}

// countCopy counts a durable copy of t that a server got in the broadcast phase of the epoch of t.
func (c *Checker) countCopy(s *server, t *txn) {
	t.holders.Add(s.ID)
	if !t.committed && c.quorum(t, t.holders) {
		c.extend(t, t.Zxid.Epoch())
	}
}

// countAdopter counts a voter whose durable current epoch is e. The initial history must have become durable before
// that (I-CEHIST, ZOOKEEPER-4643).
func (c *Checker) countAdopter(s *server, e *epoch) {
	e.adopters.Add(s.ID)
	if e.established || !c.quorum(e.initial, e.adopters) {
		return
	}
	e.established = true
	c.checkInitial(nil, e)
	c.extend(e.initial, e.number)
}

// extend adds everything up to t to Canon, because epoch e has committed it (T1: Canon only grows at its end).
func (c *Checker) extend(t *txn, e zab.Epoch) {
	if t.committed || c.err != nil {
		return
	}
	c.countCheck("T1")
	if trunk := t.lastCommitted(); trunk != c.end {
		c.failf(nil, "T1", "%s is committed but does not follow the committed %s: they diverge after %s",
			Z(t.Zxid), Z(c.end.Zxid), Z(trunk.Zxid))
		return
	}
	for _, later := range slices.Backward(c.epochs) {
		if later.number <= e {
			break
		}
		if later.closed && !later.initial.has(t) {
			c.failf(later.leader.server, "I-LC", "started epoch %d without %s, which epoch %d committed",
				later.number, Z(t.Zxid), e)
		}
	}
	if n := len(c.commitEpochs); n > 0 && c.commitEpochs[n-1] > e { // committed as part of the initial history of a later epoch
		e = c.commitEpochs[n-1]
	}
	old := len(c.canon)
	c.canon = slices.Grow(c.canon, t.depth-old)[:t.depth]
	for x := t; x != c.end; x = x.parent {
		c.canon[x.depth-1], x.committed = x.Zxid, true
		c.commitEpochs = append(c.commitEpochs, e)
		if x.Zxid.Epoch() != e {
			c.seen[committedLater]++
		}
	}
	c.end = t
	c.recount = true
	for _, s := range c.servers {
		f := &s.Disk.durable
		if s.held == old {
			s.held = f.history.last.lastCommitted().depth
		}
		if f.current > e {
			s.mustHold = len(c.canon)
			c.checkMustHold(s)
		}
	}
}
