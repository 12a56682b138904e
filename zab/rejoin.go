package zab

import "slices"

// A server that has lost its disk may have promised a later epoch, and acked transactions of this
// one. Syncing gives it back its vote, so the leader must first make both irrelevant. Otherwise a
// deposed leader could rebuild its quorum with that server, or the server could vote before it has
// received a transaction that only the leader still holds.

// clearance is what a quorum must do, without a learner, before that learner is synced.
type clearance struct {
	round uint64 // echo this round of pings; 0 if the learner needs no clearance
	zxid  Zxid   // ack everything up to here
}

// requireClearance handles the FOLLOWERINFO of a learner that may have lost its disk. One that
// connects during discovery needs no clearance, because the quorum has yet to promise.
func (p *Peer) requireClearance(ln *learner) {
	silentVoter := !ln.votes && p.Ensemble().IsVoter(ln.server)
	if p.phase == Discovery || !ln.maybeWiped && !silentVoter {
		return
	}
	l := p.asLeader
	l.acks.set(ln.server, 0)
	ln.clearance, l.rounds.due = clearance{round: l.rounds.last + 1, zxid: l.sent}, true
}

// syncCleared starts the synchronizations that were waiting for a clearance.
func (p *Peer) syncCleared(out *Actions) {
	l := p.asLeader
	cleared := func(ln *learner) bool {
		return ln.stage == promised && ln.clearance.round <= l.rounds.confirmed && ln.clearance.zxid <= Zxid(l.acks.quorum())
	}
	for i := slices.IndexFunc(l.learners, cleared); i >= 0; i = slices.IndexFunc(l.learners, cleared) {
		p.startSync(l.learners[i], out) // advances its stage or drops it
	}
}
