package sim

import (
	"errors"

	"quoll/log"
	"quoll/log/vfs"
)

// rehearsals: at one of so many moments a recovery is rehearsed.
const rehearsals = 64

// rehearse asks what a process would find if the power went now, on a copy of the disk: a recovery must
// succeed at every moment, not only at those at which the power does go (I-RECOVER). Which moments
// and which of the lost sectors, the hash of the run decides: nothing that happens later depends on it.
func (s *server) rehearse() {
	if s.w.hash%rehearsals != 0 || s.faults.damaged || s.w.broken != nil {
		return
	}
	s.w.cover.Add("recovery rehearsed")
	l, rec, err := s.openCopy(s.mem.PowerLoss(s.w.hash))
	if err != nil {
		s.w.fail("I-RECOVER", s.id, "a power loss now would leave a log that cannot be opened: %v",
			err)
		return
	}
	broken := s.w.checker.RecoverableAs(s.subject, &rec.State)
	if broken == nil {
		broken = s.checkNewest(&rec.State)
	}
	s.inspect(l, &rec.State, "after a power loss now", broken)
	s.rehearseHarm()
}

// openCopy opens a copy of a running server's disk. Until a server that replaces its log has synced,
// its data directory names the old log, and each start decides to rejoin again.
func (s *server) openCopy(disk vfs.FS) (*log.Log, *log.Recovery, error) {
	opts := s.logOptions(disk)
	l, rec, err := log.Open(opts)
	if errors.Is(err, log.ErrOtherLog) && s.peer.Zab().Silent() {
		opts.Silent = true
		return log.Open(opts)
	}
	return l, rec, err
}
