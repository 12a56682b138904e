package log

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"path"
	"slices"

	"github.com/klauspost/compress/zstd"

	"quoll/zab"
)

// This file replaces corrupt files with a snapshot of the state in memory. The result is what a
// purge could have left, so every release opens it. Each step only adds to what a restart finds, or
// takes away what a verified, durable snapshot has made redundant:
//
//  1. Roll ends a corrupt segment. The next one's header repeats the epochs and the history.
//  2. Repair writes a snapshot, reads it back, and only then gives it its name.
//  3. It reads the corrupt files once more, and the header after the corrupt segment.
//  4. It quarantines the corrupt segment and, since the log may have no gap, all before it, oldest
//     first. Until the last has moved, Open rejects the log as it did before.

// currentIsCorrupt reports whether the segment being written is corrupt. The caller holds mu.
func (l *Log) currentIsCorrupt() bool {
	return l.findings.isCorrupt(fileID{segment: l.current.sequence})
}

// lastTxnUpTo returns the history's last transaction in the segments up to sequence, or 0 if they
// hold none. The caller holds mu.
func (l *Log) lastTxnUpTo(sequence uint64) zab.Zxid {
	for _, e := range slices.Backward(l.state.branch.extents) {
		if e.segment.sequence <= sequence {
			return e.last
		}
	}
	return 0
}

