package sim

import (
	"quoll/transport/wire"
	"quoll/tree"
	"quoll/zab"
)

// checkSessionEnd examines a txn that a server has applied. The end of a session is visible to
// others once the first server has applied it. What the session's client believes at that moment
// follows from its timers and the responses that it has received.
func (w *World) checkSessionEnd(txn zab.Txn) {
	h, err := tree.DecodeHeader(txn.Data)
	if err != nil || h.Op != wire.OpCloseSession || !w.ended[txn.Zxid].IsZero() {
		return
	}
	w.ended[txn.Zxid] = w.record.Moment()
	if h.Xid != 0 {
		return // a client asked for it
	}
	w.expired[h.Session] = txn.Zxid
	for _, c := range w.clients {
		if c.session == h.Session && !c.closing() {
			w.checkHold(c, txn.Zxid)
			w.checkLifetime(c, txn.Zxid)
		}
	}
}

// checkHold checks that once others can see a session's end, its client no longer considers itself
// connected (C-HOLD). Locks built on ephemeral znodes depend on this.
func (w *World) checkHold(c *client, end zab.Zxid) {
	w.checkCounts["C-HOLD"]++
	switch {
	case !c.joined:
	case c.silent:
		w.checkFrozenHolder(c, end)
	case c.noticesNothing() && !c.conn.canClose():
		w.cover.Add("nobody can tell a client that it is cut off")
	default:
		w.fail("C-HOLD", c.conn.s.id, "session %x of client %d has visibly ended with %v, but the "+
			"client still considers itself connected: it last heard from server %d %d ms ago, and "+
			"its timeout is %d ms",
			c.session, c.id, end, c.conn.s.id, (w.now-c.receivedUs)/1000, c.timeoutUs/1000)
	}
}

// checkFrozenHolder checks that a client whose own timers stand still would get no response to a
// read once its session has visibly ended (C-HOLD).
func (w *World) checkFrozenHolder(c *client, end zab.Zxid) {
	conn, s := c.conn, c.conn.s
	if s.keepsPaceWith(end) && conn.alive() && !conn.Close && s.gate && s.lease.Keeps(conn.TimeoutMs, s.clock()) {
		w.fail("C-HOLD", s.id, "still serves the silent client %d, whose session %x has visibly ended with %v",
			c.id, c.session, end)
	}
}

// checkWelcome checks that no handshake succeeds once the session has visibly expired (C-HOLD).
func (s *server) checkWelcome(c *conn) {
	if end, expired := s.w.expired[c.Session]; expired && c.Open() && s.keepsPaceWith(end) {
		s.w.fail("C-HOLD", s.id, "resumes session %x for client %d, although it has visibly ended with %v",
			c.Session, c.client.id, end)
	}
}

// keepsPaceWith reports whether the server's clock is no slower than that of the leader that proposed
// z. Leases assume that.
func (s *server) keepsPaceWith(z zab.Zxid) bool {
	return s.w.plan.DriftUs[s.id-1] <= s.w.plan.DriftUs[s.w.terms[z.Epoch()].leader.id-1]
}

// canClose reports whether the server could end the connection now. A process that lost its power, stands
// still or gets no processor cannot; the others notice at their next tick what is due.
func (c *conn) canClose() bool {
	a, awake := &c.s.faults, c.s.w.now-2*c.s.w.plan.TickUs
	return c.alive() && max(a.pausedUntil, a.starveUntil, c.s.w.pausedUntil) <= awake && c.s.tickedUs >= awake
}

// leaderTerm records who began to lead an epoch, and when.
type leaderTerm struct {
	leader   *server
	at       int64
	slowDisk bool // it was elected after checkPace had chosen its disk to be slow
	byRank   bool // it ended with a transfer to a server of a better rank
}

// checkLifetime checks that a session lasts for its timeout after its client's last response,
// whatever happens to the connection or the server (C-EPHLIFE). A server that is cut off from its
// leader may keep responding for a third of the timeout without the leader's knowledge. A new
// leader may know only the session's initial timeout, which no later one exceeds.
func (w *World) checkLifetime(c *client, end zab.Zxid) {
	const drift = 10 // percent, of two clocks
	by, least := w.terms[end.Epoch()], c.minTimeoutUs*(100-drift)/100
	switch {
	case by.at >= c.respondedUs:
		w.cover.Add("session ends under a leader that began after the last answer")
		w.checkInheritedLifetime(c, by, end)
	case c.respondedIn < end.Epoch() || w.wereDelayed(c.respondedBy, by.leader, c.respondedUs-c.timeoutUs):
		w.cover.Add("session ends whose server may have been cut off")
		least = least * 2 / 3
	default:
		w.cover.Add("session ends while its server hears its leader")
	}
	w.checkCounts["C-EPHLIFE"]++
	if lived := w.now - c.respondedUs; lived < least {
		w.fail("C-EPHLIFE", 0, "session %x of client %d ended with %v only %d ms after the "+
			"client's last reply, but its timeout is %d ms",
			c.session, c.id, end, lived/1000, c.timeoutUs/1000)
	}
}

// checkInheritedLifetime checks that a new leader gives a session the grace period and its timeout,
// whoever reports it: its client may be at a server that still holds an earlier lease (C-EPHLIFE).
func (w *World) checkInheritedLifetime(c *client, by leaderTerm, end zab.Zxid) {
	if w.plan.LocalSessions { // the session may have become global under this leader
		return
	}
	ticks := int64(2*w.plan.ReportTicks) + c.minTimeoutUs/w.plan.TickUs
	least := ticks * (w.plan.TickUs + w.plan.DriftUs[by.leader.id-1])
	if lived := w.now - by.at; lived < least {
		w.fail("C-EPHLIFE", by.leader.id, "expired the inherited session %x of client %d with %v after %d ms, "+
			"but earlier leases protect it for %d ms", c.session, c.id, end, lived/1000, least/1000)
	}
}

// wereDelayed reports whether a fault has delayed either server, or the messages between them,
// since the given time.
func (w *World) wereDelayed(a, b *server, since int64) bool {
	if a == b {
		return a.stalledUntil > since
	}
	there, back := w.net.direction(a.address, b.address), w.net.direction(b.address, a.address)
	return max(a.stalledUntil, b.stalledUntil, there.lateUntil, back.lateUntil) > since ||
		there.lanes[linkLane].blocked+back.lanes[linkLane].blocked > 0
}
