package server

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"time"

	"quoll/internal/flow"
	"quoll/log"
	"quoll/replica"
	"quoll/zab"
)

// diskFullRetry is the time between two attempts to write to a full disk.
const diskFullRetry = 200 * time.Millisecond

// disk is the goroutine that writes the log. While one fsync runs, new records are queued and share the next one.
// Messages that promise durability are sent by this goroutine after the fsync that makes them true (R1).
type disk struct {
	s   *Server
	log *log.Log

	mu      sync.Mutex
	records []zab.Record
	bytes   int            // of records, in memory
	waiting []zab.Envelope // messages to send when all records so far are durable
	last    uint64         // number of the last record that was queued

	wake    chan struct{} // records or messages were queued
	synced  chan struct{} // the log has grown, and may need its next segment
	moved   chan struct{} // durable has grown
	durable atomic.Uint64 // number of the last record on disk
}

func newDisk(l *log.Log, s *Server) *disk {
	return &disk{s: s, log: l, wake: make(chan struct{}, 1), moved: make(chan struct{}, 1), synced: make(chan struct{}, 1)}
}

// append queues records, and messages that may be sent when these records are durable. It never waits.
func (d *disk) append(records []zab.Record, after []zab.Envelope) {
	if len(records) == 0 && len(after) == 0 {
		return
	}
	n := 0
	for i := range records {
		n += records[i].Size()
	}
	d.s.unsynced.Add(n)
	d.mu.Lock()
	d.bytes += n
	d.records = append(d.records, records...)
	d.last += uint64(len(records))
	d.waiting = append(d.waiting, after...)
	d.mu.Unlock()
	flow.Signal(d.wake)
}

func (d *disk) run(ctx context.Context) {
	var records []zab.Record
	var after []zab.Envelope
	for {
		select {
		case <-ctx.Done():
			return
		case <-d.wake:
		}
		d.mu.Lock()
		records, d.records = d.records, records[:0]
		after, d.waiting = d.waiting, after[:0]
		last, n := d.last, d.bytes
		d.bytes = 0
		d.mu.Unlock()
		if len(records) > 0 {
			if err := d.write(ctx, records); err != nil {
				d.s.fail(err)
				return
			}
			d.s.writeTimes.Written(last, time.Now()) // before the loop can know of it
			d.durable.Store(last)
		}
		for _, env := range after { // before anything else, because a commit may wait for them
			d.s.links.Send(env)
		}
		if len(records) > 0 {
			d.s.unsynced.Add(-n)
			flow.Signal(d.moved)
			if d.log.PrepareDue() {
				flow.Signal(d.synced)
			}
		}
		clear(records)
		clear(after)
		if len(d.wake) == 0 {
			if err := d.log.Idle(); err != nil {
				d.s.fail(err)
				return
			}
		}
	}
}

// prepare creates the next segments of the log before they are needed.
func (d *disk) prepare(ctx context.Context) {
	for {
		select {
		case <-ctx.Done():
			return
		case <-d.synced:
		}
		if err := d.log.Prepare(); err != nil && ctx.Err() == nil {
			d.s.fail(err)
			return
		}
	}
}

// write makes records durable. When the disk is full it waits and tries again, and nothing is acknowledged meanwhile.
// Any other error ends the server (R20): nobody knows what a failed fsync left on the disk.
func (d *disk) write(ctx context.Context, records []zab.Record) error {
	if err := d.log.Append(records); err != nil {
		return err
	}
	full := false
	for {
		err := d.log.Sync()
		if err == nil {
			if full {
				d.s.logger.Info("disk has room again, writes are accepted")
				d.s.post(event{Input: replica.Input{Kind: replica.DiskIsFull, Yes: false}})
			}
			return nil
		}
		if _, noRoom := errors.AsType[*log.FullError](err); !noRoom {
			return err
		}
		if !full {
			full = true
			d.s.logger.Error("disk is full: writes are refused until there is room; a member of an ensemble gives up its role meanwhile", "err", err)
			d.s.post(event{Input: replica.Input{Kind: replica.DiskIsFull, Yes: true}})
		}
		select {
		case <-ctx.Done():
			return err
		case <-time.After(diskFullRetry):
		}
	}
}

// synced is called after each fsync and warns when one was slow: then sessions may end.
func (s *Server) synced(e log.SyncEvent) {
	s.metrics.Fsyncs.Time(e.Sync, 1)
	s.metrics.FsyncRecords.Add(int64(e.Records), 1)
	if e.Write+e.Sync >= s.cfg.FsyncWarning {
		s.metrics.SlowFsyncs.Add(1)
		s.logger.Warn("the log's disk is slow", "write", e.Write, "fsync", e.Sync, "bytes", e.Bytes, "records", e.Records)
	}
}
