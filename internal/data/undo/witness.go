package undo

import (
	"context"
	"errors"
	"fmt"
	"path"

	"quoll/internal/data/datadir"
	"quoll/internal/data/restore"
	"quoll/transport/client"
	"quoll/transport/wire"
	"quoll/tree"
	"quoll/zab"
)

// maxWitnesses bounds the children that are sampled under one parent.
const maxWitnesses = 50

// Witnesses are znodes of a running ensemble. The client protocol does not identify a history, but
// their Stats name transactions by zxid and time, which a log of the same history must have.
type Witnesses struct {
	stats    map[string]wire.Stat
	byZxid   map[zab.Zxid][]string // the znodes whose Stat names it
	zxid     zab.Zxid              // that the ensemble had reached
	agrees   bool
	disputed string // a znode that contradicts the source
}

// ReadWitnesses samples the znodes near a subtree. Call it before opening the source, so that the
// log of a running server covers them.
func ReadWitnesses(ctx context.Context, c *client.Client, top string) (*Witnesses, error) {
	zxid, err := c.Sync(ctx, "/")
	if err != nil {
		return nil, err
	}
	paths := []string{"/"}
	for p := top; p != "/"; p = path.Dir(p) {
		paths = append(paths, p)
	}
	for _, parent := range []string{"/", top} {
		var names []string
		names, _, err = c.Children(ctx, parent)
		if err != nil && !errors.Is(err, wire.NoNode) && !errors.Is(err, wire.NoAuth) {
			return nil, err
		}
		for _, name := range names[:min(len(names), maxWitnesses)] {
			paths = append(paths, path.Join(parent, name))
		}
	}
	stats, err := c.VisibleStats(ctx, paths)
	if err != nil {
		return nil, err
	}
	w := &Witnesses{stats: map[string]wire.Stat{}, byZxid: map[zab.Zxid][]string{}, zxid: zxid}
	for i, stat := range stats {
		if stat != nil && paths[i] != client.ConfigPath { // a restored or imported one is rewritten
			w.stats[paths[i]] = *stat
			for _, z := range []zab.Zxid{stat.Czxid, stat.Mzxid, stat.Pzxid} {
				w.byZxid[z] = append(w.byZxid[z], paths[i])
			}
		}
	}
	return w, nil
}

func (w *Witnesses) record(name string, agrees bool) {
	w.agrees = w.agrees || agrees
	if !agrees {
		w.disputed = name
	}
}

// CheckTree compares the witnesses that are old enough with a tree of the source.
func (w *Witnesses) CheckTree(t *tree.Tree) {
	for name, live := range w.stats {
		var stored wire.Stat
		if id, ok := t.Lookup([]byte(name)); ok {
			stored = t.Stat(id)
		}
		if live.Czxid != 0 && live.Czxid <= t.Applied() {
			w.record(name, stored.Czxid == live.Czxid && stored.Ctime == live.Ctime)
		}
	}
}

// CheckTxn compares the witnesses that name a txn with it.
func (w *Witnesses) CheckTxn(txn *datadir.Txn) {
	for _, name := range w.byZxid[txn.Zxid] {
		live := w.stats[name]
		switch txn.Zxid {
		case live.Czxid:
			w.record(name, live.Ctime == txn.TimeMs)
		case live.Mzxid:
			w.record(name, live.Mtime == txn.TimeMs)
		default:
			changesChild := false
			for i := range txn.Ops {
				changesChild = changesChild || path.Dir(string(txn.Ops[i].Path)) == name
			}
			// ZooKeeper's older logs do not list the ephemerals of a closed session.
			if changesChild || txn.Op != wire.OpCloseSession {
				w.record(name, changesChild)
			}
		}
	}
}

// Verify returns an error unless the ensemble has executed the source's log, up to last.
func (w *Witnesses) Verify(last zab.Zxid) error {
	switch {
	case w.disputed != "":
		return fmt.Errorf("%w: they disagree about %s; check --server", restore.ErrForeign, w.disputed)
	case w.zxid < last:
		return fmt.Errorf("%w: the ensemble has only reached zxid %v; check --server", restore.ErrForeign, w.zxid)
	case !w.agrees:
		return errors.New("nothing shows that the source is from this ensemble, because no readable znode dates from its log: " +
			"check --server and --auth, or use the data directory of a running member")
	}
	return nil
}
