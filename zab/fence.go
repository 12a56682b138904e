package zab

// A disk that recovers may have a twin that is still running, with the promises and acks that it
// lacks. Only one of them may count, so the leader fences every copy before it syncs one (R36):
//
//  1. Once the learner has its clearance, the leader raises that server's watermark to the next
//     zxid, which no copy has, and sends the table.
//  2. It proposes a transaction with that zxid, and waits until a quorum of the others has
//     acknowledged it. A table is stored before any later transaction is acknowledged, so that
//     quorum is informed, and every copy is outdated in every later election.
//  3. The sync then takes this one copy past the fence.
//
// The fence waits for the clearance because it also ends the vote of a good copy, which may be
// needed for a quorum.

// rememberAcks turns the acks of a server's former disk into its watermark, before they are
// discarded. An outdated disk that reconnects is then still recognized.
func (p *Peer) rememberAcks(ln *learner, out *Actions) {
	acked := min(Zxid(p.asLeader.acks.of(ln.server)), p.committed)
	if p.publishes() && acked > ln.disk.position && !ln.disk.noSync {
		p.setWatermarks(p.ownTable().Raised(Watermark{ln.server, acked}), out)
	}
}

// raiseFences raises a fence for each learner that has just got its clearance.
func (p *Peer) raiseFences(out *Actions) {
	for _, ln := range p.asLeader.learners {
		if ln.awaitsClearance() && p.needsFence(ln) && ln.disk.fence == 0 && p.granted(ln.clearance) {
			ln.disk.fence = p.Position() + 1
			p.setWatermarks(p.ownTable().Raised(Watermark{ln.server, ln.disk.fence}), out)
		}
	}
}

// needsFence reports whether another disk may have served under the ID of a recovering learner.
// One that has only missed its promotion needs none, and must not become outdated.
func (p *Peer) needsFence(ln *learner) bool {
	watermark := p.watermarkOf(ln.server)
	return ln.disk.fence != 0 || ln.disk.position < watermark || (ln.disk.replaced && watermark != 0)
}

// awaitsFence reports whether ln has a fence, and its sync has not begun.
func (ln *learner) awaitsFence() bool { return ln.awaitsClearance() && ln.disk.fence != 0 }

// fenced reports whether a learner that has its clearance may be synced.
func (p *Peer) fenced(ln *learner) bool {
	stored := ln.disk.fence != 0 && p.granted(clearance{round: ln.clearance.round, zxid: ln.disk.fence})
	return stored || !p.needsFence(ln)
}
