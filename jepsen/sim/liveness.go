package sim

import (
	"fmt"
	"slices"
	"strings"

	"quoll/jepsen/history"
	"quoll/transport/wire"
	"quoll/zab"
)

// The second half of a run: a core of servers that is a quorum is healed for good, the rest is cut
// off, and the core must make progress alone. The checks of this have names that begin with L.

// Bounds of what a healed core may take, in µs of virtual time. They are far above what it needs
// (an election is a few ticks, an init window a second).
const (
	electUs  = 30_000_000
	settleUs = 20_000_000
	workUs   = 600_000
	pollUs   = 20_000
)

// joinUs returns the bound of L-JOIN. The usual limits do not fit into electUs, and three waits can
// follow each other: for a leader that is gone, for a candidate that cannot lead, and for the next
// epoch, if a server has promised a later one (D3).
func (p *Plan) joinUs() int64 {
	if !p.hasUsualLimits() {
		return electUs
	}
	return electUs + int64(p.SyncTicks+2*p.InitTicks)*p.TickUs
}

// heal ends the faults and chooses the core.
func (w *World) heal() {
	if w.violation != nil {
		return
	}
	w.faultsOver = true
	w.chooseCore(w.chance(500), w.rnd.Perm(len(w.servers)))
	for _, s := range w.servers {
		if w.core.Has(s.id) {
			s.recoverMachine()
		} else {
			s.faults.keepDown += 1000
			if w.chance(500) {
				s.crash(true)
			}
		}
	}
	w.net.heal(func(a zab.ServerID) bool { return w.core.Has(a) })
	for _, c := range w.clients {
		c.partners = c.partners[:0]
		for _, s := range w.servers {
			if w.core.Has(s.id) {
				c.partners = append(c.partners, s.id)
			}
		}
		if c.silent {
			c.endSilence()
		}
		if c.conn != nil && !w.core.Has(c.conn.s.id) {
			c.disconnect()
		}
	}
	w.until(max(w.now, w.pausedUntil)) // events that a pause has delayed happen only then
	w.until(w.now + 100_000)
	w.extendCore()
	w.after(w.detectionUs(), w.extendCore) // until then a leader may count on servers that are cut off
	w.emit(0, "act", 0, 0, func() Step { return Step{Text: "healed", Type: "healed"} })
}

// extendCore heals every configured server if the core is no longer a quorum. The core was one when
// it was chosen, but two events that were in flight then can change that, and neither can be
// undone:
//
//   - The leader began a membership change, counting on servers that it still saw as connected.
//   - A core server entered the ensemble's first epoch. The other new servers then count only after
//     their first sync.
func (w *World) extendCore() {
	if w.violation != nil || w.coreIsQuorum() {
		return
	}
	for _, s := range w.servers {
		if s.config.list != nil {
			w.core.Add(s.id)
			s.recoverMachine()
		}
	}
	w.net.heal(func(a zab.ServerID) bool { return w.core.Has(a) })
}

// coreIsQuorum reports whether the servers of the core that have their data are a quorum.
func (w *World) coreIsQuorum() bool {
	var counted zab.Set
	for _, s := range w.servers {
		if w.core.Has(s.id) && !s.lostDisk() && !s.needsFirstSync() {
			counted.Add(s.id)
		}
	}
	return w.hasQuorum(counted)
}

// chooseCore takes all servers, or only as many as a quorum needs, by the order of their indexes. A
// server that has lost its data does not count for the quorum.
func (w *World) chooseCore(all bool, order []int) {
	var counted zab.Set
	w.core = zab.Set{}
	for _, k := range order {
		s := w.servers[k]
		if !all && w.hasQuorum(counted) {
			break
		}
		if s.config.list == nil { // a spare that never got a list
			continue
		}
		w.core.Add(s.id)
		if !s.lostDisk() && !s.needsFirstSync() {
			counted.Add(s.id)
		}
	}
}

// needsFirstSync reports whether a server was never part of an epoch although there was one: it has to be synced before it
// counts, unless nobody is missing.
func (s *server) needsFirstSync() bool {
	return s.w.plan.Unvouched && !s.hasJoinedEpoch() &&
		(s.w.plan.Guard || slices.ContainsFunc(s.w.servers, (*server).hasJoinedEpoch))
}

