package replica

import (
	"quoll/election"
	"quoll/zab"
	"quoll/zab/lineage"
)

// Forced names the last epoch of a history that began without a quorum of its disks (see
// zab.Peer.ForcedEpoch). Those disks may only have been unmounted. When one returns, what the
// leader lacks is not necessarily uncommitted, so its server stays out rather than truncate it.
// Servers pass the epoch on in their election notifications.
type Forced struct {
	HistoryID lineage.ID // its identity
	Epoch     zab.Epoch
}

// forcedEpochGap is the most elections that the surviving disk is assumed to have missed.
const forcedEpochGap = 100

// Forced returns HardState.Forced.
func (p *Replica) Forced() Forced { return p.hard.Forced }

// forcedEpoch returns the last forced epoch of this server's history, or 0.
func (p *Replica) forcedEpoch() zab.Epoch {
	if f := p.hard.Forced; f.HistoryID == p.zab.EstablishedID() {
		return f.Epoch
	}
	return 0
}

// hearForced handles the forced epoch in a notification. An empty server keeps it for the history
// that it is about to join.
func (p *Replica) hearForced(n *election.Notification) {
	f, identity := &p.hard.Forced, p.zab.EstablishedID()
	if n.Forced != 0 && (identity == 0 || identity == n.HistoryID) && (f.HistoryID != n.HistoryID || f.Epoch < n.Forced) {
		*f = Forced{HistoryID: n.HistoryID, Epoch: n.Forced}
	}
	if p.zab.Phase() <= zab.Discovery && p.predatesForcedEpoch() {
		p.zab.Protect(p.zab.LastLogged())
	}
}

// predatesForcedEpoch reports whether this voter took part in a forced epoch with another disk.
func (p *Replica) predatesForcedEpoch() bool {
	return p.zab.CurrentEpoch() < p.forcedEpoch() && !p.zab.Recovering() && p.zab.Ensemble().IsVoter(p.cfg.ID)
}

// announceForced notifies the other servers when this leader forces an epoch.
func (p *Replica) announceForced(out *Actions) {
	if e := p.zab.ForcedEpoch(); e != 0 && e > p.forcedEpoch() {
		p.hard.Forced = Forced{HistoryID: p.zab.EstablishedID(), Epoch: e}
		p.updateIdentity()
		p.election.Announce(&p.electionOut)
		p.drainElection(out)
	}
}
