package log

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"path"
	"slices"
	"strings"
	"sync"

	"quoll/log/datafiles"
	"quoll/log/vfs"
)

// This file notices that a directory no longer holds what a restart needs, so that the only copy
// may be in memory. It first marks the directory with the log's position, which makes a start refuse
// it. It then passes the missing files to repair.go. ownership.go decides where either is allowed.

var errOtherFile = errors.New("it was overwritten, or another file has taken its name")

// guard watches one pinned directory.
type guard struct {
	dir       string
	tolerated foreignSigns // those that Open found there
	myID      []byte       // the contents of that file at the time, if there was one

	mu       sync.Mutex // lock it before Log.mu, and never with that of another guard
	pin      *vfs.Pin
	adopting bool        // its lock was retaken, but it is not marked yet
	sample   blockSample // see detectOverwrite
	rejected bool        // by the last check
}

// guardDirectories sets up the guards. found is in the order of the locks.
func (l *Log) guardDirectories(found ...*inventory) {
	l.guards = map[string]*guard{}
	for i, lock := range l.locks {
		if pin, ok := lock.(*vfs.Pin); ok {
			g := &guard{dir: found[i].dir, pin: pin, tolerated: l.foreignSignsIn(found[i])}
			g.myID, _ = readSmallFile(l.fs, path.Join(g.dir, datafiles.MyID)) // it is optional
			l.guards[g.dir] = g
		}
	}
}

// CheckDirectory checks that a restart would find this log's files in dir, which is Options.Dir or
// Options.SnapDir. If not, it marks the directory, and reports the missing files to c.Corrupt or to
// the next CheckSuspects. It adopts the successor of a deleted directory, or retakes a deleted lock,
// and then returns true: the caller's own files may be gone too.
//
// After an error, the caller must keep the log from changing dir until a later check succeeds. With
// vfs.ErrReplaced, the original exists elsewhere, and only new files must wait. With vfs.ErrMoved,
// nothing need wait; see openSegmentMoved.
//
// Unless thorough is set, it skips the closed segments, of which there may be thousands.
//
// It does nothing unless the log is on a vfs.Pinned. It is safe for concurrent use, even from within
// an operation of that file system.
func (l *Log) CheckDirectory(dir string, thorough bool, c Check) (adopted bool, err error) {
	g := l.guards[path.Clean(dir)]
	if g == nil || !l.onDisk() {
		return false, nil
	}

	// Every new segment needs g.mu, so the long scan runs without it. A purge can mislead that scan,
	// which is therefore repeated under the lock if it misses a file.
	rescan := thorough && len(l.missingFiles(g.dir, true)) > 0
	g.mu.Lock()
	intact := l.intact(g, rescan) && !g.rejected
	g.mu.Unlock()
	if intact {
		return false, nil
	}

	partner, err := l.examinePartner(g)
	g.mu.Lock()
	defer g.mu.Unlock()
	if err == nil {
		err = l.reclaim(g, partner)
	}
	g.rejected = err != nil
	switch {
	case g.movedAway():
		return false, vfs.ErrReplaced
	case err != nil:
		return false, err
	}

	l.reportMissing(g, c)
	adopted, g.adopting = g.adopting, false
	return adopted, nil
}