// hasJoinedEpoch reports whether a server was ever part of an epoch, as far as its disk knows.
func (s *server) hasJoinedEpoch() bool {
	current, _ := s.w.checker.Durable(s.subject)
	return current != 0
}

// recoverMachine ends all faults of the machine and starts a process if none runs.
func (s *server) recoverMachine() {
	s.faults = machineFaults{wallMs: s.faults.wallMs, restarting: s.faults.restarting, corrupted: s.faults.corrupted}
	if s.draining { // a stop cannot be called off
		s.crash(false)
	}
	if s.up {
		s.disk.startSync()
		return
	}
	s.restart()
}

// heal opens all connections inside the core, and blocks those between the core and the rest.
func (n *network) heal(core func(zab.ServerID) bool) {
	for i := range n.directions {
		for j := range n.directions[i] {
			p := &n.directions[i][j]
			from, to := zab.ServerID(i+1), zab.ServerID(j+1)
			p.slow = 0
			p.slowTo = 0
			p.dropsVotes = 0
			p.refused = false
			for lane := range p.lanes {
				if core(from) != core(to) {
					p.lanes[lane].blocked = 1000
				} else if p.lanes[lane].blocked > 0 {
					p.lanes[lane].blocked = 1
					n.unblock(lane, from, to)
				}
			}
		}
	}
	n.w.plan.VoteLoss = 0
	n.w.plan.VoteTwice = 0
	n.w.plan.HalfOpen = 0
	n.w.plan.Hiccups = 0
}

// await runs the world until ok returns true, and fails with check when that takes too long.
func (w *World) await(us int64, check, what string, ok func() bool) bool {
	w.checkCounts[check]++
	for end := w.now + us; w.violation == nil; {
		if ok() {
			return true
		}
		if w.now >= end {
			w.fail(check, 0, "%s: still not true after %d s of virtual time\n%s",
				what, us/1_000_000, w.state())
			return false
		}
		w.until(min(end, w.now+pollUs))
	}
	return false
}

// state describes all servers, for the message of a failure.
func (w *World) state() string {
	var b strings.Builder
	for _, s := range w.servers {
		fmt.Fprintf(&b, "  server %d core=%v up=%v", s.id, w.core.Has(s.id), s.up)
		if s.up {
			z := s.peer.Zab()
			fmt.Fprintf(&b, " %v/%v epoch=%d leader=%d accepted=%d current=%d logged=%v committed=%v delivered=%v silent=%v looking=%v round=%d serving=%v open=%d",
				z.Role(), z.Phase(), z.Epoch(), z.Leader(), z.AcceptedEpoch(), z.CurrentEpoch(), z.LastLogged(), z.Committed(), z.Delivered(),
				z.Silent(), s.peer.Looking(), s.round, s.peer.Serving(), s.peer.Open())
			fmt.Fprintf(&b, " founding=%v blank=%v outdated=%v members=%v since %v",
				z.NeedsBootstrap(), z.Recovering(), z.Outdated(), z.Ensemble().Voters(), z.Membership().Since)
			if old, next := z.Ensemble().Change(); next != nil {
				fmt.Fprintf(&b, ", %v become %v", old.Voters(), next.Voters())
			}
		}
		b.WriteByte('\n')
	}
	for _, c := range w.clients {
		fmt.Fprintf(&b, "  client %d session=%x connected=%v joined=%v open=%d stopped=%v\n", c.id, c.session, c.conn != nil, c.joined, len(c.open), c.stopped)
	}
	return b.String()
}

