package log

import (
	"cmp"
	"fmt"

	"quoll/log/datafiles"
)

// startCondition holds the facts that decide whether recovery creates, continues, adopts or refuses
// the log as a whole.
type startCondition struct {
	hasLog     bool // the log directory has a valid segment
	initialize bool // see recovery.hasInitialize
	mustSync   bool // see recovery.mustSync
	alone      bool // Options.Alone
	autocreate bool // Options.Autocreate

	// These matter only without a log.
	misplaced bool         // there are segments in a separate snapshot directory
	former    formerLogDir // where the directories files say that a log was
	snapshots bool         // there are snapshots, valid or not
	zookeeper bool         // there is ZooKeeper's data, which the server has not abandoned

	// These matter only with one.
	endLost    bool // it lacks the position that the log directory records
	otherLog   bool // it lacks the position that the snapshot directory records, or the IDs differ
	otherOwner bool // another server wrote its last segment
	unused     bool // it began on an empty disk and has promised no epoch, so it is as good as none
	ranAlone   bool // no other server relies on the promises in it
	wasSilent  bool // it says that its owner must not vote
}

// formerLogDir is what the directories files say about the log of an earlier start.
type formerLogDir uint8

const (
	formerUnknown formerLogDir = iota // there is no such file
	formerHere
	formerElsewhere
	numFormerLogDirs
)

// startCondition collects the facts, after readSegments.
func (r *recovery) startCondition() startCondition {
	l := r.log
	f := startCondition{
		hasLog:     len(l.segments) > 0,
		initialize: r.hasInitialize(),
		mustSync:   r.mustSync(),
		alone:      l.opts.Alone,
		autocreate: l.opts.Autocreate,
		misplaced:  r.snaps != r.logs && len(r.snaps.segments) > 0,
		snapshots:  len(l.snaps) > 0,
		zookeeper:  r.zookeeperData() != "" && !r.snaps.abandoned,
	}
	if recorded := r.recordedDirectories(); recorded != nil {
		f.former = formerHere
		if recorded.Log != r.logs.dir {
			f.former = formerElsewhere
		}
	}
	if !f.hasLog {
		return f
	}
	first := l.segments[0].sequence
	a, b := r.logs.recorded, r.snaps.recorded
	exchanged := a != nil && b != nil && a.ID != b.ID && a.ID != 0 && b.ID != 0
	f.endLost = r.fromLogDir.missed(first)
	f.otherLog = exchanged || r.fromSnapDir.missed(first)
	f.otherOwner = r.owner != l.opts.Server
	f.unused = r.replayed.maybeWiped && r.replayed.accepted == 0
	f.ranAlone, f.wasSilent = l.alone, r.replayed.silent
	return f
}

// recordedDirectories returns the snapshot directory's file, or else the log directory's, or nil.
func (r *recovery) recordedDirectories() *datafiles.Pairing {
	return cmp.Or(r.snaps.recorded, r.logs.recorded)
}

// zookeeperData returns the path of ZooKeeper's data, or "".
func (r *recovery) zookeeperData() string { return cmp.Or(r.snaps.zookeeper, r.logs.zookeeper) }

// marked reports whether a marker allows a start with whatever the directories hold. Without one,
// only the operator can know which files are the right ones.
func (f startCondition) marked() bool { return f.initialize || f.mustSync }

// unexplainedAbsence reports whether neither directory has a log, and no marker allows that.
func (f startCondition) unexplainedAbsence() bool { return !f.hasLog && !f.misplaced && !f.marked() }

// hadLog reports whether there is evidence of an earlier log.
func (f startCondition) hadLog() bool { return f.former != formerUnknown || f.snapshots }

// foreign reports whether the log is that of another server, in a case where its promises matter.
func (f startCondition) foreign() bool { return f.otherOwner && !f.unused && !f.alone && !f.ranAlone }

// usable reports whether there is a log that the server may start from.
func (f startCondition) usable() bool {
	return f.hasLog && (f.marked() || (!f.endLost && !f.otherLog && !f.foreign()))
}

// silent reports whether the header that this start writes, if any, keeps the server from voting
// until a leader has synced it.
func (f startCondition) silent() bool {
	if f.initialize {
		return false // the operator vouches for the data
	}
	if !f.hasLog {
		return f.mustSync || !f.autocreate // the promises may have been lost with the log
	}
	if f.mustSync && !f.alone {
		return true // a sole voter, in contrast, has no leader to wait for
	}
	return f.wasSilent
}

// fallsSilent reports whether this start takes the vote from a log that had it.
func (f startCondition) fallsSilent() bool { return f.silent() && !f.wasSilent }

// startRule is one row of the table of starts.
type startRule struct {
	name    string
	matches func(f startCondition) bool
	apply   func(r *recovery) error
	adopt   bool // makeDurable calls adoptLog, once nothing else can refuse the start
}

// startRules decides whether the log is created, continued, adopted or refused. Exactly one row
// matches any startCondition.
var startRules = []startRule{
	{
		// The operator has added dataLogDir to the configuration. No marker overrides this.
		name:    "log in the snapshot directory",
		matches: func(f startCondition) bool { return !f.hasLog && f.misplaced },
		apply:   (*recovery).rejectMisplacedLog,
	},
	{
		name:    "log in another directory",
		matches: func(f startCondition) bool { return f.unexplainedAbsence() && f.former == formerElsewhere },
		apply:   (*recovery).rejectChangedLogDir,
	},
	{
		name: "lost log",
		matches: func(f startCondition) bool {
			return f.unexplainedAbsence() && f.hadLog() && f.former != formerElsewhere
		},
		apply: (*recovery).rejectLostLog,
	},
	{
		name:    "ZooKeeper's data",
		matches: func(f startCondition) bool { return f.unexplainedAbsence() && !f.hadLog() && f.zookeeper },
		apply:   (*recovery).rejectZooKeeperData,
	},
	{
		name: "new log",
		matches: func(f startCondition) bool {
			return !f.hasLog && !f.misplaced && (f.marked() || (!f.hadLog() && !f.zookeeper))
		},
		apply: (*recovery).create,
	},
	{
		name:    "lost end",
		matches: func(f startCondition) bool { return f.hasLog && !f.marked() && f.endLost },
		apply:   (*recovery).rejectLostEnd,
	},
	{
		name:    "other log",
		matches: func(f startCondition) bool { return f.hasLog && !f.marked() && !f.endLost && f.otherLog },
		apply:   (*recovery).rejectOtherLog,
	},
	{
		name: "other server",
		matches: func(f startCondition) bool {
			return f.hasLog && !f.marked() && !f.endLost && !f.otherLog && f.foreign()
		},
		apply: (*recovery).rejectOtherServer,
	},
	{
		name:    "copied log",
		matches: func(f startCondition) bool { return f.usable() && f.otherOwner },
		apply:   (*recovery).keepLog,
		adopt:   true,
	},
	{
		// The marker is removed, so the log must remember it.
		name:    "own log that needs a sync",
		matches: func(f startCondition) bool { return f.usable() && !f.otherOwner && f.fallsSilent() },
		apply:   (*recovery).keepLog,
		adopt:   true,
	},
	{
		name:    "own log",
		matches: func(f startCondition) bool { return f.usable() && !f.otherOwner && !f.fallsSilent() },
		apply:   (*recovery).keepLog,
	},
}

// rule returns the row of startRules that matches f.
func (f startCondition) rule() *startRule {
	for i := range startRules {
		if startRules[i].matches(f) {
			return &startRules[i]
		}
	}
	panic(fmt.Sprintf("log: no rule for %+v", f))
}
