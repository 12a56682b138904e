package zabtest

import "quoll/zab"

// table is the file of the watermarks, with the next table that is to be stored in it.
type table struct {
	stored  zab.Watermarks
	pending *zab.Watermarks
	after   int  // unsynced records that may be reported as durable before it
	first   bool // see zab.Actions.WatermarksFirst
}

func (t *table) queue(out *zab.Actions, unsynced int) {
	if out.Watermarks == nil {
		return
	}
	if t.pending == nil {
		t.after = unsynced
	}
	t.pending, t.first = out.Watermarks, t.first || out.WatermarksFirst
}

// store makes the pending table durable, and reports whether there was one.
func (t *table) store() bool {
	if t.pending == nil {
		return false
	}
	*t = table{stored: *t.pending}
	return true
}

// beforeSync stores the pending table if it must precede one of the next n records.
func (t *table) beforeSync(n int) {
	if n > t.after {
		t.store()
	} else {
		t.after -= n
	}
}

// StoreWatermarks makes the table of s durable before any record needs that, and reports whether it
// had one to store.
func (e *Env) StoreWatermarks(s *Server) bool {
	t := &s.host.disk.table
	if !t.store() {
		return false
	}
	e.logf("%s stores the watermarks %s", s.name(), describeWatermarks(t.stored))
	return true
}

// noOp is the data of a transaction that zab.Peer.WantsTransaction has asked for.
const noOp = "-"

// tick is what package replica does on a tick.
func tick(p *zab.Peer, out *zab.Actions) {
	p.Tick(out)
	if p.WantsTransaction() {
		p.Propose([]byte(noOp), out)
	}
}
