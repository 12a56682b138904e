package source

import (
	"quoll/internal/data/datadir"
	"quoll/tree"
	"quoll/zab"
)

// Replay calls f with each txn for which the source also holds the tree before it. afterGap is true
// for the first one, and wherever txns are missing before it.
func (s *Source) Replay(f func(txn *datadir.Txn, afterGap bool) error) error {
	var oldest zab.Zxid // tree
	if store, ok := s.Source.(*datadir.Store); ok {
		oldest = store.First()
	}
	archive, _ := s.Source.(*Archive)
	parts, afterGap := 0, true
	return s.Txns(func(txn *datadir.Txn) error {
		for ; archive != nil && parts < len(archive.Parts); parts++ {
			if part := archive.Parts[parts]; afterGap || part.Gap || part.Err != nil {
				oldest, afterGap = part.First, true
			}
		}
		if txn.Zxid <= oldest {
			return nil
		}
		err := f(txn, afterGap)
		afterGap = false
		return err
	})
}

// TreeBefore returns the tree that a txn of Replay was applied to.
func (s *Source) TreeBefore(z zab.Zxid) (*tree.Tree, error) {
	archive, ok := s.Source.(*Archive)
	if !ok {
		return s.Tree(z - 1)
	}
	place, _, err := datadir.Find(datadir.Place{FS: archive.disk, Dir: s.Dir}, datadir.Moment{Zxid: z})
	if err != nil {
		return nil, err
	}
	run, err := datadir.Look(place)
	if err != nil {
		return nil, err
	}
	defer run.Close()
	return run.Tree(z - 1)
}
