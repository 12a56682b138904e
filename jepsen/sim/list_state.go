package sim

import (
	"errors"

	"quoll/internal/data/startup"
	"quoll/log"
	"quoll/log/vfs"
	"quoll/replica"
	"quoll/zab"
	"quoll/zab/membership"
)

// listStateFile is the task that writes a process's serverlist file, as package members does. The file
// is on the simulated disk, so every disk fault and every crash point reaches it.
type listStateFile struct {
	s       *server
	used    bool // false if the membership is static
	notes   startup.ListState
	adopted zab.Zxid // the last membership that the notes have seen
	due     bool     // a write is scheduled
	served  bool     // the process has served
	list    listRead
}

// listRead is what I-WISH knows about the list that a process has read. It is derived from the
// operator's acts and the server's role, not from the contents of the file, and moves with the file
// when a disk is copied or rolled back.
type listRead struct {
	voters   uint64 // digest
	unedited bool   // it was first seen on an empty or a foreign disk
	served   bool   // the server has served with it, and has stored that
}

// open reads the file and completes the configuration.
func (f *listStateFile) open(s *server, cfg *replica.Config, rec *log.Recovery) {
	*f = listStateFile{s: s, used: cfg.Servers != nil}
	if !f.used {
		return
	}
	f.notes = startup.ReadListState(s.mem, dataDir)
	found := f.notes.BootstrapList != nil
	if found {
		f.list = s.w.listsRead[f.notes.Text()]
	}
	if voters := cfg.Ensemble.VotersDigest(); voters != f.list.voters {
		f.list = listRead{voters: voters, unedited: !found || (rec.From != 0 && f.notes.Peers)}
	}
	if !f.list.unedited {
		s.config.everRead = append(s.config.everRead, f.list.voters)
	}
	f.notes.Configure(cfg, startup.Start{Empty: rec.State.History.Last() == 0, TookOver: rec.From != 0})
}

// attach stores the state with which the replica starts.
func (f *listStateFile) attach() error {
	if !f.used {
		return nil
	}
	f.notes.HardState = f.s.peer.HardState()
	return f.write()
}

func (f *listStateFile) write() error {
	f.s.w.listsRead[f.notes.Text()] = listRead{f.list.voters, f.list.unedited, f.list.served || f.served}
	return f.notes.Write(f.s.fault, dataDir)
}

// save begins to store h, unless it is nil.
func (f *listStateFile) save(h *replica.HardState) {
	if h != nil && f.used {
		f.notes.HardState = *h
		f.schedule(0)
	}
}

func (f *listStateFile) afterTurn() {
	s := f.s
	if !f.used {
		return
	}
	f.served = f.served || s.peer.Serving()
	if !f.list.served && !f.list.unedited && s.peer.Serving() {
		s.w.configuredLists[f.list.voters] = max(s.w.configuredLists[f.list.voters], s.logged)
	}
	if m := s.peer.Zab().Membership(); m.Since != f.adopted {
		f.adopted = m.Since
		if l, err := membership.Parse(m.Text); err == nil && m.Since != 0 {
			f.notes.Adopt(l, s.id)
			f.schedule(0)
		}
	}
}

// schedule has the newest notes written after a delay and one fsync.
func (f *listStateFile) schedule(delayUs int64) {
	if f.due {
		return
	}
	f.due = true
	s, fsync := f.s, f.s.w.plan.FsyncUs
	delayUs += s.schedulingDelay(diskTask) + s.w.between(fsync[0], fsync[1])*max(1, s.faults.slowDisk)
	s.w.after(delayUs, s.alive(f.flush))
}

func (f *listStateFile) flush() {
	s := f.s
	f.due = false
	if s.faults.hungDisk {
		f.schedule(diskPollUs)
		return
	}
	switch err := f.write(); {
	case err == nil:
		f.list.served = f.list.served || f.served
		s.post(input{Kind: replica.HardStateIsDurable, HardState: new(f.notes.HardState)})
	case errors.Is(err, vfs.ErrFull):
		s.w.cover.Add("serverlist waits for capacity")
		f.schedule(20_000)
	default:
		s.fail(err)
	}
}
