package datadir

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"path"
	"slices"
	"time"

	"quoll/internal/data/layout"
	"quoll/log"
	"quoll/log/vfs"
	"quoll/zab"
)

// Archive continuously copies the log and the snapshots of a server, which may be running.
//
// An archive is a directory of runs. Each run has the form of a data directory and holds a gapless
// copy of one log. A new run starts when the server's log does not continue the last run: the
// server has started a new log, has purged segments that were not archived yet, or has a corrupt
// segment. On the local disk, only the owner can read its files.
type Archive struct {
	From Place
	FS   vfs.FS // the disk of Dir; nil: the local disk
	Dir  string

	run    string          // path of the current run; empty: not known yet
	newest string          // name of the segment that was copied last; empty: none
	tail   log.Tail        // how far it was copied
	snaps  map[string]bool // names of the snapshots that need no copying
	last   zab.Zxid
}

// Progress describes one round of archiving.
type Progress struct {
	Zxid  zab.Zxid // the last txn in the archive
	Bytes int64    // copied in this round
	Began string   // the run that this round started; empty: it continued one
}

// Copy archives whatever is new and makes it durable. After an error or a crash the next call
// resumes. Corruption in the server's files is an error, but Copy still archives all that it can
// reach.
func (a *Archive) Copy(ctx context.Context) (p Progress, err error) {
	began := time.Now() // compared with the times of txns, which are those of the wall clock
	a.FS = vfs.Private(cmp.Or(a.FS, vfs.OS()))
	opts := a.From.options()
	segments, err := log.Segments(opts.FS, opts.Dir)
	if err != nil {
		return p, err
	}
	if len(segments) == 0 {
		return p, fmt.Errorf("%w: no log.* in %s", ErrNoData, opts.Dir)
	}
	if layout.InUse(a.FS, a.Dir) {
		return p, fmt.Errorf("%s is a data directory: the archive needs a directory of its own", a.Dir)
	}
	err = a.chooseRun(opts, segments, &p)
	if err != nil {
		return p, err
	}
	var corruption error
	for {
		// Without a record, a write that a crash interrupts would look like a truncated copy.
		err = a.recordProgress(time.Time{})
		if err != nil {
			break
		}
		bad, serr := a.copySnapshots(ctx, opts, &p)
		err, corruption = serr, errors.Join(corruption, bad)
		if err == nil {
			err = a.copyLog(ctx, opts, segments, &p)
		}
		p.Zxid = a.last
		corrupt, ok := errors.AsType[*log.CorruptError](err)
		if !ok {
			break
		}
		segments = segmentsAfter(opts.FS, segments, corrupt.Segment)
		corruption = errors.Join(corruption, &skipError{corrupt}, a.recordProgress(time.Time{}))
		if len(segments) == 0 {
			return p, corruption
		}
		err = a.startRun(&p)
		if err != nil {
			break
		}
	}
	if err == nil {
		err = a.recordProgress(began)
	}
	return p, errors.Join(corruption, err)
}

// recordProgress notes how far the run goes and, unless until is zero, that it was complete at that time.
func (a *Archive) recordProgress(until time.Time) error {
	return layout.SetReach(a.FS, a.run, layout.Reach{Until: until, Segment: a.newest, End: a.tail.End})
}

// skipError reports corruption in the log that is being archived.
type skipError struct{ *log.CorruptError }

func (e *skipError) Error() string {
	return fmt.Sprintf("%s is corrupt at offset %d, after zxid %v (%v): later txns cannot be restored from the archive until "+
		"the server has started a new segment and written a snapshot; take a backup from another server, and run quoll fsck on this one",
		e.Segment, e.Offset, e.Last, e.Err)
}

func (e *skipError) Unwrap() error { return e.CorruptError }

// segmentsAfter returns the segments from the first one with a valid header after a corrupt segment.
func segmentsAfter(disk vfs.FS, segments []string, corrupt string) []string {
	for i, name := range segments {
		if path.Base(name) <= path.Base(corrupt) {
			continue
		}
		if _, err := log.ReadSegmentHeader(disk, name); err == nil {
			return segments[i:]
		}
	}
	return nil
}

// Run returns the path of the run that is being written.
func (a *Archive) Run() string { return a.run }

