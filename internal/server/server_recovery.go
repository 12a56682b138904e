package server

import (
	"errors"
	"io"

	"quoll/internal/clients"
	"quoll/log"
	"quoll/log/vfs"
	"quoll/replica"
	"quoll/tree"
)

// This file turns the data on disk into the Replica of a server that starts.

// recover opens the log. If it is damaged, and this server is a member of an ensemble, the damaged files are moved to
// the directory quarantine. Then the server gets all data from the leader before it votes (R19). Whole files that do
// not belong to this server are not moved: that is an error, and the operator decides.
func (s *Server) recover(early *preloadedTree) (*log.Recovery, error) {
	opts := s.logOptions()
	opts.OthersVote = func(silent bool) (bool, error) { return s.tryData(early, silent) }
	var l *log.Log
	var recovery *log.Recovery
	err := s.retry(func() (err error) {
		l, recovery, err = log.Open(opts)
		return err
	})
	var damage *log.CorruptError
	if errors.As(err, &damage) && damage.Damaged() && len(s.ensemble.Voters()) > 1 {
		moved, qerr := log.Quarantine(opts)
		if qerr != nil {
			return nil, errors.Join(err, qerr)
		}
		s.logger.Error("the log is damaged: its files are put aside, and this server does not vote until a leader has synced it",
			"segment", damage.Segment, "offset", damage.Offset, "zxid", damage.Last, "why", damage.Err, "moved", moved)
		l, recovery, err = log.Open(opts)
	}
	s.log = l
	return recovery, err
}

// openReplica makes the Replica of what the log has found. It returns an error if this server must not run with these data.
func (s *Server) openReplica(recovery *log.Recovery, early *preloadedTree) error {
	t := tree.New(treeOptions(&s.cfg, s.boot))
	switch z := recovery.State.Snapshot; {
	case z == 0:
	case early.matches(z):
		t = early.tree
	default:
		var err error
		t, err = s.load(func(restore func(io.Reader) error) error { return s.log.ReadSnapshot(z, restore) })
		if err != nil {
			return err
		}
	}
	s.shared = clients.NewShared(s.boot)
	core := replicaConfig(&s.cfg, s.ensemble, s.boot)
	s.listConfig(&core)
	s.newEnsemble = core.Anew
	s.replica = replica.New(core, recovery.State, t, &s.shared.Watches, &s.shared.Views)
	return s.checkAlone()
}

// tryData is log.Options.OthersVote. It makes a Replica without a change on disk, and returns the error of openReplica, too.
// So a start that is refused leaves the log to its owner and the operator's files to the next start.
func (s *Server) tryData(early *preloadedTree, silent bool) (othersVote bool, err error) {
	disk := vfs.NewOverlay(s.cfg.FS)
	defer disk.Close()
	trial := &Server{cfg: s.cfg, ensemble: s.ensemble, boot: s.boot}
	trial.cfg.FS = disk
	opts := trial.logOptions()
	opts.OnSync = nil
	l, recovery, err := log.Open(opts)
	if err != nil {
		return false, err
	}
	defer func() { _ = l.Close() }() // it writes only to memory
	trial.log = l
	early.wait() // both can use its tree: a Replica that never runs only reads it
	if err := trial.openReplica(recovery, early); err != nil {
		return false, err
	}
	// With the file silent the operator says that there are servers which these data do not know. Clients can have added them
	// without a change to the configuration.
	grewLater := silent && s.cfg.ReconfigEnabled && !s.cfg.Standalone()
	return trial.othersVote() || grewLater, nil
}
