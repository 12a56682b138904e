package storage

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"math"
	"sync"
	"sync/atomic"
	"time"

	"quoll/internal/flow"
	"quoll/internal/memory"
	"quoll/log"
	"quoll/transport/metrics"
	"quoll/zab"
)

// MaxUnsynced bounds the bytes of transactions that are not on disk yet.
const MaxUnsynced = 32 << 20

// diskFullRetry is the interval between attempts to write to a full disk.
const diskFullRetry = 200 * time.Millisecond

// writer writes the log with group commit: records that arrive during one fsync share the next.
type writer struct {
	log      *log.Log
	opts     *Options
	unsynced flow.Budget

	mu      sync.Mutex
	records []zab.Record
	bytes   int            // memory held by records
	waiting []zab.Envelope // to send once all records so far are durable
	last    uint64         // sequence number of the last queued record
	extras  extras

	wake       chan struct{} // records or messages were queued
	prepareDue chan struct{} // the log needs its next segment
	rollDue    chan struct{} // the current segment is corrupt
	durable    atomic.Uint64 // sequence number of the last record on disk

	// Used only by the event loop.
	reported uint64 // the last value that Durable returned
	taken    int    // admitted bytes that the current turn has consumed
}

// extras is what a batch asks of the log besides its records.
type extras struct {
	watermarks      *zab.Watermarks // nil if they are unchanged
	watermarksFirst bool
	forceSync       bool
}

func (e *extras) add(a *zab.Actions) {
	e.watermarks = cmp.Or(a.Watermarks, e.watermarks)
	e.watermarksFirst = e.watermarksFirst || a.WatermarksFirst
	e.forceSync = e.forceSync || a.ForceSync
}

func (e *extras) passTo(l *log.Log) {
	if e.watermarks != nil {
		l.SetWatermarks(*e.watermarks, e.watermarksFirst)
	}
	if e.forceSync {
		l.ForceSync()
	}
}

func (w *writer) init(l *log.Log, opts *Options) {
	w.log, w.opts = l, opts
	w.wake, w.prepareDue = make(chan struct{}, 1), make(chan struct{}, 1)
	w.rollDue = make(chan struct{}, 1)
	w.unsynced.Init(memory.Limit(opts.Config.MemoryLimit).Scale(MaxUnsynced))
}

// Append queues the records and the watermarks of a turn, and the messages to send once they are
// durable. It never blocks.
func (w *writer) Append(a *zab.Actions) {
	records, after := a.Persist, a.AfterSync
	if len(records) == 0 && len(after) == 0 && a.Watermarks == nil {
		return
	}
	n := 0
	for i := range records {
		n += records[i].Size()
	}
	w.unsynced.Add(n)
	w.mu.Lock()
	w.bytes += n
	w.records = append(w.records, records...)
	w.last += uint64(len(records))
	w.waiting = append(w.waiting, after...)
	w.extras.add(a)
	w.mu.Unlock()
	flow.Signal(w.wake)
}

// Appended returns the number of records appended so far.
func (w *writer) Appended() uint64 { return w.last }

// Durable returns the number of durable records, and whether it has grown since the last call.
func (w *writer) Durable() (n uint64, grown bool) {
	n = w.durable.Load()
	grown, w.reported = n > w.reported, n
	return n, grown
}

// Admit accounts for n bytes of transactions read from a link. It blocks while MaxUnsynced bytes
// are waiting for the disk, or until stop is closed. It is safe for concurrent use.
func (w *writer) Admit(n int, stop <-chan struct{}) {
	if n > 0 {
		w.unsynced.Wait(math.MaxInt64, stop, nil) // zab.Peer detects a hung disk
		w.unsynced.Add(n)
	}
}

// Consume notes that the current turn has processed n admitted bytes.
func (w *writer) Consume(n int) { w.taken += n }

// releaseConsumed releases the bytes that a turn has consumed. Those that it appended stay counted
// until they are durable.
func (w *writer) releaseConsumed() {
	w.unsynced.Add(-w.taken)
	w.taken = 0
}

// Unsynced returns the bytes that count against MaxUnsynced. It is safe for concurrent use.
func (w *writer) Unsynced() int { return w.unsynced.Used() }