// chooseRun continues the newest run if possible, and otherwise starts a new one.
func (a *Archive) chooseRun(opts log.Options, segments []string, p *Progress) error {
	if a.run == "" {
		runs, err := layout.Runs(a.FS, a.Dir)
		err = ignoring(err, fs.ErrNotExist)
		if err != nil {
			return err
		}
		if len(runs) == 0 {
			return a.startRun(p)
		}
		if err := a.openRun(runs[len(runs)-1]); err != nil {
			a.run = ""
			return err
		}
		if a.newest == "" && len(a.snaps) > 0 { // snapshots alone do not identify which log they belong to
			return a.startRun(p)
		}
	}
	if ok, err := a.continues(opts, segments); ok || err != nil {
		return err
	}
	return a.startRun(p)
}

func ignoring(err, expected error) error {
	if errors.Is(err, expected) {
		return nil
	}
	return err
}

func isCorrupt(err error) bool { return errors.As(err, new(*log.CorruptError)) }

func ignoringCorruption(err error) error {
	if isCorrupt(err) {
		return nil
	}
	return err
}

// openRun makes run the current run and finds its end.
func (a *Archive) openRun(run string) error {
	a.run = run
	a.newest = ""
	a.tail = log.Tail{}
	a.snaps = map[string]bool{}
	a.last = 0
	segments, err := log.Segments(a.FS, run)
	snaps, serr := log.SnapshotFiles(a.FS, run)
	err = errors.Join(err, serr)
	if err != nil {
		return err
	}
	for _, name := range snaps {
		a.snaps[path.Base(name)] = true
	}
	for _, name := range slices.Backward(segments) {
		s, rerr := log.ReadSegmentFile(a.FS, name, trackLastZxid(&a.last))
		if s != nil {
			a.newest = path.Base(name)
			a.tail = s.Tail
			a.last = cmp.Or(a.last, s.Last)
			return ignoringCorruption(rerr) // a crash interrupted the copy
		}
		if !isCorrupt(rerr) {
			return rerr
		}
		_, err = log.Aside(a.FS, run, path.Base(name))
		if err != nil { // not even its header was copied
			return err
		}
	}
	return nil
}

// startRun starts a new run.
func (a *Archive) startRun(p *Progress) error {
	runs, err := layout.Runs(a.FS, a.Dir)
	err = ignoring(err, fs.ErrNotExist)
	if err != nil {
		return err
	}
	run := layout.NextRun(a.Dir, runs)
	err = a.FS.MkdirAll(run)
	if err == nil {
		err = errors.Join(a.FS.SyncDir(a.Dir), a.FS.SyncDir(path.Dir(a.Dir)))
	}
	if err != nil {
		return fmt.Errorf("create directory %s: %w", run, err)
	}
	p.Began = run
	return a.openRun(run)
}

// copySnapshots copies the snapshots that the run lacks, and reports each corrupt one once in bad.
// A snapshot that is purged meanwhile is skipped: newer ones replace it.
func (a *Archive) copySnapshots(ctx context.Context, opts log.Options, p *Progress) (bad, err error) {
	snaps, err := log.SnapshotFiles(opts.FS, opts.SnapDir)
	if err != nil {
		return nil, err
	}
	for _, name := range snaps {
		base := path.Base(name)
		if a.snaps[base] {
			continue
		}
		temporary := path.Join(a.run, log.TemporaryName(base))
		err = removeIncomplete(a.FS, temporary)
		if err != nil {
			return bad, err
		}
		_, err = log.CopySnapshotFile(opts.FS, name, a.FS, temporary, func(r io.Reader) error {
			_, rerr := io.Copy(writerFunc(func(b []byte) (int, error) { return len(b), context.Cause(ctx) }), r)
			return rerr
		})
		switch {
		case errors.Is(err, fs.ErrNotExist):
			continue
		case errors.Is(err, log.ErrBadSnapshot):
			a.snaps[base], bad = true, errors.Join(bad, fmt.Errorf("%w; it was not archived: run quoll fsck on this server", err))
			continue
		case err == nil:
			err = publish(a.FS, temporary, path.Join(a.run, base))
		}
		if err != nil {
			return bad, err
		}
		a.snaps[base] = true
		if size, serr := a.FS.Stat(path.Join(a.run, base)); serr == nil {
			p.Bytes += size
		}
	}
	return bad, nil
}
