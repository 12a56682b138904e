package zab

import "fmt"

// learnerState is what a server knows because it follows or observes. It dies with the role (R6).
type learnerState struct {
	dialing   bool   // Connect was asked for, and no link is up yet
	link      LinkID // to the leader
	lastHeard int64  // tick of the last sign of life

	mode         SyncMode    // 0: not known yet
	end          Zxid        // with DIFF: where the initial history ends
	install      *generation // with SNAP, until NEWLEADER: the history that the snapshot starts
	gotTxn       bool        // a txn came
	gotNewLeader bool        // NEWLEADER came
	attested     uint64      // number of the last record that the ack of NEWLEADER covers
	upToDate     bool        // UPTODATE came
	commitHint   Zxid        // highest commit received before this server may serve
}

// generation is a history that starts at a received snapshot. Until NEWLEADER makes it current, this server
// votes with its old history and recovers it after a crash. The old history may hold acked txns after the
// snapshot that only this server and the leader have, and that are committed with these two copies (R10).
type generation struct {
	snapshot Zxid
	history  History
	window   window
	members  memberships
}

// sendFollowerInfo introduces this server to the leader, as soon as its accepted epoch is durable.
func (p *Peer) sendFollowerInfo(link LinkID, out *Actions) {
	p.asLearner.dialing, p.asLearner.link, p.asLearner.lastHeard = false, link, p.now
	out.afterSync(link, p.addIdentity(&Message{
		Kind: FollowerInfo, Epoch: p.acceptedEpoch, Server: p.cfg.ID, Observer: p.role == Observing,
	}))
}

// onLeaderInfo promises the epoch. The promise is durable before it is sent (R3), and so are the history and the
// current epoch that it names. If the epoch was promised before, the answer says that it does not count: the
// first promise may have gone to another server that wanted to lead this epoch.
func (p *Peer) onLeaderInfo(link LinkID, m *Message, out *Actions) {
	switch {
	case m.Epoch == 0 || m.Epoch > MaxEpoch:
		p.violation(link, m.Kind, fmt.Sprintf("epoch %d", m.Epoch), out)
		return
	case p.foreignLeader(m.Ensemble): // checked first, because epochs of different histories are unrelated
		p.leaveOtherHistory(out, fmt.Sprintf("server %d leads another ensemble (%x) than the one that this data belongs to (%x)",
			p.leader, m.Ensemble, p.members.last().Name))
		return
	case m.Ensemble == 0 && p.holdsToken():
		p.leave(LeaderRefused, out) // a leader of an earlier release, which does not know tokens
		return
	case m.Epoch < p.acceptedEpoch:
		p.violation(link, m.Kind, fmt.Sprintf("epoch %d, but %d is promised", m.Epoch, p.acceptedEpoch), out)
		return
	}
	noCount := m.Epoch == p.acceptedEpoch
	if !noCount {
		p.persistAcceptedEpoch(m.Epoch, out)
	}
	p.epoch = m.Epoch
	p.phase = Synchronization
	out.afterSync(link, &Message{
		Kind: AckEpoch, Epoch: p.currentEpoch, Zxid: p.history.Last(), NoCount: noCount, Sum: p.txnSum(p.history.Last()),
	})
}

// setSyncMode stores how the leader synchronizes this server. It returns false if that was known already.
func (p *Peer) setSyncMode(link LinkID, m *Message, mode SyncMode, out *Actions) bool {
	if p.asLearner.mode != 0 {
		p.violation(link, m.Kind, "second mode of one synchronization", out)
		return false
	}
	p.asLearner.mode = mode
	return true
}

// onDiff keeps the history as it is. The zxid of the leader changes nothing yet; only the txns that follow do
// (R11, ZOOKEEPER-2355).
func (p *Peer) onDiff(link LinkID, m *Message, out *Actions) {
	if !p.setSyncMode(link, m, ModeDiff, out) {
		return
	}
	if m.Zxid < p.history.Last() {
		p.violation(link, m.Kind, fmt.Sprintf("up to %v, behind %v here", m.Zxid, p.history.Last()), out)
		return
	}
	p.asLearner.end = m.Zxid
	p.verify(p.history.Last(), m.Sum, out)
}

