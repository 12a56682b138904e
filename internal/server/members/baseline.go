package members

import (
	"quoll/zab"
	"quoll/zab/membership"
)

// A server's baseline is the membership that it had when it read its list (startup.ListState.Baseline). An
// address that differs from the baseline is a move, and overrides the list. But a change of the
// voters copies all addresses from one server's list, so it moves nobody.

// advanceBaseline makes the change that this server's own edit asks for its baseline. The change must
// directly follow the old baseline in the log, so that no move before or after it is forgotten.
func (t *Tracker) advanceBaseline() {
	then := t.listState.Baseline
	if t.editedAt == 0 && then != nil && then.Version >= t.stored {
		t.editedAt = then.Version // it stays, because a new leader may have to repeat the change
	}
	m := t.replica.Zab().Successor(t.editedAt)
	if t.editedAt == 0 || m == nil {
		return
	}

	change, err := membership.Parse(m.Text)
	edit := voterEdit{t.Config.MyID, t.Config.Membership(), t.replica.VotersBase(), t.listState.UneditedVoters}
	if err == nil && edit.asksFor(change, t.editedAt) {
		change.Old = nil
		t.listState.Baseline = change
	}
}

// voterEdit describes the voters in a server's own list.
type voterEdit struct {
	self      zab.ServerID
	list      *membership.List
	since     zab.Zxid // see replica.HardState.VotersBase
	firstSeen bool     // the list was first read on an empty disk
}

// asksFor reports whether change, which replaces the membership of that version, is this edit.
func (e voterEdit) asksFor(change *membership.List, replaced zab.Zxid) bool {
	if change.Request != (zab.RequestID{}) {
		return false // a client has chosen these addresses
	}
	if e.since != 0 && e.since < replaced {
		return false // a stale list only happens to match
	}
	wanted := votersOf(e.list).VotersDigest()
	if change.Old != nil { // otherwise a standalone server becomes an ensemble
		before := votersOf(change.Old)
		if before.VotersDigest() == wanted {
			return false // an edit that keeps the voters is how a member moves
		}
		if e.firstSeen && before.IsVoter(e.self) {
			return false // the list of a voter with a new disk may be stale too
		}
	}
	return votersOf(change).VotersDigest() == wanted
}

// votersOf returns the servers of a valid list, without those that it replaces.
func votersOf(l *membership.List) *zab.Ensemble {
	own := *l
	own.Old = nil
	e, _ := own.Ensemble()
	return e
}
