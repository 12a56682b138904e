package replica

import (
	"fmt"
	"slices"

	"quoll/tree"
	"quoll/zab"
)

// The routine comparisons of digest.go are pairwise, each at its own zxid, so they cannot show who is
// right. When one fails, the leader therefore polls all its learners for their digests at one zxid. A
// server that a quorum outvotes in two consecutive polls gives up its tree. "Trees that differ" in
// docs/design/DURABILITY.md has the reasons.
//
// The request is a Digest message without a sum, and the verdict is one with the quorum's. A learner
// of v0.11.0 ignores both.

// poll collects the digests of all servers at one zxid.
type poll struct {
	own      digestSample
	asked    zab.Set
	digests  map[zab.ServerID]uint64
	deadline int64
	suspects zab.Set // outvoted in the previous poll
}

// tally returns the digest that a quorum has, the servers that have it, and those that have another.
// Both sets are empty if no quorum agrees.
func tally(digests map[zab.ServerID]uint64, e *zab.Ensemble) (agreed uint64, agreeing, outvoted zab.Set) {
	for _, candidate := range digests { // quorums intersect, so the order does not matter
		var same, other zab.Set
		for id, digest := range digests {
			if digest == candidate {
				same.Add(id)
			} else {
				other.Add(id)
			}
		}
		if e.Quorum(same) {
			return candidate, same, other
		}
	}
	return 0, zab.Set{}, zab.Set{}
}

// isComplete reports whether no further digest can arrive.
func (q *poll) isComplete(z *zab.Peer) bool {
	return q.own.taken && !slices.ContainsFunc(z.Learners(), func(l zab.LearnerStatus) bool {
		_, replied := q.digests[l.Server]
		return q.asked.Has(l.Server) && !replied
	})
}

// beginPoll asks every synced learner for its digest at a zxid that none can have passed.
func (d *digestState) beginPoll(suspects zab.Set, deadline int64, z *zab.Peer, t *tree.Tree, out *zab.Actions) {
	q := &poll{own: digestSample{zxid: z.LastLogged()}, digests: map[zab.ServerID]uint64{}}
	q.deadline, q.suspects = deadline, suspects
	request := &zab.Message{Kind: zab.Digest, Zxid: q.own.zxid}
	for _, l := range z.Learners() {
		if l.Synced {
			q.asked.Add(l.Server)
			out.Send = append(out.Send, zab.Envelope{Link: l.Link, Msg: request})
		}
	}
	d.poll, d.pollDue = q, false
	d.sample(&q.own, t)
}

// tickPoll advances the polls of a serving leader. If a quorum has outvoted the leader itself twice, it
// returns that quorum.
func (d *digestState) tickPoll(cfg *Config, now int64, z *zab.Peer, t *tree.Tree, out *zab.Actions) (against zab.Set) {
	q, deadline := d.poll, now+int64(cfg.SyncTicks)
	if q == nil {
		if d.pollDue {
			d.beginPoll(zab.Set{}, deadline, z, t, out)
		}
		return against
	}

	if q.own.taken {
		q.digests[cfg.ID] = q.own.digest
	}
	agreed, agreeing, outvoted := tally(q.digests, z.Ensemble())
	if outvoted == (zab.Set{}) {
		if q.isComplete(z) || now >= q.deadline {
			d.poll = nil
		}
		return against
	}

	guilty := func(id zab.ServerID) bool { return outvoted.Has(id) && q.suspects.Has(id) }
	verdict := &zab.Message{Kind: zab.Digest, Zxid: q.own.zxid, Sum: agreed}
	for _, l := range z.Learners() {
		if guilty(l.Server) && q.asked.Has(l.Server) {
			out.Send = append(out.Send, zab.Envelope{Link: l.Link, Msg: verdict})
		}
	}
	if guilty(cfg.ID) {
		d.handleVerdict(verdict)
		return agreeing
	}
	d.beginPoll(outvoted, deadline, z, t, out)
	return against
}

// handleVerdict records that a quorum has outvoted this server twice.
func (d *digestState) handleVerdict(m *zab.Message) {
	d.verdict = fmt.Sprintf("at zxid %v a quorum has a tree with the digest %#x, and this server has another", m.Zxid, m.Sum)
}

// tickDigests runs while this server leads and serves.
func (p *Replica) tickDigests(out *Actions) {
	if p.TreeDiffers() {
		return // it is handing over
	}
	if quorum := p.digests.tickPoll(&p.cfg, p.now, p.zab, p.tree, &out.Actions); p.TreeDiffers() {
		if !p.handOver(quorum.Has, zab.OtherHistory) {
			p.zab.Resign(zab.OtherHistory, &out.Actions)
		}
	}
}

// giveUpTree acts on a verdict, as soon as this server does not lead.
func (p *Replica) giveUpTree(out *Actions) {
	if p.TreeDiffers() && !p.Leads() {
		out.OtherHistory = p.digests.verdict
	}
}

// TreeDiffers reports whether a quorum has established that this server's tree is wrong.
func (p *Replica) TreeDiffers() bool { return p.digests.verdict != "" }
