package zabtest

import "quoll/zab"

// Heard is called when a message reaches s, before its Peer receives it. A learner may serve only
// after UPTODATE on a link of its current role (R13), and the Checker does not take the Peer's word
// for that.
func (c *Checker) Heard(s *Subject, link zab.LinkID, m *zab.Message) {
	if m.Kind != zab.UpToDate || s.Peer == nil {
		return
	}
	sv := s.checked
	for _, l := range sv.links {
		if l.id == link && l.incarnation == s.Peer.Incarnation() {
			sv.upToDateIn = l.incarnation
		}
	}
}

// Responds is called when s responds to a client (T7), with the result of transaction z or, if z is
// 0, of a read. If s learned during broadcast that a transaction is committed, it may respond even
// after the role has ended, because no later leader can undo the transaction (D2).
func (c *Checker) Responds(s *Subject, z zab.Zxid) {
	if c.err != nil {
		return
	}
	c.countCheck("T7")
	sv := s.checked
	if s.Peer == nil {
		c.failf(sv, "T7", "responds to a client while it is down")
		return
	}
	if t := c.txns[z]; z != 0 && (t == nil || !t.committed) {
		c.failf(sv, "T7", "responds to a client with %s, but the last commit is %s", Z(z), Z(c.end.Zxid))
	}
	was, now := sv.view, viewOf(s.Peer)
	if late := z != 0 && z <= sv.knownCommitted; !late && !c.broadcasts(sv, was, now) && !c.broadcasts(sv, now, now) {
		c.failf(sv, "T7", "responds to a client in %v/%v of epoch %d before it is allowed to serve", now.role, now.phase, now.epoch)
	}
}

// broadcasts reports whether a role was in broadcast before the present turn or reached it in this
// turn. Transactions committed in a turn get their responses even if the role ends in the same
// turn.
func (c *Checker) broadcasts(s *server, v, now view) bool {
	switch v.role {
	case zab.Leading:
		ended := now.incarnation != v.incarnation
		return (v.phase == zab.Broadcast || ended) && v.epoch != 0 && c.epoch(v.epoch).established
	case zab.Following, zab.Observing:
		return s.upToDateIn == v.incarnation
	default:
		return false
	}
}

// batchBytes is the limit for the data of a message with several items. A single item may be larger.
const batchBytes = 1 << 20

// checkMessageSize checks that a message fits into a frame (I-BUDGET): a full batch and one item more at most.
func (c *Checker) checkMessageSize(s *server, m *zab.Message) {
	if c.TxnBytes == 0 {
		return
	}
	c.countCheck("I-BUDGET")
	bytes := 0
	for i := range m.Txns {
		bytes += len(m.Txns[i].Data)
	}
	for i := range m.Requests {
		bytes += len(m.Requests[i].Body)
	}
	if most := batchBytes + c.TxnBytes; bytes > most {
		c.failf(s, "I-BUDGET", "sends %s of %d bytes; the limit is %d", Describe(m), bytes, most)
	}
}

// checkTxnSize checks the size of a txn (I-BUDGET). The ephemerals of a session must not add up to a closeSession that
// is too large to send (ZOOKEEPER-4306).
func (c *Checker) checkTxnSize(s *server, x *zab.Txn) {
	if c.TxnBytes != 0 && len(x.Data) > c.TxnBytes {
		c.failf(s, "I-BUDGET", "proposes %d bytes at %s; the limit for a transaction is %d", len(x.Data), Z(x.Zxid), c.TxnBytes)
	}
}
