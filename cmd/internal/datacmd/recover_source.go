package datacmd

import (
	"cmp"
	"errors"
	"fmt"
	"slices"

	"quoll/internal/data/datadir"
	"quoll/internal/data/source"
	"quoll/internal/data/startup"
	"quoll/log"
	"quoll/tree"
	"quoll/zab"
)

// remains is the last tree that can be read from a pair of directories.
type remains struct {
	tree  *tree.Tree // nil if there is no data
	epoch zab.Epoch
}

func readRemains(at datadir.Place) (r remains, err error) {
	store, err := datadir.Open(at)
	if err == nil {
		defer store.Close()
		r.epoch = store.Recovery.State.CurrentEpoch
		if store.Last() != 0 {
			r.tree, err = store.Tree(store.Last())
		}
	}
	if errors.Is(err, datadir.ErrNoData) || errors.As(err, new(*log.CorruptError)) {
		err = nil
	}
	return r, err
}

// newerThan reports whether r is a later state of the same history, in the order of an election.
func (r remains) newerThan(other remains) bool {
	if r.tree == nil || other.tree == nil {
		return r.tree != nil
	}
	return startup.HistoryOf(r.tree.Membership()) == startup.HistoryOf(other.tree.Membership()) &&
		cmp.Or(cmp.Compare(r.epoch, other.epoch), cmp.Compare(r.tree.Applied(), other.tree.Applied())) > 0
}

// choose selects the data to recover: the quarantine event named by from, or else the most recent
// state of the server's latest history. It never goes back beyond data that was given up on purpose.
func (p *recoveryPlan) choose(o log.Options, from string) (err error) {
	at := source.Location{FS: o.FS, Dir: o.SnapDir, LogDir: o.Dir}
	p.From = from
	if from != "" {
		keepAsPrivateAs(from, "")
		at, err = source.Locate(from, "")
		if err != nil {
			return err
		}
	}
	p.remains, err = readRemains(at.Place)
	if err != nil {
		return err
	}
	if from != "" && p.tree == nil {
		return fmt.Errorf("--from %s: no data can be read there", from)
	}
	events := startup.Events(o)
	for _, e := range slices.Backward(events) {
		givenUp := e.Reason == startup.Replaced || e.Reason == startup.Abandoned ||
			(e.Reason == startup.Earlier && startup.AwaitsAllVoters(o.FS, o.SnapDir))
		if givenUp || from != "" {
			break
		}
		r, err := readRemains(datadir.Place{FS: o.FS, Dir: e.SnapDir, LogDir: e.Dir})
		if err == nil && r.newerThan(p.remains) && (p.tree != nil || lastBelongedTo(o, r.tree)) {
			p.remains, p.From = r, e.Path()
			keepAsPrivateAsFiles(e.SnapDir, e.Dir)
		}
	}
	for _, e := range events {
		if e.Path() != p.From {
			p.Unused = append(p.Unused, e.Path())
		}
	}
	return nil
}

// lastBelongedTo reports whether a server without data remembers no other history than that of t.
func lastBelongedTo(o log.Options, t *tree.Tree) bool {
	l := startup.ReadListState(o.FS, o.SnapDir).Baseline
	return l == nil || l.HistoryID == startup.HistoryOf(t.Membership())
}