// converge checks what must happen once the core is healed, and what must hold for sessions when no
// request is open any more.
func (w *World) converge(ofSessions ...func() bool) {
	if !w.await(w.joinUs, "L-JOIN", "all core servers serve under one leader", w.oneLeader) {
		return
	}
	// Earlier faults may show only now: a link that broke unnoticed, a leader that no server
	// follows any more. After that there is no reason left for another election.
	w.until(w.now + w.detectionUs())
	if !w.await(w.joinUs, "L-JOIN", "all core servers serve under one leader", w.oneLeader) {
		return
	}
	epoch := w.leader().peer.Zab().Epoch()
	w.until(w.now + workUs) // clients work meanwhile
	for _, c := range w.clients {
		c.stopped = true
	}
	if !w.await(electUs, "L-OPS", "all client requests are answered", w.clientsIdle) {
		return
	}
	for _, hold := range ofSessions {
		if !hold() {
			return
		}
	}
	if !w.await(settleUs, "L-CONV", "all core servers have applied every commit", w.treesEqual) {
		return
	}
	if w.violation != nil {
		return
	}
	w.checkCounts["L-LEADER"]++
	if _, wrongly := w.endedSince(epoch); wrongly != 0 {
		w.fail("L-LEADER", 0, "the leader of epoch %d stepped down in a healed core\n%s",
			wrongly, w.state())
	}
}

// detectionUs is the time that both ends need to detect a one-way failure of their link.
func (w *World) detectionUs() int64 {
	return 2 * int64(w.plan.SyncTicks+w.plan.PingTicks) * w.plan.TickUs * 5 / 4
}

// endedSince looks at the epochs since one in which a leader served. It returns how many ended because they had to: the counter was used up
// (R22), or the leader votes no more, has a slow disk or is outranked. wrongly is one that ended
// without a reason, 0 if there is none.
func (w *World) endedSince(first zab.Epoch) (rightly int, wrongly zab.Epoch) {
	last := first
	if l := w.leader(); l != nil {
		last = l.peer.Zab().Epoch()
	}
	for e := first; e < last; e++ {
		served := e == first || w.checker.Data(zab.MakeZxid(e, 1)) != nil
		usedUp := w.plan.MaxCounter != 0 && w.checker.Data(zab.MakeZxid(e, w.plan.MaxCounter)) != nil
		switch {
		case usedUp || w.terms[e].slowDisk || w.terms[e].byRank || (served && !w.members().IsVoter(w.terms[e].leader.id)):
			rightly++
		case served:
			wrongly = e
		}
	}
	return rightly, wrongly
}

// oneLeader reports whether all of the core serve in the same epoch.
func (w *World) oneLeader() bool {
	l := w.leader()
	if l == nil || !w.core.Has(l.id) {
		return false
	}
	for _, s := range w.servers {
		if w.core.Has(s.id) && (!s.up || !s.peer.Serving() || s.peer.Zab().Epoch() != l.peer.Zab().Epoch()) {
			return false
		}
	}
	return true
}

// clientsIdle reports whether no client waits for anything.
func (w *World) clientsIdle() bool {
	for _, c := range w.clients {
		if len(c.open) > 0 || (c.session != 0 && !c.joined) || (c.session == 0 && c.conn != nil) {
			return false
		}
	}
	return true
}

// checkSessionsWrite checks that every live session can write through its current server. It may be
// disconnected once by each new leader, and once if a handshake that its client abandoned may have
// moved it (R27). A client that reads late may also time out because of that.
func (w *World) checkSessionsWrite() bool {
	for _, c := range w.clients {
		c.last = true
		if !w.await(electUs, "L-LEADER", "a server leads", func() bool { return w.leader() != nil }) { // an operator may just have removed the leader
			return false
		}
		if !w.await(electUs, "L-OPS", "a client's server has a lease from the leader", c.hasCurrentLease) {
			return false
		}
		epoch, lateReads := w.leader().peer.Zab().Epoch(), c.lateReads
		for try := 1; w.violation == nil; try++ {
			idle := func() bool { return c.session == 0 || (c.joined && len(c.open) == 0) } // it may be closing
			if !w.await(electUs, "L-OPS", "every client is connected and idle", idle) {
				return false
			}
			if c.session == 0 {
				break
			}
			n := c.submit(history.Op{Kind: wire.OpCreate, Path: "/last-" + itoa(int64(c.id)) + "-" + itoa(int64(try)), ACL: wire.OpenACL})
			conn := c.conn
			if !w.await(electUs, "L-OPS", "a final write is answered", func() bool { return w.record.Ops[n].Known() || c.conn != conn }) {
				return false
			}
			if code := w.record.Ops[n].Result.Code; w.record.Ops[n].Known() && (code == wire.OK || code == wire.NoAuth) {
				break
			}
			rightly, _ := w.endedSince(epoch)
			rightly += min(1, c.lateReads-lateReads)
			if try > rightly+1 || (try > rightly && !c.abandonedHandshake()) {
				w.fail("L-OPS", 0,
					"a write of session %x keeps failing on a server in the healed core\n%s",
					c.session, w.state())
				return false // even if L-OPS is turned off, since the retries might never end
			}
		}
	}
	return w.violation == nil
}

