package replica

import "quoll/zab"

// features is a set of optional capabilities. One is used only once every member has it. Learners
// report theirs with each lease request, and the grant returns those of the ensemble.
type features uint8

const (
	featureKeeper   features = 1 << iota // Config.KeeperExtensions
	featureTLSPorts                      // always set: a leader of v0.11.0 accepts TLS ports only if all members report it

	featureInterimReports // always set; a learner needs it only of its leader
)

// featureState is a server's knowledge of the members' features. It outlives roles, so that an
// election withdraws nothing merely because a member is down. featureKeeper also outlives the
// process, in HardState, because ClickHouse asks for it only once per session.
type featureState struct {
	self     zab.ServerID
	own      features
	common   features
	reported map[zab.ServerID]features // to this server, since it last followed a leader
}

func newFeatureState(cfg *Config, stored *HardState) featureState {
	f := featureState{self: cfg.ID, own: featureTLSPorts | featureInterimReports}
	if cfg.KeeperExtensions {
		f.own |= featureKeeper
	}
	if stored.KeeperExtensions {
		f.common = f.own & featureKeeper
	}
	return f
}

// store updates the part of h that newFeatureState reads.
func (f *featureState) store(h *HardState) { h.KeeperExtensions = f.common&featureKeeper != 0 }

// of returns a server's features. One that has not reported is assumed not to have changed.
func (f *featureState) of(id zab.ServerID) features {
	if id == f.self {
		return f.own
	}
	if reported, ok := f.reported[id]; ok {
		return reported
	}
	return f.common
}

// record handles the features in a learner's lease request.
func (f *featureState) record(from zab.ServerID, info leaseInfo) {
	if f.reported == nil {
		f.reported = map[zab.ServerID]features{}
	}
	f.reported[from] = info.own
	f.common |= info.common // this leader may have started while a member was down
}

// derive updates the leader's set of common features.
func (f *featureState) derive(ensemble *zab.Ensemble) {
	common := f.own
	for _, m := range ensemble.Members() {
		common &= f.of(m.ID)
	}
	f.common = common
}

// adopt takes the common features from a lease grant.
func (f *featureState) adopt(info leaseInfo) {
	f.common = info.common
	f.reported = nil
}
