package zab

import "fmt"

// startSync synchronizes a learner in one step (R15): it chooses the mode, sends the stream up to the cut and
// subscribes the learner to everything after it.
//
//	DIFF | TRUNC | SNAP, initial history, NEWLEADER, txns of this epoch up to the cut
//
// The cut is what has been sent to the other followers (or observers), not the end of the history. Txns
// proposed in this turn leave with the next Flush, in one message for all subscribers, including the new
// one. So nothing is sent twice, nothing is left out, and the others get no extra message. NEWLEADER stands
// directly behind the initial history (R13), so a learner never has to hold back a txn of this epoch.
func (p *Peer) startSync(ln *learner, out *Actions) {
	l := p.asLeader
	cut := l.informed
	if ln.votes {
		cut = l.sent
	}
	plan := planSync(&p.history, &p.window, p.snapshot, ln.last)
	if plan.start > cut {
		// This leader never sent that, and the initial history ends before.
		p.violation(ln.link, AckEpoch, fmt.Sprintf("claims %v, only %v was sent", ln.last, cut), out)
		return
	}
	first := &Message{Kind: plan.mode.kind(), Zxid: plan.start}
	ln.delimiter = max(plan.start, l.initial)
	if plan.mode == ModeDiff {
		first.Zxid = ln.delimiter
	}
	ln.stage, ln.sync = subscribed, plan.label
	p.stream(ln, first, p.evidence(ln, &plan, first), ln.delimiter, out)
	p.stream(ln, &Message{Kind: NewLeader, Epoch: p.epoch}, ln.delimiter, cut, out)
}

// evidence lets the learner check that its history equals the leader's up to the start of the stream. It puts the
// fingerprint of the txn there into first. If the txn is not in memory, the stream starts with the txn itself. It
// returns where the stream starts. A snapshot needs no evidence, because it replaces the learner's history; it comes with
// its membership.
func (p *Peer) evidence(ln *learner, plan *syncPlan, first *Message) (from Zxid) {
	if plan.mode == ModeSnap {
		first.Membership = p.members.at(plan.start).Text
		return plan.start
	}
	first.Sum = p.txnSum(plan.start)
	if before, ok := p.history.Floor(plan.start); ok && first.Sum == 0 && ln.sum != 0 {
		return before
	}
	return plan.start
}

// stream sends first and then the txns of (from, to]: the older ones from the log, the newer ones from
// memory. Both parts belong to the same history and meet at the window's base, so no txn can be missing between
// them (ZOOKEEPER-2418).
func (p *Peer) stream(ln *learner, first *Message, from, to Zxid, out *Actions) {
	env := Envelope{Link: ln.link, Msg: first}
	if base := min(p.window.base, to); from < base {
		env.History = Range{From: from, To: base}
		from = base
	}
	out.Send = append(out.Send, env)
	p.eachBatch(from, to, func(txns []Txn) {
		out.send(ln.link, &Message{Kind: Proposal, Txns: txns})
	})
}

// batchBytes is the size from which on no further txn is added to a message.
const batchBytes = 1 << 20

// eachBatch cuts (from, to] of the window into messages of about batchBytes.
func (p *Peer) eachBatch(from, to Zxid, send func([]Txn)) {
	txns := p.window.between(from, to)
	for len(txns) > 0 {
		n, size := 1, txns[0].Size()
		for n < len(txns) && size+txns[n].Size() <= batchBytes {
			size += txns[n].Size()
			n++
		}
		send(txns[:n:n])
		txns = txns[n:]
	}
}

// tryEstablish ends synchronization when a quorum holds the initial history durably under the new
// current epoch, this server included: its own disk obeys the same rule as any other (R4). All of
// the initial history is committed by that, and by nothing before (D5).
func (p *Peer) tryEstablish(out *Actions) {
	l := p.asLeader
	if p.phase != Synchronization || p.durableCurrent != p.epoch {
		return
	}
	l.newAcks.Add(p.cfg.ID)
	if !p.Ensemble().Quorum(l.newAcks) {
		return
	}
	p.phase = Broadcast
	l.commitSent = l.initial
	for i := range l.sentAt {
		l.sentAt[i] = l.initial
	}
	l.acks.raise(p.cfg.ID, uint64(p.lastDurable))
	p.commit(l.initial, out)
	for _, ln := range l.learners {
		if ln.stage == synced {
			p.upToDate(ln, out)
		}
		p.inviteOther(ln, out)
	}
}

// upToDate allows a learner to serve. The message has the newest commit, but none that the learner was not sent.
func (p *Peer) upToDate(ln *learner, out *Actions) {
	known := min(p.committed, p.asLeader.informed)
	if ln.votes {
		known = min(p.committed, p.asLeader.sent)
	}
	out.send(ln.link, &Message{Kind: UpToDate, Commit: known})
}

// onAck takes the ack of NEWLEADER, the first of a link, or of proposals.
func (p *Peer) onAck(link LinkID, m *Message, out *Actions) {
	l := p.asLeader
	ln := l.find(link)
	switch {
	case ln.stage < subscribed:
		p.violation(link, m.Kind, "nothing was sent to ack", out)
	case m.Zxid == MakeZxid(p.epoch, 0):
		p.onNewLeaderAck(ln, out)
	case ln.stage != synced:
		p.violation(link, m.Kind, fmt.Sprintf("%v before NEWLEADER's", m.Zxid), out)
	case !ln.votes:
		p.violation(link, m.Kind, fmt.Sprintf("%v from a learner that does not vote", m.Zxid), out)
	case m.Zxid.Epoch() != p.epoch || m.Zxid > l.sent:
		p.violation(link, m.Kind, fmt.Sprintf("%v, only %v was sent", m.Zxid, l.sent), out)
	case m.Zxid > ln.acked:
		ln.acked, ln.advanced = m.Zxid, p.now
		if ln.counts {
			l.acks.raise(ln.server, uint64(m.Zxid))
			p.tryCommit(out)
		}
	}
}

// onNewLeaderAck counts a learner as synced. Everything that was sent before NEWLEADER is durable on the
// learner (R2), also what a learner that reconnects within the epoch had before.
func (p *Peer) onNewLeaderAck(ln *learner, out *Actions) {
	if ln.stage == synced {
		p.violation(ln.link, Ack, "second one of NEWLEADER", out)
		return
	}
	l := p.asLeader
	ln.stage = synced
	ln.acked, ln.advanced = ln.delimiter, p.now
	if ln.counts {
		l.newAcks.Add(ln.server)
		l.acks.raise(ln.server, uint64(ln.delimiter))
	}
	if p.phase == Broadcast {
		p.tryCommit(out)
		p.upToDate(ln, out)
		return
	}
	l.progress = p.now
	p.tryEstablish(out)
}
