package replica

import (
	"quoll/election"
	"quoll/transport/wire"
	"quoll/zab"
)

// This file connects the watermarks (zab/outdated.go) to the election and to the tree.

// DefaultWatermarkMs is the interval at which a leader publishes watermarks while clients write. It
// is how old a copy of a disk must be for the others to recognize it after a change of leader.
const DefaultWatermarkMs = 5000

// hearWatermark handles the watermark that another server has for this one. An old host thus learns
// that it is outdated from any server that it reaches, even one that never dials it.
func (p *Replica) hearWatermark(in *Input, out *Actions) {
	before := p.zab.Outdated()
	p.zab.HearWatermark(in.HistoryID, in.Position, &out.Actions)
	if p.zab.Outdated() != before && p.looking {
		p.startElection(out)
	}
	p.advance(out)
}

// proposeNoOp proposes a transaction without effect if Zab needs one. It is the failed deletion of a
// container, which every release logs and applies.
func (p *Replica) proposeNoOp(out *Actions) {
	if !p.zab.WantsTransaction() {
		return
	}
	var txn []byte // if the epoch's counter is exhausted, the leader steps down instead (R22)
	if z := p.zab.NextZxid(); z != 0 {
		txn = p.lead.pending.Refuse(&zab.Request{Op: int32(wire.OpDeleteContainer)}, z, p.wallMs, wire.NoNode, nil)
	}
	p.zab.Propose(txn, &out.Actions)
}

// unawareVoters are the outdated voters that run a release without watermarks. They cannot announce
// that, so this server completes their messages. It would otherwise be elected with their votes
// again and again, and use up an epoch each time.
type unawareVoters struct{ servers zab.Set }

// update is called after each promise.
func (u *unawareVoters) update(z *zab.Peer) {
	_, unaware := z.OutdatedLearners()
	for _, id := range z.Ensemble().Voters() {
		if unaware.Has(id) && z.Phase() == zab.Discovery {
			u.servers.Add(id)
		}
	}
}

// forget is called when another process may have taken the place of id.
func (u *unawareVoters) forget(id zab.ServerID) { u.servers.Remove(id) }

// forgetOnceSynced forgets all of them once this server's epoch has begun or it has found another
// leader. Either may take them past their watermarks.
func (u *unawareVoters) forgetOnceSynced(z *zab.Peer) {
	if z.Phase() > zab.Discovery {
		u.servers = zab.Set{}
	}
}

func (u *unawareVoters) completeVote(self, from zab.ServerID, n *election.Notification) {
	if n.State != election.Looking && n.Vote.Leader != self {
		u.forget(from) // that leader may sync it
	}
	n.MaybeWiped = n.MaybeWiped || u.servers.Has(from)
}

func (u *unawareVoters) completeInfo(m *zab.Message) {
	if u.servers.Has(m.Server) && !m.MaybeWiped {
		m.MaybeWiped, m.Outdated = true, true
	}
}
