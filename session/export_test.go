package session

import (
	"cmp"
	"iter"
	"slices"
)

// ByConn iterates over the data table grouped by connection, in ID order.
func (w *Watches) ByConn() iter.Seq2[ConnID, string] {
	return func(yield func(ConnID, string) bool) {
		var conns []uint32
		for slot := uint32(1); slot < w.conns.Len(); slot++ {
			if c := w.conns.At(slot); c.paths != 0 {
				conns = append(conns, slot)
			}
		}
		slices.SortFunc(conns, func(a, b uint32) int { return cmp.Compare(w.conns.At(a).id, w.conns.At(b).id) })
		for _, c := range conns {
			for id := w.groups[c/groupSize]; id != 0; id = w.watches.At(id).links[ofGroup].next {
				x := w.watches.At(id)
				p := w.paths.At(x.path)
				if x.modes(c)&dataTable != 0 && !yield(w.conns.At(c).id, string(w.text.Bytes(p.text, int(p.size)))) {
					return
				}
			}
		}
	}
}