// onDisk reports whether the log is open, and is the one that its directories are meant to hold.
func (l *Log) onDisk() bool {
	if deferred, ok := l.fs.(*vfs.Deferred); ok && !deferred.Committed() {
		return false
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	return len(l.segments) > 0 && !l.provisional.Load()
}

// movedAway reports whether the directory was renamed or detached, and so may return.
func (g *guard) movedAway() bool { return g.pin.Replaced() && !g.pin.Deleted() }

func (l *Log) intact(g *guard, thorough bool) bool {
	if g.dir == l.opts.Dir {
		l.detectOverwrite(g)
	}
	return !g.pin.Replaced() && g.pin.Held() && len(l.missingFiles(g.dir, thorough)) == 0
}

// partnerState describes the log's other directory. Its zero value also stands for none.
type partnerState struct{ intact, outdated bool }

// examinePartner fails if the other directory holds foreign data. The two belong together: a
// restore leaves its log directory empty.
func (l *Log) examinePartner(g *guard) (partnerState, error) {
	partner := l.guards[l.opts.Dir]
	if partner == g {
		partner = l.guards[l.opts.SnapDir]
	}
	if partner == g {
		return partnerState{}, nil
	}

	partner.mu.Lock()
	defer partner.mu.Unlock()
	if l.intact(partner, true) {
		return partnerState{intact: true}, nil
	}
	found, err := l.examine(partner)
	if errors.Is(err, errForeign) {
		return partnerState{}, err
	}
	return partnerState{outdated: found.outdated}, nil
}

// reclaim marks the directory at g's path if it is ours, and locks it if the log can continue there.
func (l *Log) reclaim(g *guard, partner partnerState) error {
	found, err := l.examine(g)
	if err != nil {
		return err
	}
	if found.copied {
		l.copyMayBeCurrent.Store(true) // before the mark reads the position
	}

	switch {
	case g.movedAway():
		if g.dir != l.opts.Dir && partner.intact && found.recorded == nil {
			return vfs.ErrReplaced // the log shows a start which snapshots are missing, and where they were
		}
		err = vfs.ErrReplaced
	case found.outdated, partner.outdated:
		err = fmt.Errorf("%s holds a copy that lacks the log's open segment", l.opts.Dir)
	case g.dir == l.opts.Dir && l.openSegmentMoved():
		err = vfs.ErrMoved
	case g.pin.Replaced() || !g.pin.Held():
		err = l.adopt(g, found)
	}
	if err != nil {
		if !errors.Is(err, vfs.ErrLocked) {
			_ = l.markDirectory(g.dir, found.recorded) // the next check tries again
		}
		return err
	}

	// This write also proves that a new segment can be created, which would otherwise be fatal. The
	// log copes with a full disk, and must be able to purge it.
	err = l.markDirectory(g.dir, nil)
	if err != nil && !isFull(err) {
		return err
	}
	if g.adopting {
		return l.distrustSnapshots(found.inventory)
	}
	return nil
}

// adopt locks the directory at g's path, and restores its myid.
func (l *Log) adopt(g *guard, found occupant) error {
	if g.dir == l.opts.Dir && !g.pin.Replaced() && slices.Contains(found.names, datafiles.Lock) {
		l.mu.Lock()
		l.current.overwritten.Store(true) // whoever created that lock may have appended to it
		l.mu.Unlock()
	}
	if err := g.pin.Acquire(); err != nil {
		return err
	}
	g.adopting = true
	if len(g.myID) > 0 && !slices.Contains(found.names, datafiles.MyID) {
		_ = replaceFile(vfs.OS(), g.dir, datafiles.MyID, g.myID) // otherwise the next start asks for it
	}
	return nil
}

// distrustSnapshots deals with snapshots that may have been copied only in part.
func (l *Log) distrustSnapshots(found *inventory) error {
	for _, name := range found.unfinished {
		if strings.Contains(path.Base(name), "."+snapshotPrefix) { // the snapshot in progress would publish it
			if err := vfs.OS().Remove(name); err != nil && !errors.Is(err, fs.ErrNotExist) {
				return err
			}
		}
	}
	for _, z := range found.snapshots[max(0, len(found.snapshots)-scrubbedSnapshots):] {
		l.suspect(fileID{snapshot: z}, nil)
	}
	return nil
}

// neededFiles returns the files that a restart loads from dir, the open segment first. thorough is
// as for CheckDirectory.
func (l *Log) neededFiles(dir string, thorough bool) (files []fileID) {
	l.mu.Lock()
	defer l.mu.Unlock()
	z := l.newestSnapshot()
	if dir == l.opts.Dir {
		first := max(len(l.segments)-1, 0)
		if thorough {
			first = l.coveredSegments(z)
		}
		for _, s := range slices.Backward(l.segments[first:]) {
			files = append(files, fileID{segment: s.sequence})
		}
	}
	if dir == l.opts.SnapDir && z != 0 {
		files = append(files, fileID{snapshot: z})
	}
	return files
}

func (l *Log) missingFiles(dir string, thorough bool) []fileID {
	return slices.DeleteFunc(l.neededFiles(dir, thorough), func(id fileID) bool {
		if id.segment != 0 {
			return !l.displaced(l.fs, id)
		}
		_, err := l.fs.Stat(l.pathOf(id))
		return !errors.Is(err, fs.ErrNotExist)
	})
}

// displaced reports whether id is a segment of the log whose name on disk no longer leads to what
// the log wrote.
func (l *Log) displaced(disk vfs.FS, id fileID) bool {
	l.mu.Lock()
	s := l.segmentAt(id.segment)
	l.mu.Unlock()
	return s != nil && (s.overwritten.Load() || vfs.Displaced(disk, l.pathOf(id), s.file))
}

// openSegmentMoved reports whether the segment being written now has its name elsewhere. The server
// may be restarted from there, so the log stays in that file for as long as it can. A repair would
// leave a log behind that looks complete, but lacks the later writes.
func (l *Log) openSegmentMoved() bool {
	l.mu.Lock()
	s := l.current
	l.mu.Unlock()
	return !s.overwritten.Load() && vfs.Moved(l.fs, l.pathOf(fileID{segment: s.sequence}), s.file)
}

// reportMissing schedules the repair of the files that are missing from g's directory.
func (l *Log) reportMissing(g *guard, c Check) {
	missing := l.missingFiles(g.dir, true)
	if g.dir == l.opts.Dir && l.openSegmentMoved() {
		return // mv was still at work when the check began
	}
	for _, id := range missing {
		_, gone := l.fs.Stat(l.pathOf(id))
		why := cmp.Or(gone, errOtherFile)

		// Any other file may have been superseded meanwhile, which CheckSuspects finds out.
		l.mu.Lock()
		certain := id.segment == l.current.sequence || (id.segment != 0 && gone == nil)
		report := certain && l.holds(id) && !l.findings.isCorrupt(id)
		if report {
			l.findings.noteCorrupt(id, why)
		}
		l.mu.Unlock()

		if report {
			c.Corrupt(l.pathOf(id), why)
		} else {
			l.suspect(id, nil)
		}
	}
}