// Roll makes the next Sync start a new segment if the current one is corrupt. Only the log writer
// calls it. After an error the log continues in the current segment, unless Err reports it.
func (l *Log) Roll() error {
	l.spareMu.Lock()
	defer l.spareMu.Unlock()
	l.mu.Lock()
	due, err := l.currentIsCorrupt() && l.pending.records == 0, l.err
	l.mu.Unlock()
	if err != nil || !due {
		return err
	}
	err = l.ensureSpare(l.current.sequence+1, nonfatalError)
	if err != nil {
		return err
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.current.ended = true
	l.append(&zab.Record{Kind: zab.RecordAcceptedEpoch, Epoch: l.state.accepted}) // a block needs a record
	return nil
}

// RepairHooks connects a Repair to its server.
type RepairHooks struct {
	// Event is as Options.QuarantineEvent.
	Event func() (string, error)
	// Announce is called once the snapshot is durable, and before any segment moves. The server must
	// stop reading the log up to horizon, which has bad blocks even if it cannot move yet. An error
	// ends the repair.
	Announce func(horizon zab.Zxid) error
}

// Repaired describes how far a Repair got.
type Repaired struct {
	Snapshot    bool     // the snapshot is durable
	Quarantined []string // new paths
}

// Repair is CreateSnapshot for a log with corrupt files. It verifies the snapshot and quarantines
// the files that it covers. The others stay for a later call: the current segment, and any that
// holds transactions after z. The result is valid even with an error, after which the caller must
// check Err. Repair is safe for concurrent use.
func (l *Log) Repair(z zab.Zxid, write func(io.Writer) error, hooks RepairHooks) (r Repaired, err error) {
	quarantine := &Options{FS: l.fs, QuarantineEvent: hooks.Event}
	temporary, err := l.storeVerified(z, write)
	if err != nil {
		return r, err
	}

	l.mu.Lock()
	copyable := isCorruption(l.findings.corrupt[fileID{snapshot: z}]) // a corrupt namesake that can be read
	l.mu.Unlock()
	var copyErr error // the new snapshot matters more than a copy of the corrupt one
	if copyable {
		copyErr = l.copyToQuarantine(z, quarantine, &r)
	}
	err = l.publish(z, temporary, false)
	if err != nil {
		return r, err
	}
	r.Snapshot = true

	horizon := l.planRepair(z, z).horizon
	err = hooks.Announce(horizon)
	if err != nil {
		return r, err
	}

	err = l.clearRecovered()
	if err != nil {
		return r, err
	}

	l.namesMu.Lock() // keeps Purge from removing anything, including the new snapshot
	defer l.namesMu.Unlock()
	plan := l.planRepair(z, horizon)
	err = l.quarantineSegments(plan.segments, quarantine, &r)
	for _, old := range plan.snapshots {
		if l.Err() == nil {
			err = errors.Join(err, l.quarantineFile(fileID{snapshot: old}, quarantine, &r))
		}
	}
	return r, errors.Join(copyErr, err)
}

// clearRecovered drops the findings about files that are intact again, as they are when a volume
// has come back.
func (l *Log) clearRecovered() error {
	for _, id := range l.corruptFiles() {
		switch err := l.verify(id, nil); {
		case isShortage(err):
			return fmt.Errorf("log: reread %s: %w", l.pathOf(id), err)
		case err == nil && !l.displaced(l.fs, id):
			l.mu.Lock()
			delete(l.findings.corrupt, id)
			l.mu.Unlock()
		}
	}
	return nil
}

// storeVerified writes a snapshot under a temporary name, which it returns, and reads it back.
func (l *Log) storeVerified(z zab.Zxid, write func(io.Writer) error) (string, error) {
	enc := encoders.Get().(*zstd.Encoder)
	temporary, err := l.store(z, func(f *snapshotFile) error { return encodeSnapshot(f, z, enc, write) })
	if err != nil {
		return "", err
	}
	encoders.Put(enc)
	err = l.readBack(temporary, z)
	if err != nil {
		_ = l.fs.Remove(temporary) // Open removes it otherwise
		return "", fmt.Errorf("log: read back %s: %w", temporary, err)
	}
	return temporary, nil
}

// readBack verifies a snapshot file as the disk has it.
func (l *Log) readBack(name string, z zab.Zxid) error {
	return l.reread(name, nil, func(r io.ReaderAt, size int64) error {
		return checkFile(io.NewSectionReader(r, 0, size), z, size)
	})
}

// copyToQuarantine keeps a corrupt snapshot that is about to be overwritten. Moving it would leave
// a moment without a file of that name.
func (l *Log) copyToQuarantine(z zab.Zxid, quarantine *Options, r *Repaired) error {
	name := snapshotName(z)
	to, err := quarantine.quarantinePath(l.opts.SnapDir, name)
	if err == nil {
		err = l.reread(path.Join(l.opts.SnapDir, name), nil, func(from io.ReaderAt, size int64) error {
			_, failure := newSnapshotFile(l.fs, to, func(f *snapshotFile) error {
				_, cerr := io.Copy(f, io.NewSectionReader(from, 0, size))
				return cerr
			})
			return failure
		})
	}
	if err == nil {
		err = l.fs.SyncDir(path.Dir(to))
	}
	if err != nil {
		return fmt.Errorf("log: copy %s to the quarantine: %w", name, err)
	}
	r.Quarantined = append(r.Quarantined, to)
	return nil
}

// repairPlan lists the files that a snapshot lets a repair quarantine.
type repairPlan struct {
	segments  []uint64 // the start of the log, up to a corrupt segment
	snapshots []zab.Zxid
	horizon   zab.Zxid
}

// planRepair decides what the snapshot at z covers, among the transactions up to limit, which is at
// most z. That stays true while namesMu is held: z is committed, so no truncation reaches it, and an
// installation needs no older file.
func (l *Log) planRepair(z, limit zab.Zxid) (p repairPlan) {
	l.mu.Lock()
	defer l.mu.Unlock()
	b, corrupt := &l.state.branch, l.findings.isCorrupt
	p.horizon = min(b.horizon, z)
	if l.err != nil || !slices.Contains(l.usableSnapshots(), z) {
		return p
	}
	// A restart must find z in the history, so wait for records that would change that.
	settled := !l.pending.affectsRetention && l.state.installing == nil
	var covered []uint64
	for _, s := range l.segments {
		covered = append(covered, s.sequence)
		if !corrupt(fileID{segment: s.sequence}) {
			continue
		}
		last := l.lastTxnUpTo(s.sequence)
		p.horizon = max(p.horizon, min(last, z))
		if settled && last <= limit && s != l.current {
			p.segments = covered
		}
	}
	for _, old := range l.snaps {
		if settled && old < z && corrupt(fileID{snapshot: old}) && !slices.Contains(l.received, old) {
			p.snapshots = append(p.snapshots, old)
		}
	}
	return p
}

// quarantineSegments moves the first segments of the log. The caller holds namesMu.
func (l *Log) quarantineSegments(sequences []uint64, quarantine *Options, r *Repaired) error {
	if len(sequences) == 0 {
		return nil
	}
	next := fileID{segment: sequences[len(sequences)-1] + 1}
	err := l.reread(l.pathOf(next), nil, func(file io.ReaderAt, size int64) error {
		_, failure := checkHeader(file, next.segment, size)
		return failure
	})
	if err != nil {
		l.suspect(next, err)
		return fmt.Errorf("log: the epochs must be readable in %s: %w", l.pathOf(next), err)
	}
	err = l.writeDirectoriesLocked()
	if err != nil && !isFull(err) { // as in Purge
		return err
	}
	err = l.removePurged()
	if err != nil { // segments that a purge has left would precede a gap
		return err
	}

	// So would those that only a copy of the directory still has.
	names, err := l.fs.List(l.opts.Dir)
	if err != nil {
		return fmt.Errorf("log: list directory %s: %w", l.opts.Dir, err)
	}
	var older []uint64
	for _, name := range names {
		if sequence, ok := parseSegmentName(name); ok && sequence < sequences[0] {
			older = append(older, sequence)
		}
	}
	for _, sequence := range append(older, sequences...) {
		err = l.quarantineFile(fileID{segment: sequence}, quarantine, r)
		if err != nil {
			return err
		}
	}
	return nil
}

// quarantineFile durably moves a snapshot or the oldest segment out of the log. Readers that have it
// open are not disturbed. The caller holds namesMu.
func (l *Log) quarantineFile(id fileID, quarantine *Options, r *Repaired) error {
	from := l.pathOf(id)
	dir := path.Dir(from)
	var to string
	_, err := l.fs.Stat(from)
	if !errors.Is(err, fs.ErrNotExist) { // a deleted file leaves no empty event in the quarantine
		to, err = quarantine.quarantinePath(dir, path.Base(from))
	}
	if err == nil {
		err = l.fs.Rename(from, to)
	}

	if err != nil {
		// The operator may have removed it, or the rename may have taken effect anyway.
		if _, serr := l.fs.Stat(from); !errors.Is(serr, fs.ErrNotExist) {
			return fmt.Errorf("log: quarantine %s: %w", from, err)
		}
	} else {
		r.Quarantined = append(r.Quarantined, to)
		if err := l.fs.SyncDir(path.Dir(to)); err != nil {
			return l.fail("sync", path.Dir(to), err)
		}
	}
	if err := l.fs.SyncDir(dir); err != nil {
		return l.fail("sync", dir, err)
	}

	l.mu.Lock()
	defer l.mu.Unlock()
	if s := l.segmentAt(id.segment); s != nil {
		l.unref(s)
		l.segments = slices.Clone(l.segments[1:])
		l.state.branch.dropOldest(func(other *segment) bool { return other != s })
	}
	l.snaps = slices.DeleteFunc(l.snaps, func(z zab.Zxid) bool { return id == fileID{snapshot: z} })
	return nil
}
