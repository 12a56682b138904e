package log

import (
	"cmp"
	"errors"
	"fmt"
	"path"
	"slices"
	"strings"

	"quoll/log/datafiles"
	"quoll/log/vfs"
	"quoll/zab"
)

// This file decides whether what is now at the path of a directory belongs to the open log. It reads
// by path, because the pinned directory may be another one.

var errForeign = errors.New("is not this server's")

// occupant describes a directory that is ours: the original, a copy of it, or one without data.
type occupant struct {
	*inventory
	copied   bool // it has segments that are not the open files
	outdated bool // it is a copy that lacks the open segment
}

// foreignSigns are the signs of another owner that a server's own directory can have too.
type foreignSigns struct{ otherID, zookeeper, strayLog bool }

func (l *Log) foreignSignsIn(inv *inventory) (signs foreignSigns) {
	if slices.Contains(inv.names, datafiles.MyID) {
		text, _ := readSmallFile(vfs.OS(), path.Join(inv.dir, datafiles.MyID)) // an unreadable ID is not ours
		id, err := datafiles.ParseMyID(text)
		signs.otherID = err != nil || id != l.opts.Server
	}
	signs.zookeeper = inv.zookeeper != ""
	signs.strayLog = inv.dir != l.opts.Dir && len(inv.segments) > 0
	return signs
}

// examine reads the directory at g's path. The error matches errForeign if it is someone else's.
func (l *Log) examine(g *guard) (occupant, error) {
	inv, err := takeInventory(vfs.OS(), g.dir)
	if err != nil {
		return occupant{}, err
	}
	found := occupant{inventory: inv}
	if g.dir == l.opts.Dir {
		open := l.neededFiles(g.dir, false)[0]
		found.copied = slices.ContainsFunc(inv.segments, func(sequence uint64) bool {
			id := fileID{segment: sequence}
			if !l.knows(id) {
				return sequence <= open.segment && (!g.pin.Held() || !l.purging(sequence))
			}
			return sequence <= open.segment && l.displaced(vfs.OS(), id)
		})
		_, absent := vfs.OS().Stat(l.pathOf(open)) // it may be newer than the listing
		found.outdated = absent != nil && (found.copied || (g.pin.Replaced() && len(inv.snapshots) > 0))
	}
	if why := l.whyForeign(g, found); why != "" {
		return occupant{}, fmt.Errorf("%s %w: %s", g.dir, errForeign, why)
	}
	return found, nil
}

// whyForeign returns the evidence that a directory is not ours, or "".
func (l *Log) whyForeign(g *guard, found occupant) string {
	signs, original := l.foreignSignsIn(found.inventory), !g.pin.Replaced()
	tolerated := g.tolerated
	if !original && found.recorded == nil {
		tolerated = foreignSigns{}
	}
	unknownSnapshot := func(z zab.Zxid) bool { return !original || !l.knows(fileID{snapshot: z}) }

	switch {
	case !g.pin.Held() && lockedByOthers(found.inventory):
		return "another process has locked it"
	case holdsNewHistory(found.inventory):
		return "it holds restored or imported data"
	case signs.otherID && !tolerated.otherID:
		return "its myid names another server"
	case signs.zookeeper && !tolerated.zookeeper:
		return "it holds ZooKeeper's data"
	case signs.strayLog && !tolerated.strayLog, found.recorded != nil && found.recorded.ID != l.id:
		return "it holds another log"
	case found.recorded == nil && (found.copied || slices.ContainsFunc(found.snapshots, unknownSnapshot)):
		return "it holds data without this log's ID"
	case l.continuedIn(found.inventory):
		return "another server has continued the log there"
	}
	return ""
}

// knows is holds for callers that do not hold mu.
func (l *Log) knows(id fileID) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.holds(id)
}

// purging reports whether a segment has left the log, but its file has yet to be removed.
func (l *Log) purging(sequence uint64) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return slices.ContainsFunc(l.toRemove, func(s *segment) bool { return s.sequence == sequence })
}

func lockedByOthers(inv *inventory) bool {
	if !slices.Contains(inv.names, datafiles.Lock) {
		return false
	}
	lock, err := vfs.OS().Lock(path.Join(inv.dir, datafiles.Lock))
	if err == nil {
		_ = lock.Close() // it was only a probe
	}
	return errors.Is(err, vfs.ErrLocked)
}

// holdsNewHistory reports whether restore, import, recover or fsck has written to a directory. An
// operator's initialize file is empty, unlike theirs.
func holdsNewHistory(inv *inventory) bool {
	size, _ := vfs.OS().Stat(path.Join(inv.dir, datafiles.Initialize)) // 0 if there is none
	return size > 0 || slices.ContainsFunc(inv.names, func(name string) bool {
		return name == datafiles.Repairing || strings.HasPrefix(name, datafiles.SeedPrefix)
	})
}

// continuedIn reports whether a directory has a segment or a snapshot beyond the end of this log.
func (l *Log) continuedIn(inv *inventory) bool {
	var begun uint64
	for _, sequence := range slices.Backward(inv.segments) {
		if _, err := ReadSegmentHeader(vfs.OS(), path.Join(inv.dir, segmentName(sequence))); err == nil {
			begun = sequence
			break
		}
	}

	l.mu.Lock()
	defer l.mu.Unlock()
	last := cmp.Or(l.pending.segment, l.current)
	if inv.dir == l.opts.Dir && begun > last.sequence {
		return true
	}
	return slices.ContainsFunc(inv.snapshots, func(z zab.Zxid) bool {
		return z.Epoch() > l.state.accepted && !l.hasSnapshot(z)
	})
}
