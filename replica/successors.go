package replica

import (
	"slices"

	"quoll/zab"
	"quoll/zab/lineage"
)

// firstContactMs is how long after its start a server may still be making its first connection to
// a member. Voters that return together can elect a leader before a distant site has responded.
const firstContactMs = 5000

// recoveredHistory is a history that `quoll recover` has started from its parent.
type recoveredHistory struct{ identity, parent lineage.ID }

// successor is a member that has announced a recovered history.
type successor struct {
	server zab.ServerID
	recoveredHistory
	// fences is true unless this server was serving when the recovery happened, as far as it knows.
	fences bool
	// untilMs is when serving begins to prove that the parent's quorum was not lost.
	untilMs int64
}

// successors tracks the members that have served a recovered history. An entry outlives the
// connection, or a restart of that member would revive the parent.
type successors struct {
	all   []successor
	heard zab.Set // members that have sent a notification since the start
}

// hear records what a member announces. served is true if this server has served since its start.
func (s *successors) hear(from zab.ServerID, h recoveredHistory, served bool, nowMs int64) {
	firstContact := !s.heard.Has(from) && nowMs < firstContactMs
	s.heard.Add(from)
	if slices.ContainsFunc(s.all, func(o successor) bool { return o.server == from && o.recoveredHistory == h }) {
		return
	}
	s.all = slices.DeleteFunc(s.all, func(o successor) bool { return o.server == from })
	if h.parent == 0 {
		return
	}
	next := successor{server: from, recoveredHistory: h, fences: !served || firstContact}
	if served && firstContact {
		next.untilMs = firstContactMs // the other voters may be about to hear of it too
	}
	s.all = append(s.all, next)
}

// fencing returns the members that supersede the history with this identity.
func (s *successors) fencing(identity lineage.ID) (ids []zab.ServerID) {
	for _, o := range s.all {
		if o.fences && o.parent == identity {
			ids = append(ids, o.server)
		}
	}
	slices.Sort(ids)
	return ids
}

// takeOutlived is called while this server serves the history with this identity. It removes the
// successors that the history has thereby outlived, and returns their identities.
func (s *successors) takeOutlived(identity lineage.ID, nowMs int64) (identities []lineage.ID) {
	s.all = slices.DeleteFunc(s.all, func(o successor) bool {
		outlived := o.parent == identity && nowMs >= o.untilMs
		if outlived {
			identities = append(identities, o.identity)
		}
		return outlived
	})
	return identities
}