// onTrunc cuts off txns that are not in the leader's history. The new end must be a txn that this server has. A
// committed txn is in every leader's history. So an order to cut off a committed txn means that the ensemble has
// lost it, which this server cannot repair.
func (p *Peer) onTrunc(link LinkID, m *Message, out *Actions) {
	if !p.setSyncMode(link, m, ModeTrunc, out) {
		return
	}
	// Within one history, the leader's last zxid before a learner's is always in the learner's
	// history too. If it is not, the two hold different data, and asking again would not help.
	unrelated := !p.history.Contains(m.Zxid)
	if m.Zxid >= p.history.Last() || unrelated && p.cfg.Memberships == nil {
		p.violation(link, m.Kind, fmt.Sprintf("to %v, which is not before %v in the history here",
			m.Zxid, p.history.Last()), out)
		return
	}
	if !p.verify(m.Zxid, m.Sum, out) {
		return
	}
	// Data of the first release have no name of an ensemble. If they have no txn in common with the leader's, they
	// belong to another ensemble.
	if unrelated || m.Zxid < p.truncateLimit() || m.Zxid == 0 && p.cfg.Memberships != nil && p.members.last().Since == 0 {
		p.leaveOtherHistory(out, fmt.Sprintf("leader %d has nothing after %v in common with this server, where %v is committed "+
			"and %v is applied: the other servers have lost committed txns, or their data is another ensemble's",
			p.leader, m.Zxid, p.truncateLimit(), p.delivered))
		return
	}
	p.history.Truncate(m.Zxid)
	p.window.truncate(m.Zxid)
	p.members.truncate(m.Zxid)
	n := p.persist(Record{Kind: RecordTruncate, Zxid: m.Zxid}, out)
	p.pending.push(mark{kind: RecordTruncate, first: n, seq: n, last: m.Zxid})
	p.branchedAt = n
}

// onSnap starts a generation with a snapshot, which the link has received, verified and made durable.
func (p *Peer) onSnap(link LinkID, m *Message, out *Actions) {
	if !p.setSyncMode(link, m, ModeSnap, out) {
		return
	}
	if m.Zxid < p.truncateLimit() {
		p.leaveOtherHistory(out, fmt.Sprintf("leader %d has a snapshot at %v, and %v is committed here", p.leader, m.Zxid, p.truncateLimit()))
		return
	}
	p.persist(Record{Kind: RecordInstall, Zxid: m.Zxid}, out)
	p.asLearner.install = &generation{
		snapshot: m.Zxid,
		history:  NewHistory(m.Zxid),
		window:   newWindow(m.Zxid, p.cfg.WindowBytes),
		members:  p.decodeMemberships(m.Membership),
	}
}

// onProposal accepts txns. Before NEWLEADER they belong to the initial history, which is acked as a whole with
// NEWLEADER. After it they belong to this epoch and are acked one by one (R13). A gap is never accepted (R32,
// ZOOKEEPER-4925).
func (p *Peer) onProposal(link LinkID, m *Message, out *Actions) {
	ls := p.asLearner
	switch {
	case ls.mode == 0:
		p.violation(link, m.Kind, "before the mode of synchronization", out)
		return
	case len(m.Txns) == 0:
		p.violation(link, m.Kind, "without a txn", out)
		return
	}
	txns := m.Txns
	if !ls.gotTxn && !ls.gotNewLeader && ls.install == nil && txns[0].Zxid == p.history.Last() {
		if !p.verify(txns[0].Zxid, sumOf(txns[0].Data), out) {
			return
		}
		txns = txns[1:] // the leader's method evidence has sent it to be compared
	}
	ls.gotTxn = true
	for _, t := range txns {
		if text := p.appendTxn(t, out); text != "" {
			p.violation(link, m.Kind, text, out)
			return
		}
	}
	if ls.gotNewLeader && p.role == Following {
		out.ack(link, p.history.Last())
	}
	if m.Commit != 0 {
		p.learnCommit(link, m.Kind, m.Commit, out)
	}
}

// appendTxn appends one txn to the history, or to the generation that is being installed. If it may not follow, the
// reason is returned. A txn of this epoch is refused before NEWLEADER: the current epoch on disk would be older than
// the txn, and the votes of this server would understate its history (R13).
func (p *Peer) appendTxn(t Txn, out *Actions) string {
	ls := p.asLearner
	switch e := t.Zxid.Epoch(); {
	case ls.gotNewLeader && e != p.epoch:
		return fmt.Sprintf("%v after NEWLEADER(%d)", t.Zxid, p.epoch)
	case !ls.gotNewLeader && e >= p.epoch:
		return fmt.Sprintf("%v before NEWLEADER(%d)", t.Zxid, p.epoch)
	}
	if g := ls.install; g != nil {
		if !g.history.Append(t.Zxid) {
			return fmt.Sprintf("%v cannot follow %v", t.Zxid, g.history.Last())
		}
		g.window.append(t)
		p.addMembership(&g.members, t)
		p.persist(Record{Kind: RecordTxn, Zxid: t.Zxid, Data: t.Data}, out)
		return ""
	}
	if !p.accept(t, out) {
		return fmt.Sprintf("%v cannot follow %v", t.Zxid, p.history.Last())
	}
	return ""
}

// onInform accepts txns that are committed.
func (p *Peer) onInform(link LinkID, m *Message, out *Actions) {
	if !p.asLearner.gotNewLeader {
		p.violation(link, m.Kind, "before NEWLEADER", out)
		return
	}
	if n := len(m.Txns); n > 0 {
		m.Commit = m.Txns[n-1].Zxid
	}
	p.onProposal(link, m, out)
}

