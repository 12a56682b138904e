package election

import (
	"slices"

	"quoll/zab"
)

// A server that has lost contact needs no quorum of pre-votes if one notification shows that its
// role is over (R37). That takes the word of the right disk: an outdated copy of a voter, even of
// the leader, may run beside the real one.

// Obsolete reports whether this server's leader no longer leads. epoch is that of the role, or 0 if
// it is not known yet, and watermark is the leader's (R35). The caller must also have lost contact,
// because a notification can be older than the last message on a working link.
func (e *Election) Obsolete(epoch zab.Epoch, watermark zab.Zxid) bool {
	provesLaterEpoch := func(id zab.ServerID) bool { return e.provesEpochAfter(id, epoch) }
	return e.leaderHasLeft(watermark) || slices.ContainsFunc(e.peers, provesLaterEpoch)
}

// provesEpochAfter reports whether the notification of id names a later epoch of this history. A
// server enters an epoch only after a quorum has promised it, and so has given up all earlier ones.
func (e *Election) provesEpochAfter(id zab.ServerID, epoch zab.Epoch) bool {
	n := e.received[id]
	if epoch == 0 || n.Vote.Epoch <= epoch || n.MaybeWiped {
		return false
	}
	if id == e.vote.Leader {
		return !e.confirmed || !e.otherHistory(n) // until it serves, this server may lack that history
	}
	if !e.cfg.Ensemble.IsMember(id) {
		return false // it may belong to a clone of this ensemble
	}
	return e.identity.EstablishedID != 0 && !e.otherHistory(n) // epochs of two histories are unrelated
}

// leaderHasLeft reports whether this learner's leader says that it no longer has that role, as after
// a restart that closed no link.
func (e *Election) leaderHasLeft(watermark zab.Zxid) bool {
	n := e.received[e.vote.Leader]
	if n.State == 0 || !e.speaksForLeader(n, watermark) {
		return false
	}
	switch n.State {
	case Looking:
		undecided := !e.confirmed && n.Round == e.round && n.Vote == e.vote
		return !undecided // a candidate may decide later than its supporters
	case Leading:
		return !e.confirmed && n.Round != e.round // it has been elected again
	default:
		return true
	}
}

// speaksForLeader reports whether n, which has the leader's ID, can have come from the disk that
// this server chose as its leader, and after that choice.
func (e *Election) speaksForLeader(n Notification, watermark zab.Zxid) bool {
	if n.MaybeWiped {
		return e.startsHistory() // then the chosen disk was empty too
	}
	if e.confirmed && e.otherHistory(n) {
		return false
	}
	if n.Vote == (Vote{}) {
		return n.StandsBack // as it does after stepping down; otherwise no election could use it
	}
	if e.confirmed && n.Vote.Epoch < e.vote.Epoch {
		return false // the leader has entered this server's epoch since
	}

	// A copy may not know yet that it is outdated. A server that is looking votes for no history
	// below its own, whereas the zxid in a decided vote is not kept up to date.
	return n.State != Looking || zab.PositionOf(n.Vote.Epoch, n.Vote.Zxid) >= watermark
}
