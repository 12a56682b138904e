package storage

import (
	"context"
	"errors"
	"io"
	"time"

	"quoll/internal/flow"
	"quoll/log"
	"quoll/zab"
)

// A repair writes a snapshot and fills the quarantine, which a failing disk must not turn into a
// loop. The pause after each doubles, and starts over after a day without one.
const (
	firstRepairPause   = 10 * time.Second
	longestRepairPause = time.Hour
	longestUrgentPause = time.Minute
	repairsForgotten   = 24 * time.Hour
)

// rollDelay is the time between ending a corrupt segment and its repair. Its last transactions commit
// meanwhile, and a running `quoll archive` copies them.
const rollDelay = 2 * time.Second

// repairStep is what a repairSchedule asks for.
type repairStep int

const (
	noStep repairStep = iota
	rollStep
	snapshotStep
)

// repairSchedule decides when to repair. It does no I/O.
type repairSchedule struct {
	notBefore time.Time
	last      time.Time     // of the last snapshotStep
	pause     time.Duration // that followed it
	rolled    bool          // a rollStep has followed it
	alarms    int64         // corrupt files that had been found by then
	urgent    bool          // a deleted file awaits repair
}

// hurry starts the pauses over, and keeps them short until all is repaired. Deleted files fill no
// quarantine, and memory may hold the only copy.
func (r *repairSchedule) hurry() {
	if !r.urgent {
		r.pause = 0
		r.skipPause()
	}
	r.urgent = true
}

// skipPause ends the pause after a repair, but not the delay after a rollStep.
func (r *repairSchedule) skipPause() {
	if !r.rolled {
		r.notBefore = time.Time{}
	}
}

// next returns the step that is due. applied is the zxid of the tree, and alarms counts the corrupt
// files found so far. Each gets a snapshot, even one that cannot cover it yet: learners then sync
// without it, and may be needed to commit the rest.
func (r *repairSchedule) next(now time.Time, h log.Health, applied zab.Zxid, alarms int64) repairStep {
	r.urgent = r.urgent && h.Corrupt > 0
	switch {
	case h.Corrupt == 0 || applied == 0 || now.Before(r.notBefore):
		return noStep
	case applied < h.RepairAt && alarms == r.alarms && !h.RollDue:
		return noStep
	case h.RollDue && !r.rolled:
		r.rolled, r.notBefore = true, now.Add(rollDelay)
		return rollStep
	}
	if now.Sub(r.last) >= repairsForgotten {
		r.pause = 0
	}
	r.pause = min(max(2*r.pause, firstRepairPause), longestRepairPause)
	if r.urgent {
		r.pause = min(r.pause, longestUrgentPause)
	}
	r.last = now
	r.notBefore = now.Add(r.pause)
	r.rolled = false
	r.alarms = alarms
	return snapshotStep
}

// tickRepair starts the checks and repairs that the log's health calls for.
func (s *Store) tickRepair(now time.Time) {
	deleted := s.scrub.deleted.Swap(false) // first, so that the health includes that file
	h, opts := s.scrub.log.Health(), s.scrub.opts
	s.scrub.corrupt.Store(int64(h.Corrupt))
	if h.Suspects {
		flow.Signal(s.scrub.suspects)
	}
	if s.dirs != nil && s.dirs.adopted.Swap(false) {
		s.repairs = repairSchedule{urgent: true} // earlier failures say nothing about this directory
		opts.Adopted()
	}
	if deleted {
		s.repairs.hurry()
	}
	if s.failed {
		s.repairs.alarms = 0 // they still need their snapshot
	}
	if !s.repairDue {
		switch s.repairs.next(now, h, opts.Live().Applied(), opts.Metrics.BadChecksums.Load()) {
		case rollStep:
			flow.Signal(s.rollDue)
		case snapshotStep:
			s.repairDue = true
		case noStep: // nothing is due
		}
	}
	if s.repairDue {
		s.begin()
	}
}

// CorruptFiles returns how many files awaited repair at the last Tick, plus the replaced
// directories. It is safe for concurrent use.
func (s *Store) CorruptFiles() int64 {
	return s.scrub.corrupt.Load() + int64(len(s.ReplacedDirectories()))
}

// RepairPending reports whether files await a repair for which the directories are in place. It is
// safe for concurrent use.
func (s *Store) RepairPending() bool {
	return s.scrub.corrupt.Load() > 0 && len(s.ReplacedDirectories()) == 0
}

// ExpediteRepair makes the next Tick start a pending repair, however recent the last one is.
func (s *Store) ExpediteRepair() { s.repairs.skipPause() }

// roll ends the current segment if it is corrupt. If it cannot create another, it leaves that to the
// next repair, because writes can continue in the space that the segment has reserved.
func (w *writer) roll(ctx context.Context) error {
	err := w.opts.Directories.check(w.opts.Config.DataLogDir)
	if err == nil {
		err = w.log.Roll()
	}
	if err != nil && w.log.Err() == nil {
		w.opts.Logger.Error("failed to start a new log segment in place of a corrupt file; the next repair retries", "err", err)
		return nil
	}
	if err != nil {
		return err
	}
	return w.write(ctx, nil)
}

// create writes the snapshot at z, as part of a repair if one was due when it began.
func (n *snapshotter) create(z zab.Zxid, write func(io.Writer) error) error {
	if err := n.opts.Directories.check(n.opts.Config.DataDir); err != nil {
		return err // waiting would keep the view, and with it a second copy of the tree
	}
	if !n.repairing {
		return n.log.CreateSnapshot(z, write)
	}
	done, err := n.log.Repair(z, write, log.RepairHooks{
		Event: n.opts.RepairEvent(z),
		Announce: func(horizon zab.Zxid) error {
			return n.opts.BeforePurge(Purge{Snapshot: z, Repair: true, Horizon: horizon})
		},
	})
	if !done.Snapshot || n.log.Err() != nil {
		return errors.Join(err, n.log.Err())
	}
	if left := n.log.Health().Corrupt; left > 0 || err != nil {
		n.opts.Logger.Warn("corrupt files are not fully repaired; the server continues once a snapshot can cover the rest",
			"zxid", z, "left", left, "quarantined", done.Quarantined, "err", err)
		return nil
	}
	n.opts.Metrics.Repairs.Add(1)
	n.opts.Logger.Warn("corrupt files repaired", "zxid", z, "quarantined", done.Quarantined)
	return nil
}
