package replica

import "quoll/zab"

// SuspendExpiry keeps this leader from expiring sessions until its role ends, because the clients
// that it turns away may have no other server. Its successor gives every session a full timeout.
func (p *Replica) SuspendExpiry() {
	if p.lead.expiry != nil {
		p.lead.expirySuspended = true
	}
}

// SettleMoves prepares this leader to stop. From the first call until its role ends, it leaves
// revalidations to its successor. It reports whether the moves that it has allowed are committed:
// the successor would disconnect a client whose move is not in the log (see logMove).
func (p *Replica) SettleMoves() (settled bool) {
	l := &p.lead
	if l.expiry == nil || p.cfg.Standalone {
		return true
	}

	l.leaving, settled = true, true
	l.expiry.Each(func(id zab.SessionID, _ int64) {
		owner, owned := l.owners.Owner(id)
		if s, ok := p.tree.Session(id); ok && owned && s.Last.Boot != 0 && s.Last.Boot != owner {
			settled = false
		}
	})
	return settled
}
