package replica

import "quoll/zab"

// A feature is used only once every member has it. Learners report theirs with each lease request,
// and the grant returns those of the ensemble.
const (
	featureKeeper uint32 = 1 << iota // Config.KeeperExtensions
)

// featureState is a server's knowledge of the members' features. It outlives roles, so that an
// election withdraws nothing merely because a member is down.
type featureState struct {
	common   uint32
	reported map[zab.ServerID]uint32 // to this server, since it last followed a leader
}

// featuresOf returns a server's features. One that has not reported is assumed not to have changed.
func (p *Replica) featuresOf(id zab.ServerID) (f uint32) {
	if id == p.cfg.ID {
		if p.cfg.KeeperExtensions {
			f |= featureKeeper
		}
		return f
	}
	if reported, ok := p.features.reported[id]; ok {
		return reported
	}
	return p.features.common
}

// recordFeatures handles the features in a learner's lease request.
func (p *Replica) recordFeatures(link zab.LinkID, f zab.Features) {
	if p.features.reported == nil {
		p.features.reported = map[zab.ServerID]uint32{}
	}
	from, _ := p.zab.Learner(link)
	p.features.reported[from] = f.Own
	p.features.common |= f.Common // this leader may have started while a member was down
	p.deriveFeatures()
}

// deriveFeatures updates the leader's set of common features.
func (p *Replica) deriveFeatures() {
	common := p.featuresOf(p.cfg.ID)
	for _, m := range p.zab.Ensemble().Members() {
		common &= p.featuresOf(m.ID)
	}
	p.features.common = common
}

// featureReport returns the features for a lease request or grant.
func (p *Replica) featureReport() zab.Features {
	return zab.Features{Own: p.featuresOf(p.cfg.ID), Common: p.features.common}
}
