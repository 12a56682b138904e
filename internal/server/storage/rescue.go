package storage

import (
	"errors"
	"fmt"
	"time"

	"quoll/log"
	"quoll/log/vfs"
	"quoll/tree"
)

const (
	rescueRetry  = time.Second // at least; see pausePerWork
	rescueReport = time.Minute
)

// NeedsRescue reports whether memory may hold the only copy of the tree, and no other directory has
// taken the place of the server's own. Call it after Run has returned.
func (s *Store) NeedsRescue() bool {
	return s.dirs != nil && !s.dirs.movedOrTaken() && s.scrub.log.NeedsRescue()
}

// reclaimDirectories locks a directory again that the operator has emptied, and creates one that was
// deleted. A running server leaves that to the operator, who may be about to move a copy there.
func (s *Store) reclaimDirectories() error {
	for _, dir := range s.scrub.log.DeletedDirectories() {
		if err := vfs.OS().MkdirAll(dir); err != nil {
			return fmt.Errorf("create the deleted directory again: %w", err)
		}
	}
	return s.dirs.inspectAll()
}

// Rescuing reports whether Rescue is at work. It is safe for concurrent use.
func (s *Store) Rescuing() bool { return s.rescuing.Load() }

// Rescue saves t, and ends the use of the log. It retries for as long as that takes, except that a
// server with peers gives up on a disk that fails. A full disk is different: its peers' disks are
// probably full too, and may have been cleaned in the same way.
func (s *Store) Rescue(t *tree.Tree, hasPeers bool) {
	s.rescuing.Store(true)
	defer s.rescuing.Store(false)
	view, logger := t.Freeze(), s.scrub.opts.Logger
	defer view.Release()
	var reported time.Time
	for {
		began := time.Now()
		err := s.reclaimDirectories()
		if err == nil {
			err = s.scrub.log.Rescue(view.Zxid(), view.Write)
		}
		switch {
		case err == nil:
			logger.Warn("the tree is saved with every write that this server has applied; "+
				"if the next start is refused, the command that it names continues from this snapshot",
				"snapshot", log.SnapshotName(view.Zxid()))
			return
		case hasPeers && !errors.As(err, new(*log.FullError)):
			logger.Error("failed to save the tree; after a restart, this server syncs from a leader", "err", err)
			return
		case time.Since(reported) >= rescueReport:
			reported = time.Now()
			logger.Error("cannot save the tree, which may exist only in memory: this server does not exit until it has, "+
				"so do not kill it; free some space in dataDir, or correct the error",
				"dataDir", s.scrub.opts.Config.DataDir, "err", err)
		}
		time.Sleep(rescueRetry + pausePerWork*time.Since(began))
	}
}
