// Package storage runs the disk side of a server: it writes the log with group commit, takes and
// purges snapshots, exchanges snapshots with other servers, and finds and repairs corrupt files.
// Package log defines the files.
//
// Invariants:
//   - A message that promises durability is sent, and Durable advances, only after the fsync that
//     covers every record appended before it (R1).
//   - A failed write or fsync is fatal (R20). A full disk is not: the writer retries, and
//     acknowledges nothing until it succeeds.
//   - Files are written only in the directories that the server opened, whatever their paths lead
//     to later. The exceptions are those of log.CheckDirectory.
//   - Transactions that are not yet durable occupy a bounded amount of memory. At the bound, Admit
//     applies backpressure to the links.
//   - The tree may be ahead of the durable log, but snapshots and the commit position never are
//     (R16).
//   - At most one snapshot is written at a time, from a frozen view of the tree at exactly one zxid
//     (R17). A requested snapshot includes everything applied before the request.
//   - The Replica gives up a part of the log before a purge removes it, so no sync starts there.
//   - A received snapshot must hold the tree of the zxid it was announced with. It replaces the
//     live tree only when the event loop takes it (R10).
//   - The commit position reaches the disk within a second of being applied and durable, and never
//     delays a write. It is trusted only if the log holds exactly the transaction that it names.
//
// Unless its comment says otherwise, a method may be called only by the server's event loop.
package storage

import (
	"context"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"quoll/config"
	"quoll/log"
	"quoll/replica"
	"quoll/transport/metrics"
	"quoll/tree"
	"quoll/zab"
)

// Options connects a Store to its server. All callbacks but Live and Adopted run on
// background goroutines.
type Options struct {
	Config     *config.Config // for the data directory and the snapshot and purge settings
	Tree       tree.Options   // for the trees of received snapshots
	Views      replica.ViewTable
	Metrics    *metrics.Set
	WriteTimes *metrics.WriteTimes
	Logger     *slog.Logger

	// Directories is the file system under the log, or nil if that is not the real one.
	Directories *Directories

	// Live returns the tree that transactions are applied to. Only the event loop calls it.
	Live func() *tree.Tree
	// Adopted reports that the small files in the directories may have been deleted.
	Adopted func()
	// Send sends a message whose records have become durable.
	Send func(zab.Envelope)
	// Synced reports that Durable has something new. No lock is held, so it may run a turn.
	Synced func()
	// DiskFull reports that the disk has filled up, or has free space again.
	DiskFull func(full bool)
	// BeforePurge must have the event loop call Purge.Announce, and wait for that. It fails only if
	// the server is stopping.
	BeforePurge func(Purge) error
	// RepairEvent returns a log.Options.QuarantineEvent for the files that the snapshot at z replaces.
	RepairEvent func(z zab.Zxid) func() (string, error)
	// SnapshotDone must arrange for the event loop to call FinishSnapshot.
	SnapshotDone func(*Snapshot)
	// Fail reports an error that the server cannot survive.
	Fail func(error)
}

// Store writes one server's log and snapshots.
type Store struct {
	writer
	snapshotter
	receiver
	commits commitRecorder
	stall   stallWatch
	end     logEnd
	scrub   scrubber
	repairs repairSchedule
	dirs    *Directories

	rescuing atomic.Bool
}

// New returns a Store for an open log. The caller closes the log after Run has returned.
func New(l *log.Log, opts Options) *Store {
	s := &Store{receiver: receiver{log: l, opts: &opts}, dirs: opts.Directories}
	s.commits = commitRecorder{disk: opts.Config.FS, dir: opts.Config.DataDir, logger: opts.Logger, changed: make(chan struct{}, 1)}
	s.commits.urgent, s.commits.maxBytes = make(chan struct{}, 1), opts.Config.MemoryLimit/32
	s.stall = stallWatch{threshold: opts.Config.FsyncWarning, logger: opts.Logger}
	s.writer.init(l, &opts)
	s.snapshotter.init(l, &opts)
	s.scrub.init(l, &opts)
	if s.dirs != nil {
		s.dirs.scrub.Store(&s.scrub)
	}
	return s
}

// Run does the background work until ctx ends. It runs on its own goroutine.
func (s *Store) Run(ctx context.Context) {
	var wg sync.WaitGroup
	wg.Go(func() { s.writer.run(ctx) })
	wg.Go(func() { s.prepareSegments(ctx) })
	wg.Go(func() { s.commits.run(ctx, &s.end) })
	wg.Go(func() { s.scrub.scrubDaily(ctx) })
	wg.Go(func() { s.scrub.checkSuspects(ctx) })
	wg.Go(func() { s.dirs.watch(ctx) })
	s.snapshotter.run(ctx, &s.end)
	wg.Wait()
}

// EndTurn ends a turn of the event loop, after which the log is durable up to lastDurable.
func (s *Store) EndTurn(lastDurable zab.Zxid) {
	s.releaseConsumed()
	s.end.set(lastDurable)
}

// AwaitDurable blocks until the transaction z is in the log on disk, or ctx ends. It is
// safe for concurrent use.
func (s *Store) AwaitDurable(ctx context.Context, z zab.Zxid) error { return s.end.await(ctx, z) }

// Tick does the periodic work. Only the event loop calls it.
func (s *Store) Tick(now time.Time) {
	s.stall.observe(now, s.Appended(), s.durable.Load())
	s.snapshotter.Tick(now)
	s.tickRepair(now)
}

// Stalled returns how long the log write in progress had taken at the last Tick, or 0 if there was
// none. It is safe for concurrent use.
func (s *Store) Stalled() time.Duration { return time.Duration(s.stall.elapsed.Load()) }

// Applied reports that txns, which are committed, have been applied to the tree. It starts a
// snapshot if one is due.
func (s *Store) Applied(txns []zab.Txn) {
	if len(txns) > 0 {
		s.commits.note(txns[len(txns)-1])
		s.commits.count(txns)
	}
	s.count(txns)
}

// Flush writes the log's backlog and then the final commit position. Call it after Run and the
// event loop have returned.
func (s *Store) Flush() {
	if txn := s.commits.next(); s.drain() || txn.Zxid <= s.end.zxid {
		s.commits.record(txn)
	}
	inPlace := s.dirs.checkAll() // marks what was deleted or replaced since the last check
	if corrupt := s.scrub.log.CorruptFiles(); (!inPlace || len(corrupt) > 0) && !s.NeedsRescue() {
		s.scrub.opts.Logger.Error("stopping before these paths are repaired or put back: the next start may not "+
			"find all acknowledged writes", "paths", append(s.ReplacedDirectories(), corrupt...))
	}
}
