package zabtest

import (
	"cmp"
	"fmt"
	"slices"

	"quoll/zab"
)

// store is a host's disk: a log and snapshot files. It is independent of the Checker's Disk.
type store struct {
	durable   logState
	unsynced  []zab.Record
	snapshots []snapshotFile // by zxid
	horizon   zab.Zxid       // the log is purged up to here
	hadPeers  bool           // see zab.Config
	system    system
	table     table
}

// logState is the result of replaying a log.
type logState struct {
	accepted, current  zab.Epoch
	silent, maybeWiped bool // as in zab.State
	generation
	staged     generation // being installed (R10)
	installing bool
}

// generation is the transactions that follow a snapshot, or the start of the history.
type generation struct {
	base zab.Zxid
	txns []zab.Txn
}

type snapshotFile struct {
	zxid zab.Zxid
	tree []zab.Txn
	own  bool // taken by this server, not received
}

func (l *logState) apply(r zab.Record) {
	switch r.Kind {
	case zab.RecordAcceptedEpoch:
		l.accepted = r.Epoch
	case zab.RecordCurrentEpoch:
		if l.installing {
			l.generation = l.staged
		}
		*l = logState{accepted: l.accepted, current: r.Epoch, generation: l.generation}
	case zab.RecordTxn:
		g := &l.generation
		if l.installing {
			g = &l.staged
		}
		g.txns = append(g.txns, zab.Txn{Zxid: r.Zxid, Data: r.Data})
	case zab.RecordTruncate:
		l.txns = slices.Clip(l.txns[:countUpTo(l.txns, r.Zxid)])
	case zab.RecordInstall:
		l.staged, l.installing = generation{base: r.Zxid}, true
	case zab.RecordAbandon:
		l.staged, l.installing = generation{}, false
	default:
	}
}

// countUpTo returns the number of transactions at or before z.
func countUpTo(ts []zab.Txn, z zab.Zxid) int {
	n, _ := slices.BinarySearchFunc(ts, z+1, func(t zab.Txn, z zab.Zxid) int { return cmp.Compare(t.Zxid, z) })
	return n
}

func (g *generation) last() zab.Zxid {
	if n := len(g.txns); n > 0 {
		return g.txns[n-1].Zxid
	}
	return g.base
}

func (g *generation) contains(z zab.Zxid) bool {
	n := countUpTo(g.txns, z)
	return z == g.base || (n > 0 && g.txns[n-1].Zxid == z)
}

// sync makes the next n records durable.
func (d *store) sync(n int) {
	d.table.beforeSync(n)
	for _, r := range d.unsynced[:n] {
		d.durable.apply(r)
	}
	d.unsynced = d.unsynced[n:]
}

// latest returns the state of the log with its unsynced records.
func (d *store) latest() *logState {
	l := d.durable
	l.txns, l.staged.txns = slices.Clip(l.txns), slices.Clip(l.staged.txns)
	for _, r := range d.unsynced {
		l.apply(r)
	}
	return &l
}

func (d *store) findSnapshot(z zab.Zxid) (int, bool) {
	return slices.BinarySearchFunc(d.snapshots, z, func(f snapshotFile, z zab.Zxid) int { return cmp.Compare(f.zxid, z) })
}

// snapshot returns the tree in the snapshot at z, or nil if there is none.
func (d *store) snapshot(z zab.Zxid) []zab.Txn {
	if i, ok := d.findSnapshot(z); ok {
		return d.snapshots[i].tree
	}
	return nil
}

func (d *store) save(z zab.Zxid, tree []zab.Txn, own bool) {
	i, ok := d.findSnapshot(z)
	if !ok {
		d.snapshots = slices.Insert(d.snapshots, i, snapshotFile{})
	}
	d.snapshots[i] = snapshotFile{z, slices.Clip(tree), own || d.snapshots[i].own}
}

// recover does what package log does at startup: it syncs the tail (R19) and discards an unfinished
// generation.
func (d *store) recover() zab.State {
	d.sync(len(d.unsynced))
	l := &d.durable
	l.apply(zab.Record{Kind: zab.RecordAbandon})
	st := zab.State{
		AcceptedEpoch: l.accepted, CurrentEpoch: l.current, Silent: l.silent, MaybeWiped: l.maybeWiped,
		Snapshot: l.base, Horizon: max(l.base, d.horizon), Watermarks: d.table.stored,
	}
	for _, f := range d.snapshots {
		if f.own && l.contains(f.zxid) {
			st.Snapshot = f.zxid
		}
	}
	st.History = zab.NewHistory(st.Horizon)
	for _, t := range l.txns[countUpTo(l.txns, st.Horizon):] {
		if !st.History.Append(t.Zxid) {
			panic(fmt.Sprintf("zabtest: %v does not follow %v", t.Zxid, st.History.Last()))
		}
		if t.Zxid <= st.Snapshot {
			st.Logged = append(st.Logged, zab.Run{Last: t.Zxid, Bytes: t.Size()})
		}
		if t.Zxid == st.Snapshot {
			st.Last = t.Data
		}
	}
	st.Tail = l.txns[countUpTo(l.txns, st.Snapshot):]
	return st
}

// find returns the transaction at z, or nothing if it is not in the log.
func (d *store) find(z zab.Zxid) []zab.Txn {
	l := d.latest()
	if z <= max(l.base, d.horizon) || !l.contains(z) {
		return nil
	}
	n := countUpTo(l.txns, z)
	return l.txns[n-1 : n]
}

// read returns the transactions of a range from the log.
func (d *store) read(r zab.Range) []zab.Txn {
	if r.To == 0 {
		return nil
	}
	l := d.latest()
	if !l.contains(r.To) || !l.contains(r.From) || r.From < d.horizon {
		panic(fmt.Sprintf("zabtest: asked for (%s, %s], which is not in the log", Z(r.From), Z(r.To)))
	}
	return l.txns[countUpTo(l.txns, r.From):countUpTo(l.txns, r.To)]
}