// hasCurrentLease reports whether the last change of the leader can no longer disconnect the client.
// Until the new leader grants its server a lease, the old lease may run out.
func (c *client) hasCurrentLease() bool {
	l := c.w.leader()
	if l == nil || c.session == 0 {
		return l != nil
	}
	return c.conn != nil && c.conn.alive() && c.conn.s.gate && c.conn.s.peer.Zab().Epoch() == l.peer.Zab().Epoch()
}

// abandonedHandshake reports whether an attempt to resume the session has had no response.
func (c *client) abandonedHandshake() bool {
	return slices.ContainsFunc(c.w.record.Conns, func(h history.Conn) bool { return h.Asked == c.session && h.Joined.IsZero() })
}

// checkSessionsExpire checks that sessions whose clients are silent expire, each when its own time-out is over, and that the others do not (L-SESS).
func (w *World) checkSessionsExpire() bool {
	if !w.await(electUs, "L-LEADER", "a server leads", func() bool { return w.leader() != nil }) {
		return false
	}
	gone := map[zab.SessionID]bool{}
	left := w.now
	epoch := w.leader().peer.Zab().Epoch()
	var silent []*client
	lasts := map[*client]int64{}
	for _, c := range w.clients {
		if c.session == 0 || c.id%2 == 1 {
			continue
		}
		lasts[c] = max(c.timeoutUs, c.initialTimeoutUs)
		gone[c.session] = true
		silent = append(silent, c)
		c.silent = true
		if c.conn != nil {
			c.disconnect()
		}
	}
	slices.SortStableFunc(silent, func(a, b *client) int { return int(lasts[a] - lasts[b]) })
	for _, c := range silent {
		w.checkCounts["L-SESS"]++
		ended := func() bool {
			l := w.leader()
			if l == nil {
				return false
			}
			_, alive := l.peer.Tree().Session(c.session)
			return !alive
		}
		for !ended() && w.violation == nil && w.now < max(left, c.readUs)+lasts[c]*11/10+w.expiryUs() {
			w.until(w.now + pollUs)
		}
		if l := w.leader(); l != nil && l.peer.Zab().Epoch() == epoch {
			w.cover.Add("session of a client that has left ends in time")
		} else if !w.await(3*lasts[c]+settleUs, "L-SESS", "abandoned sessions expire under a new leader", ended) { // each has its whole time-out again
			return false
		}
		if w.violation == nil && !ended() {
			w.fail("L-SESS", 0, "session %x of client %d has a timeout of %d ms, but is still "+
				"alive %d ms after the client left\n%s",
				c.session, c.id, lasts[c]/1000, (w.now-left)/1000, w.state())
		}
		if w.violation != nil {
			return false
		}
	}
	for _, c := range w.clients {
		if c.session == 0 || gone[c.session] || !c.joined || c.closing() {
			continue
		}
		if _, alive := w.leader().peer.Tree().Session(c.session); !alive {
			w.fail("L-SESS", 0, "session %x of client %d expired although it was being renewed",
				c.session, c.id)
			return false
		}
	}
	return true
}

// expiryUs is how long a session may outlive its timeout in a healed core: the time to report
// activity, detect the expiry and commit it.
func (w *World) expiryUs() int64 {
	p := &w.plan
	return int64(6*p.ReportTicks+10)*p.TickUs + 10*(p.FsyncUs[1]+p.LatencyUs[1]+p.BusyUs+2*w.slowestUs)
}

// treesEqual reports whether all of the core show all that is committed.
func (w *World) treesEqual() bool {
	canon := w.checker.Canon()
	for _, s := range w.servers {
		if !w.core.Has(s.id) {
			continue
		}
		if !s.up || (len(canon) > 0 && s.peer.Tree().Applied() != canon[len(canon)-1]) {
			return false
		}
	}
	return true
}
