package session

// Removed watches leave holes. Once these exceed an eighth of the live records, a sweep over all
// paths moves records into them, which releases whole chunks for other uses.

const (
	pathBytes, watchBytes = 21, 32 // a chunk of paths is rounded up to a size class
	toleratedWaste        = 2 << 20
	compactSteps          = 32768 // about a millisecond
	stepsPerRecord        = 8     // a free slot takes one
)

// Size returns the memory of the watches, including the holes that have not been compacted yet.
func (w *Watches) Size() int64 { return w.slabBytes() + w.byPath.Size() + w.byPair.Size() }

func (w *Watches) slabBytes() int64 {
	return w.paths.Capacity()*pathBytes + w.watches.Capacity()*watchBytes + w.text.Size()
}

// Fragmented reports whether a compaction is due or in progress.
func (w *Watches) Fragmented() bool {
	live := w.paths.Used()*pathBytes + w.watches.Used()*watchBytes + w.text.Held()
	return w.sweep != 0 || w.slabBytes() > live+live/8+toleratedWaste>>w.ScaleDown
}

// Compact does a bounded part of a compaction, if one is due, and reports whether it did.
func (w *Watches) Compact() bool {
	if !w.Fragmented() {
		w.poisonSlots()
		return false
	}
	if w.sweep == 0 {
		w.sweep = w.paths.Len() - 1
	}
	for steps := max(1, compactSteps>>w.ScaleDown); steps > 0 && w.sweep != 0; w.sweep-- {
		steps--
		if w.paths.Taken(w.sweep) {
			steps -= stepsPerRecord * w.compactPath(w.sweep)
		}
	}
	return true
}

// compactPath moves those of a path's records that are misplaced, and returns how many it visited.
func (w *Watches) compactPath(slot uint32) (steps int) {
	p := w.paths.Edit(slot)
	p.text = w.text.Compact(p.text, int(p.size))
	if w.paths.Misplaced(slot) {
		to, hash := w.paths.Alloc(), w.hashPath(w.text.Bytes(p.text, int(p.size)))
		*w.paths.Edit(to) = *p
		w.byPath.Remove(slot, hash)
		w.byPath.Insert(to, hash)
		w.paths.Free(slot)
		slot, p = to, w.paths.Edit(to)
	}
	for list := range len(p.first) {
		for id := p.first[list]; id != 0; id = w.watches.At(id).links[ofPath].next {
			id = w.moveWatch(id, slot)
			steps++
		}
	}
	return steps + int(p.size)/256 // a long path counts as several
}

// moveWatch gives a record the new slot of its path, and a new slot of its own if it is misplaced.
// It returns the latter.
func (w *Watches) moveWatch(from, path uint32) (to uint32) {
	x := *w.watches.At(from)
	if x.path == path && !w.watches.Misplaced(from) {
		return from
	}
	to = from
	if w.watches.Misplaced(from) {
		to = w.watches.Alloc()
		w.watches.Free(from)
	}
	w.byPair.Remove(from, w.hashWatch(x.path, x.group))
	w.byPair.Insert(to, w.hashWatch(path, x.group))
	x.path = path
	*w.watches.Edit(to) = x
	for kind, first := range [2]*uint32{ofPath: &w.paths.Edit(path).first[x.list()], ofGroup: &w.groups[x.group]} {
		l := x.links[kind]
		if l.prev != 0 {
			first = &w.watches.Edit(l.prev).links[kind].next
		}
		*first = to
		if l.next != 0 {
			w.watches.Edit(l.next).links[kind].prev = to
		}
	}
	return to
}
