package log

import (
	"fmt"

	"quoll/zab"
)

// fold is the state produced by replaying records up to some point. Append and recovery share this
// code, so the log never writes a record that recovery would reject.
type fold struct {
	accepted   zab.Epoch
	current    zab.Epoch
	silent     bool     // the log was lost or copied from another server, and no leader has synced it since
	maybeWiped bool     // the directory was empty without an "initialize" file, and no epoch was entered since
	snapshot   zab.Zxid // the newest snapshot that a record mentions
	branch     branch
	installing *branch // the generation (a snapshot and the txns after it) being installed (R10)
}

// step is one row of the replay table. For any fold and record, exactly one row of the record's
// kind matches.
type step struct {
	name string
	when func(f *fold, r *record) bool
	then func(f *fold, r *record, at recordPlace) error
}

// steps defines the effect of each record. Rows that call refuse cover records that a correct
// server never writes.
var steps = [...][]step{
	zab.RecordTxn: {
		{
			"txn behind the last",
			func(f *fold, r *record) bool {
				return f.installing == nil && f.branch.history.Last().Precedes(r.zxid())
			},
			func(f *fold, r *record, at recordPlace) error { f.branch.add(r.zxid(), at); return nil },
		},
		{
			"txn behind the last of the generation being installed",
			func(f *fold, r *record) bool {
				return f.installing != nil && f.installing.history.Last().Precedes(r.zxid())
			},
			func(f *fold, r *record, at recordPlace) error { f.installing.add(r.zxid(), at); return nil },
		},
		{
			"txn that leaves a gap", // ZOOKEEPER-4925
			func(f *fold, r *record) bool { return !f.newest().history.Last().Precedes(r.zxid()) },
			refuse("transaction out of sequence"),
		},
	},
	zab.RecordAcceptedEpoch: {
		{
			"promise",
			func(f *fold, r *record) bool { return validEpoch(r) && r.epoch() >= f.accepted },
			func(f *fold, r *record, _ recordPlace) error { f.accepted = r.epoch(); return nil },
		},
		{
			"promise broken", // ZOOKEEPER-2307
			func(f *fold, r *record) bool { return validEpoch(r) && r.epoch() < f.accepted },
			refuse("the accepted epoch decreases"),
		},
		{"promise of no epoch", badEpoch, refuse("an epoch out of range")},
	},
	zab.RecordCurrentEpoch: {
		{
			"history of the epoch complete",
			func(f *fold, r *record) bool { return f.mayEnter(r) && f.installing == nil },
			func(f *fold, r *record, _ recordPlace) error { f.enter(r.epoch()); return nil },
		},
		{
			"installed generation becomes the history",
			func(f *fold, r *record) bool { return f.mayEnter(r) && f.installing != nil },
			func(f *fold, r *record, _ recordPlace) error {
				f.branch, f.installing = *f.installing, nil
				f.enter(r.epoch())
				return nil
			},
		},
		{
			"return to an old epoch",
			func(f *fold, r *record) bool { return validEpoch(r) && r.epoch() < f.current },
			refuse("the current epoch decreases"),
		},
		{
			"epoch that was not promised",
			func(f *fold, r *record) bool { return validEpoch(r) && r.epoch() > f.accepted },
			refuse("the current epoch exceeds the accepted epoch"),
		},
		{"history of no epoch", badEpoch, refuse("an epoch out of range")},
	},
	zab.RecordTruncate: {
		{
			"truncation to a member",
			func(f *fold, r *record) bool { return f.installing == nil && f.branch.history.Contains(r.zxid()) },
			func(f *fold, r *record, _ recordPlace) error { f.branch.truncate(r.zxid()); return nil },
		},
		{
			"truncation to an unknown zxid", // ZOOKEEPER-1156
			func(f *fold, r *record) bool { return f.installing == nil && !f.branch.history.Contains(r.zxid()) },
			refuse("a truncation to a zxid that is not in the history"),
		},
		{
			"truncation during an install",
			func(f *fold, _ *record) bool { return f.installing != nil },
			refuse("a truncation while a snapshot is being installed"),
		},
	},
	zab.RecordInstall: {
		{
			"generation opened",
			func(f *fold, _ *record) bool { return f.installing == nil },
			func(f *fold, r *record, _ recordPlace) error {
				b := newBranch(r.zxid())
				f.installing = &b
				return nil
			},
		},
		{
			"second install",
			func(f *fold, _ *record) bool { return f.installing != nil },
			refuse("two snapshots being installed at once"),
		},
	},
	zab.RecordAbandon: {
		{
			"generation dropped",
			func(f *fold, _ *record) bool { return f.installing != nil },
			func(f *fold, _ *record, _ recordPlace) error {
				// The dropped transactions remain in the file after the history's last one.
				f.installing, f.branch.broken = nil, true
				return nil
			},
		},
		{
			"nothing to drop",
			func(f *fold, _ *record) bool { return f.installing == nil },
			func(*fold, *record, recordPlace) error { return nil },
		},
	},
	zab.RecordSnapshot: {
		{
			"snapshot noted",
			func(*fold, *record) bool { return true },
			func(f *fold, r *record, _ recordPlace) error { f.snapshot = max(f.snapshot, r.zxid()); return nil },
		},
	},
}

// refuse returns the action for an invalid record.
func refuse(what string) func(*fold, *record, recordPlace) error {
	return func(f *fold, r *record, _ recordPlace) error {
		return fmt.Errorf("%s: %#x, after zxid %v, accepted epoch %d, current epoch %d",
			what, r.value, f.newest().history.Last(), f.accepted, f.current)
	}
}

func validEpoch(r *record) bool        { return r.value <= uint64(zab.MaxEpoch) }
func badEpoch(_ *fold, r *record) bool { return !validEpoch(r) }
func (f *fold) mayEnter(r *record) bool {
	return validEpoch(r) && r.epoch() >= f.current && r.epoch() <= f.accepted
}

// newest returns the branch to which transactions are appended.
func (f *fold) newest() *branch {
	if f.installing != nil {
		return f.installing
	}
	return &f.branch
}

// enter makes e the current epoch. The history now matches that epoch's leader, so a server that
// had lost its log may vote again.
func (f *fold) enter(e zab.Epoch) {
	f.current, f.silent, f.maybeWiped = e, false, false
}

// apply replays one record. If the record is invalid at this point, it returns an error and changes
// nothing.
func (f *fold) apply(r *record, at recordPlace) error {
	if int(r.kind) >= len(steps) {
		return fmt.Errorf("record of unknown kind %d", r.kind)
	}
	for i := range steps[r.kind] {
		if s := &steps[r.kind][i]; s.when(f, r) {
			return s.then(f, r, at)
		}
	}
	return fmt.Errorf("record of unknown kind %d", r.kind)
}
