package startup

import (
	"errors"

	"quoll/log"
	"quoll/tree"
	"quoll/zab"
)

// checkpoint implements log.Options.Checkpoint. A server that crashes under heavy load, in the middle
// of a snapshot, may leave more log than fits in memory. This applies the committed part as it is
// read, and writes the snapshot that the server could have written before.
func (p *preloaded) checkpoint(o *Options, l *log.Log, from zab.Zxid) zab.Zxid {
	to := o.Committed(l)
	if to <= from {
		return from
	}
	p.wait()
	p.tree, p.err = p.treeOf(o, l, from)
	p.zxid = from
	if p.err != nil || !exceeds(l, from, to, o.Replayable(p.tree.Size())) {
		return from
	}
	var result tree.Result
	p.err = l.Read(from, to, func(txns []zab.Txn) error {
		for txn := range p.tree.Prefetched(txns) {
			p.tree.Apply(txn, &result)
		}
		return nil
	})
	if p.err == nil {
		view := p.tree.Freeze()
		p.err = l.CreateSnapshot(to, view.Write)
		view.Release()
	}
	if p.err != nil {
		o.Logger.Warn("failed to write a snapshot before starting, so the whole log is loaded into memory", "err", p.err)
		p.tree = nil
		return from
	}
	o.Logger.Info("snapshot written before starting, because the log after the last one would not fit in memory", "zxid", to)
	p.zxid = to
	return to
}

// exceeds reports whether the transactions in (from, to] need more than limit bytes of memory.
func exceeds(l *log.Log, from, to zab.Zxid, limit int64) bool {
	full := errors.New("full")
	return errors.Is(l.Read(from, to, func(txns []zab.Txn) error {
		for i := range txns {
			limit -= int64(txns[i].Size())
		}
		if limit < 0 {
			return full
		}
		return nil
	}), full)
}
