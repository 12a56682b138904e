package replica

import "quoll/zab"

// features is a set of optional capabilities. One is used only once every member has it. Learners
// report theirs with each lease request, and the grant returns those of the ensemble.
type features uint8

const (
	featureKeeper   features = 1 << iota // Config.KeeperExtensions
	featureTLSPorts                      // membership.Server.Secure
)

// featureState is a server's knowledge of the members' features. It outlives roles, so that an
// election withdraws nothing merely because a member is down.
type featureState struct {
	common   features
	reported map[zab.ServerID]features // to this server, since it last followed a leader
}

// featuresOf returns a server's features. One that has not reported is assumed not to have changed.
func (p *Replica) featuresOf(id zab.ServerID) (f features) {
	if id == p.cfg.ID {
		if p.cfg.KeeperExtensions {
			f |= featureKeeper
		}
		return f | featureTLSPorts
	}
	if reported, ok := p.features.reported[id]; ok {
		return reported
	}
	return p.features.common
}

// recordFeatures handles the features in a learner's lease request.
func (p *Replica) recordFeatures(from zab.ServerID, info leaseInfo) {
	if p.features.reported == nil {
		p.features.reported = map[zab.ServerID]features{}
	}
	p.features.reported[from] = info.own
	p.features.common |= info.common // this leader may have started while a member was down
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
