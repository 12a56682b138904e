package datadir

import (
	"context"
	"errors"
	"fmt"

	"quoll/internal/data/startup"
	"quoll/log"
	"quoll/tree"
	"quoll/zab"
)

// Restore creates a data directory from a backup, or from another server's data as of the last txn
// that is not later than at. The restored data start a new history, together with the servers that
// were given the same tree. All sessions are expired, and 256 epochs are skipped so that zxids do
// not repeat.
//
// A directory that holds data is refused unless replace is set. The data are then moved to
// quarantine/, and moved lists their new paths. After a crash a server starts with either the old
// or the restored data, and the same call completes the restore.
//
// saved has the zxid and the digest of the backup, and counts the znodes that were restored.
func Restore(ctx context.Context, from Place, at zab.Zxid, to Place, replace bool) (saved *Saved, moved []string, err error) {
	to, err = to.resolved()
	if err != nil {
		return nil, nil, err
	}
	r := startup.Restore{Skip: startup.SkipEpochs, Replace: replace}
	r.Tree, r.Known, err = load(ctx, from, at)
	if errors.Is(err, log.ErrBadSnapshot) {
		return nil, nil, fmt.Errorf("%w; nothing was restored: use an intact copy of this backup, or another backup", err)
	} else if err != nil {
		return nil, nil, err
	}
	done, err := r.Install(ctx, to.options())
	if err != nil {
		return nil, done.Moved, err
	}
	saved = &Saved{File: done.File, Bytes: done.Bytes}
	saved.of(r.Tree)
	saved.Znodes -= r.Tree.EphemeralCount()
	return saved, done.Moved, nil
}

// load returns the tree that is to be restored, and the highest epoch that its source knows.
func load(ctx context.Context, from Place, at zab.Zxid) (t *tree.Tree, known zab.Epoch, err error) {
	from, err = from.resolved()
	if err != nil {
		return nil, 0, err
	}
	s, err := Look(from)
	if err != nil {
		return nil, 0, err
	}
	defer s.Close()
	err = errors.Join(s.Damage(), context.Cause(ctx))
	if err != nil {
		return nil, 0, err
	}
	if store, ok := s.(*Store); ok {
		known = store.Recovery.State.AcceptedEpoch
	}
	t, err = s.Tree(at)
	return t, known, err
}