func (w *writer) run(ctx context.Context) {
	var records []zab.Record
	var after []zab.Envelope
	for {
		select {
		case <-ctx.Done():
			return
		case <-w.wake: // take the queue below
		case <-w.rollDue:
			if err := w.roll(ctx); err != nil {
				w.opts.Fail(err)
				return
			}
		}

		w.mu.Lock()
		records, w.records = w.records, records[:0]
		after, w.waiting = w.waiting, after[:0]
		last, n := w.last, w.bytes
		more := w.extras
		w.bytes, w.extras = 0, extras{}
		w.mu.Unlock()

		if err := w.store(ctx, records, &more, len(after) > 0); err != nil {
			w.opts.Fail(err)
			return
		}
		if len(records) > 0 {
			w.opts.WriteTimes.Written(last, time.Now()) // before the event loop can see the new value
			w.durable.Store(last)
		}

		for _, env := range after { // first, because a commit may be waiting for them
			w.opts.Send(env)
		}
		if len(records) > 0 {
			w.unsynced.Add(-n)
			w.opts.Synced()
			if w.log.PrepareDue() {
				flow.Signal(w.prepareDue)
			}
		}

		clear(records)
		clear(after)
		if len(w.wake) == 0 {
			records = flow.Shrink(records[:0])
			if err := w.log.Idle(); err != nil {
				w.opts.Fail(err)
				return
			}
		}
	}
}

// store writes one batch. A table is awaited only if records or messages depend on it.
func (w *writer) store(ctx context.Context, records []zab.Record, more *extras, hasMessages bool) (err error) {
	if len(records) > 0 || more.watermarks != nil {
		more.passTo(w.log)
		err = w.write(ctx, records)
	}
	if err == nil && hasMessages {
		err = w.log.AwaitWatermarks()
	}
	return err
}

// drain writes the records that are still queued after run has returned. It does nothing if run
// gave up on a write, and reports whether all records are durable.
func (w *writer) drain() bool {
	if w.durable.Load()+uint64(len(w.records)) != w.last {
		return false
	}
	w.extras.passTo(w.log) // the log stores a table by itself when it is closed
	if len(w.records) == 0 {
		return true
	}
	err := w.appendToLog(w.records)
	if err == nil {
		err = w.log.Sync()
	}
	if err != nil {
		w.opts.Logger.Warn("failed to flush the log; the next start fetches what is committed from the leader", "err", err)
	}
	return err == nil
}

// prepareSegments creates log segments before they are needed.
func (w *writer) prepareSegments(ctx context.Context) {
	for {
		select {
		case <-ctx.Done():
			return
		case <-w.prepareDue: // prepare one below
		}
		if err := w.log.Prepare(); err != nil && ctx.Err() == nil {
			w.opts.Fail(err)
			return
		}
	}
}

func (w *writer) appendToLog(records []zab.Record) error {
	if err := checkSizes(records); err != nil {
		return err
	}
	return w.log.Append(records)
}

// write makes records durable, retrying while the disk is full. Any other error is fatal (R20),
// because the contents of the file are unknown after a failed fsync.
func (w *writer) write(ctx context.Context, records []zab.Record) error {
	if err := w.appendToLog(records); err != nil {
		return err
	}
	full := false
	for {
		err := w.log.Sync()
		if err == nil {
			if full {
				w.opts.Logger.Info("disk has room again, writes are accepted")
				w.opts.DiskFull(false)
			}
			return nil
		}
		if _, noSpace := errors.AsType[*log.FullError](err); !noSpace {
			return err
		}
		if !full {
			full = true
			w.opts.Logger.Error("disk is full: writes are refused until space is freed, and an ensemble member steps down until then", "err", err)
			w.opts.DiskFull(true)
		}
		select {
		case <-ctx.Done():
			return err
		case <-time.After(diskFullRetry): // try again
		}
	}
}

// SyncObserver returns a log.Options.OnSync that records fsync metrics. It warns when a sync takes
// threshold or longer, because slow syncs can make sessions expire.
func SyncObserver(set *metrics.Set, threshold time.Duration, logger *slog.Logger) func(log.SyncEvent) {
	return func(e log.SyncEvent) {
		set.Fsyncs.Time(e.Sync, 1)
		set.FsyncRecords.Add(int64(e.Records), 1)
		if e.Write+e.Sync >= threshold {
			set.SlowFsyncs.Add(1)
			logger.Warn("the log's disk is slow", "write", e.Write, "fsync", e.Sync, "bytes", e.Bytes, "records", e.Records)
		}
	}
}