// onNewLeader acks the initial history. The log gets the history, then the current epoch, and then the ack
// leaves (R2). Because of this order no crash leaves the epoch without the history (ZOOKEEPER-3911, 4643,
// 4646, 4785). A history without the epoch is harmless (R21).
func (p *Peer) onNewLeader(link LinkID, m *Message, out *Actions) {
	ls := p.asLearner
	last := p.history.Last()
	if ls.install != nil {
		last = ls.install.history.Last()
	}
	switch {
	case ls.mode == 0 || ls.gotNewLeader:
		p.violation(link, m.Kind, "out of order", out)
		return
	case m.Epoch != p.epoch:
		p.violation(link, m.Kind, fmt.Sprintf("epoch %d, promised was %d", m.Epoch, p.epoch), out)
		return
	case ls.mode == ModeDiff && last != ls.end:
		p.violation(link, m.Kind, fmt.Sprintf("after %v, DIFF said %v", last, ls.end), out)
		return
	}
	if g := ls.install; g != nil {
		ls.install = nil
		p.history, p.window, p.members = g.history, g.window, g.members
		p.snapshot = g.snapshot
		p.persistCurrentEpoch(p.epoch, g.snapshot, out)
	} else if p.currentEpoch != p.epoch || p.silent && !p.entered { // copied data may have this epoch already
		p.persistCurrentEpoch(p.epoch, 0, out)
	}
	ls.gotNewLeader, ls.attested = true, p.appended
	out.afterSync(link, &Message{Kind: Ack, Zxid: MakeZxid(p.epoch, 0)})
}

// onCommit learns that everything up to a zxid is committed.
func (p *Peer) onCommit(link LinkID, m *Message, out *Actions) {
	p.learnCommit(link, m.Kind, m.Commit, out)
}

// learnCommit raises the committed zxid. Commits are cumulative and name a place in the history, so no pending
// proposal has to be found (ZOOKEEPER-4394). Before UPTODATE they are only stored, because nothing is applied
// from a history that may still change.
func (p *Peer) learnCommit(link LinkID, k Kind, z Zxid, out *Actions) {
	switch {
	case !p.asLearner.gotNewLeader:
		p.violation(link, k, fmt.Sprintf("commits %v before NEWLEADER", z), out)
	case z > p.history.Last() || z > p.committed && !p.history.Contains(z):
		p.violation(link, k, fmt.Sprintf("commits %v, which was not proposed here; last is %v",
			z, p.history.Last()), out)
	case p.phase == Broadcast:
		p.commit(z, out)
	default:
		p.asLearner.commitHint = max(p.asLearner.commitHint, z)
	}
}

// onUpToDate allows this server to serve, and brings the newest commit.
func (p *Peer) onUpToDate(link LinkID, m *Message, out *Actions) {
	if p.asLearner.upToDate || !p.asLearner.gotNewLeader {
		p.violation(link, m.Kind, "out of order", out)
		return
	}
	p.learnCommit(link, m.Kind, m.Commit, out)
	if p.asLearner == nil { // that was a violation
		return
	}
	p.asLearner.upToDate = true
	p.tryServe(out)
}

// tryServe enters broadcast after UPTODATE. The leader sends that after the ack of NEWLEADER, so the records are
// durable, but the owner may not have called Durable yet.
func (p *Peer) tryServe(out *Actions) {
	ls := p.asLearner
	if p.phase != Synchronization || !ls.upToDate || p.durable < ls.attested {
		return
	}
	p.phase = Broadcast
	p.silent = false
	p.commit(ls.commitHint, out)
}

// onPing answers a ping. The reply confirms that the promise for this epoch is durable and that this server has
// made no later one (R28).
func (p *Peer) onPing(link LinkID, m *Message, out *Actions) {
	if !p.asLearner.gotNewLeader {
		p.violation(link, m.Kind, "before NEWLEADER", out)
		return
	}
	if m.Commit != 0 {
		if p.learnCommit(link, m.Kind, m.Commit, out); p.asLearner == nil {
			return
		}
	}
	reply := &Message{Kind: PingReply}
	if p.durableAccepted == p.epoch {
		reply.Seq = m.Seq
	}
	out.send(link, reply)
}

// ToLeader sends the leader a message that does not belong to the protocol. It returns false if this server is not
// a learner that serves.
func (p *Peer) ToLeader(m *Message, out *Actions) bool {
	if p.asLearner == nil || p.phase != Broadcast {
		return false
	}
	out.send(p.asLearner.link, m)
	return true
}

// learnerTick leaves the role when the leader has been silent for too long.
func (p *Peer) learnerTick(out *Actions) {
	limit := p.cfg.InitTicks
	if p.phase == Broadcast {
		limit = p.cfg.SyncTicks
	}
	switch {
	case p.now-p.asLearner.lastHeard > int64(limit):
		p.leave(LeaderSilent, out)
	case p.role == Observing && p.phase == Broadcast && p.MayVote():
		p.leave(MayVote, out)
	}
}
