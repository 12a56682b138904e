package sim

import (
	"math"
	"math/rand/v2"
	"path"
	"strings"

	"quoll/jepsen/model"
	"quoll/log"
	"quoll/log/vfs"
	"quoll/zab"
	"quoll/zab/zabtest"
)

// Acts that change what a disk holds, within the budget.

// bitRot flips bits of a file while the process is away (N18): in a snapshot, or in a segment of the log
// that is not the last.
func bitRot(n *nemesis, a *Act, s *server) {
	n.corruptDisk(s, n.w.canLose, func() {
		if name := s.pickOlderFile(a.N); name != "" {
			s.corruptFile(name, flip)
		}
	})
}

// corruptLog corrupts the tail of the log, or simulates a misdirected write (N18). A corrupt last
// block looks like a torn write, so the server silently loses what it acknowledged, as with an
// older disk.
func corruptLog(n *nemesis, a *Act, s *server) {
	n.corruptDisk(s, n.w.isExpendable, func() {
		before, neverUsed := s.mem.Kill(), s.neverUsed
		name := s.pickOlderFile(a.N)
		if a.Other < 2 || name == "" {
			name = s.pickLastSegment()
		}
		if name == "" {
			return
		}
		again := s.faults.corrupted
		if a.Other == 0 {
			s.corruptFile(name, flip)
		} else {
			s.corruptFile(name, misdirect)
			n.w.cover.Add("sector in the wrong place")
		}
		l, rec, err := log.Open(s.logOptions(s.mem.Kill()))
		if err != nil {
			n.w.cover.Add("damage to the end of a log is noticed")
			return // boot handles it
		}
		var broken error
		if !again { // the possible loss from two corruptions is not modeled
			broken = s.w.checker.Survives(s.subject, zabtest.Spoiled, &rec.State)
		}
		s.checkRecovered(l, &rec.State, "harm to "+name, broken)
		if s.withinBudget(&rec.State) && s.intactButUnsynced(&rec.State) {
			return // restoreDisk would declare the unsynced records durable
		}
		if s.restoreDisk(rec) {
			n.w.cover.Add("damage to the end of a log is not noticed")
		} else {
			s.mem = before
			s.neverUsed = neverUsed
			s.faults.corrupted = again
		}
	})
}

// intactButUnsynced reports whether st has all that was durable while other records await an fsync.
// Those may be readable from the page cache, and yet be lost if the power fails during recovery.
func (s *server) intactButUnsynced(st *zab.State) bool {
	appended, synced := s.subject.Disk.Len()
	return appended > synced && s.w.checker.RecoverableAs(s.subject, st) == nil
}

// oldDisk restores an older copy of a disk, as from a backup (N22). Nothing on the disk says that it is old.
func oldDisk(n *nemesis, a *Act, s *server) {
	if s.neverUsed || s.lostDisk() {
		return
	}
	image := s.mem.PowerLoss(n.w.rnd.Uint64()) // a copy that was made while the server ran
	n.later(a.ForUs, func() {
		n.corruptDisk(s, n.w.isExpendable, func() {
			l, rec, err := log.Open(s.logOptions(image.Kill()))
			if err != nil {
				return
			}
			_ = l.Close() // a copy in memory
			if s.restoreDisk(rec) {
				s.mem = image
				n.w.cover.Add("old disk restored")
			}
		})
	})
}

// withinBudget reports whether the fault budget allows a disk to go back to st. It allows no
// uncommitted branch, which may belong to an epoch that is still active, and no old membership,
// which the server would use without noticing.
func (s *server) withinBudget(st *zab.State) bool {
	last := st.History.Last()
	return !st.Silent && s.w.checker.Committed(last) && s.w.checker.At(last) == s.w.members()
}

// restoreDisk reports to the checks that the server's disk now durably holds what rec describes,
// and returns whether that is within the fault budget.
func (s *server) restoreDisk(rec *log.Recovery) bool {
	st := &rec.State
	if !s.withinBudget(st) {
		return false
	}
	s.restored = true
	s.markerRecords = 0 // records are counted anew
	s.snapshotHistory = snapshotHistory{}
	s.w.checker.Restored(s.subject, st)
	s.w.withModel(func(m *model.Zab) { m.Restored(s.address, st.AcceptedEpoch, st.CurrentEpoch, st.History.Last()) })
	return true
}

// files returns the paths of the snapshots and the segments on a disk of this server, by age.
func (s *server) files(disk *vfs.Mem) (snapshots, segments []string) {
	names, _ := disk.List(dataDir)
	for _, name := range names {
		if strings.HasPrefix(name, "snapshot.") {
			snapshots = append(snapshots, path.Join(dataDir, name))
		}
	}
	names, _ = disk.List(s.logDir())
	for _, name := range names {
		if strings.HasPrefix(name, "log.") {
			segments = append(segments, path.Join(s.logDir(), name))
		}
	}
	return snapshots, segments
}

// pickOlderFile chooses the newest snapshot or a segment that is not the last.
func (s *server) pickOlderFile(choice int64) string {
	snapshots, segments := s.files(s.mem)
	switch {
	case choice%2 == 0 && len(snapshots) > 0:
		return snapshots[len(snapshots)-1]
	case len(segments) > 2: // the last may be a spare, the one before it the current
		return segments[int(choice/2)%(len(segments)-2)]
	}
	return ""
}

// pickLastSegment chooses one of the last two segments: the last may be a spare.
func (s *server) pickLastSegment() string {
	_, segments := s.files(s.mem)
	if len(segments) == 0 {
		return ""
	}
	return segments[max(0, len(segments)-1-s.w.rnd.IntN(2))]
}

// corruptFile applies a corruption to a file, or deletes it if spoil is nil.
func (s *server) corruptFile(name string, spoil func(r *rand.Rand, f vfs.File, size int64)) {
	h := corruption{corrupt: spoil}
	if !h.apply(s.mem, name, math.MaxInt64, s.w.rnd) {
		return
	}
	s.faults.corrupted = true
	s.neverUsed = false // its log may be quarantined, which stops it from voting even if nothing was durable
	if spoil != nil {
		s.w.cover.Add("bits flipped in a " + strings.SplitN(path.Base(name), ".", 2)[0])
	}
}
