package sim

import (
	"errors"
	"path"
	"slices"
	"strings"

	"quoll/jepsen/model"
	"quoll/log"
	"quoll/log/datafiles"
	"quoll/log/vfs"
	"quoll/zab/membership"
)

// Acts in which an operator changes a server's directories, within the fault budget. The server
// then finds other files than it left. It must report that, and the operator follows the message's
// advice.

// logDir is the directory of a server's log: that of its snapshots, or a separate one.
func (s *server) logDir() string {
	if s.w.plan.LogDir {
		return "/log"
	}
	return dataDir
}

// newDisk gives a server an empty disk with no sign that it had another. It starts like a new
// server, which votes only while the ensemble has no data that it could have forgotten.
func newDisk(n *nemesis, _ *Act, s *server) {
	n.corruptDisk(s, n.w.canLose, func() {
		if !slices.ContainsFunc(s.config.list.Servers, func(o membership.Server) bool {
			return !o.Observer && o.ID != s.id && n.w.hasData(o.ID)
		}) {
			return // a machine whose list has no server with data would rightly found an ensemble of its own
		}
		s.mem = vfs.NewMem()
		s.neverUsed = true
		s.config.mustJoin = true
		s.reportDataLoss()
		n.interruptRecovery(s)
		n.w.cover.Add("server begins from nothing")
	})
}

// copiedServer returns the server whose data an "other disk" act copies.
func (a *Act) copiedServer(w *World) *server { return w.servers[a.Other%len(w.servers)] }

// losesCurrentLog reports whether the log that an "old log" act replaces is lost for good, so that
// the server has to continue with the older one.
func (a *Act) losesCurrentLog() bool { return a.Other%2 == 1 }

// otherDisk gives a server the data of another one, as operators do who copy a directory and edit myid.
func otherDisk(n *nemesis, a *Act, s *server) {
	from := a.copiedServer(n.w)
	if from == s || from.neverUsed || from.lostDisk() {
		return
	}
	image := from.mem.PowerLoss(n.w.rnd.Uint64()) // a copy that was made while the server ran
	n.later(a.ForUs, func() {
		n.corruptDisk(s, n.w.canLose, func() {
			l, rec, err := log.Open(s.logOptions(image.Kill()))
			switch {
			case errors.Is(err, log.ErrOtherServer):
			case err == nil && (rec.New || len(n.w.ensemble.Voters()) == 1):
				_ = l.Close() // a copy in memory
				return        // made before there was anything, or of the only voter, whose promises no other server counts on
			default:
				n.w.fail("I-RECOVER", s.id, "accepts the data of server %v as its own: %v",
					from.id, err)
				return
			}
			if s.takeForeignDisk(image) {
				n.w.cover.Add("data of another server")
			}
		})
	})
}

// oldLog combines a server's snapshots with an older copy of its log, as happens when dataLogDir
// names an old directory again.
func oldLog(n *nemesis, a *Act, s *server) {
	if !n.w.plan.LogDir || s.neverUsed || s.lostDisk() {
		return
	}
	older := s.mem.PowerLoss(n.w.rnd.Uint64())
	records, _ := s.subject.Disk.Len()
	counted := records+1 >= s.markerRecords // an installation since the start has begun the count anew
	n.later(a.ForUs, func() {
		n.corruptDisk(s, n.w.canLose, func() {
			image := s.mem.Kill()
			replaceFiles(older, image, s.logDir())
			l, rec, err := log.Open(s.logOptions(image.Kill()))
			if err == nil {
				_ = l.Close()                                                                                  // a copy in memory
				if counted && !rec.State.Silent && s.markerRecords > records+1 && s.readMarker() == s.marker { // the end of an unfinished installation is counted at the start, and logged later
					n.w.fail("I-RECOVER", s.id, "accepts a log of at most %d records as the one "+
						"that had %d at an earlier start", records, s.markerRecords)
				}
				return // the server cannot notice: the copy was made after the last start, or there was nothing new by then
			}
			n.w.cover.Add("older log is noticed")
			// Without the marker, a log that ends too early would be quarantined.
			if a.losesCurrentLog() && log.Mark(image, s.logDir(), datafiles.Silent) == nil && s.takeForeignDisk(image) {
				n.w.cover.Add("older log goes on")
			}
		})
	})
}

// trackMarker records, after a start, the length of the log when the directory marker was written.
// A full disk takes no note. Notes taken at other moments are of no use here: the simulator counts
// records only at a start.
func (s *server) trackMarker(before string) {
	switch note := s.readMarker(); {
	case note != before:
		s.marker = note
		_, s.markerRecords = s.subject.Disk.Len()
		s.w.checker.Noted(s.subject)
	case note != s.marker:
		s.marker, s.markerRecords = note, 0
	}
}

// readMarker returns the marker file that ties the data directory to the log directory. An older
// disk may have come since the last start, with its own word.
func (s *server) readMarker() string {
	size, _ := s.mem.Stat(directoriesNote)
	b := make([]byte, size)
	if f, err := s.mem.Open(directoriesNote); err == nil {
		_, _ = f.ReadAt(b, 0)
	}
	return string(b)
}

const directoriesNote = dataDir + "/directories"

// replaceFiles replaces the files of a directory by those on another disk.
func replaceFiles(from, to *vfs.Mem, dir string) {
	names, _ := to.List(dir)
	for _, name := range names {
		_ = to.Remove(path.Join(dir, name))
	}
	names, _ = from.List(dir)
	for _, name := range names {
		name = path.Join(dir, name)
		if !strings.Contains(name, "quarantine") {
			copyFile(from, to, name)
		}
	}
	_ = to.SyncDir(dir)
}

// copyFile copies a file to another disk and syncs it, but not its directory entry. In memory
// nothing fails.
func copyFile(from, to *vfs.Mem, name string) {
	size, _ := from.Stat(name)
	b := make([]byte, size)
	if in, err := from.Open(name); err == nil {
		_, _ = in.ReadAt(b, 0)
	}
	if out, err := to.Create(name); err == nil {
		_, _ = out.WriteAt(b, 0)
		_ = out.Sync()
	}
}

// takeForeignDisk gives a server a disk whose history is good and whose promises are not its own. It
// reports whether that is within the budget.
func (s *server) takeForeignDisk(disk *vfs.Mem) bool {
	opts := s.logOptions(disk.Kill())
	opts.Silent = true
	l, rec, err := log.Open(opts)
	var refused *log.CorruptError
	if errors.As(err, &refused) && refused.Damaged() {
		return false // the snapshots that an older log needs are purged: the server would learn everything, as after a wipe
	}
	if err != nil {
		s.w.fail("I-RECOVER", s.id, "cannot open its log in silent mode: %v", err)
		return false
	}
	_ = l.Close() // a copy in memory
	st := &rec.State
	switch {
	case !st.Silent:
		s.w.fail("I-RECOVER", s.id, "considers itself a voter with another server's promises")
		return false
	case !s.w.checker.Committed(st.History.Last()):
		return false
	}
	s.mem = disk
	s.neverUsed = false
	s.wiped = true
	s.markerRecords = 0
	s.snapshotHistory = snapshotHistory{}
	s.w.checker.Restored(s.subject, st)
	s.w.withModel(func(m *model.Zab) { m.Copied(s.address, st.AcceptedEpoch, st.CurrentEpoch, st.History.Last()) })
	return true
}
