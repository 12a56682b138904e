package linear

import (
	"maps"
	"slices"
	"sort"
)

// set orders the reads of a set. Between two reads the elements are independent, and their updates
// need no search. A set that only grows has one possible order, by size. With removals, a failure
// proves nothing, and parts of the set are checked alone.
func (s search) set(ops []operation) ([]int, outcome) {
	b := newSetBuilder(ops)
	switch {
	case b.build(s):
		return inOrder(b.points), legal
	case s.ctx.Err() != nil:
		return nil, unknown
	case len(b.removed) == 0 || refuted(s.set(project(ops, func(e id) bool { return !b.removed[e] }))):
		return nil, illegal
	}
	for _, e := range slices.Backward(slices.Sorted(maps.Keys(b.suspects))) {
		if s.ctx.Err() == nil && refuted(s.register(b.membership(e))) {
			return nil, illegal
		}
	}
	return nil, unknown
}

type setBuilder struct {
	ops      []operation
	reads    []int        // by start
	ends     []int        // the completed updates
	updates  map[id][]int // by element and start
	removed  map[id]bool
	suspects map[id]bool // the elements that have ruled out a read

	points []point
	placed []point // by operation; rank 0 if it is not placed
	effort int
}

// setLevel is the state after a read, and the alternatives for the next.
type setLevel struct {
	setPosition
	points, due, unread int // prefixes of points, ends and reads that are done

	candidates []int // the reads that can be next, most similar first
	deadline   int32 // the first end among them
	tried      int
}

// setPosition identifies a level well enough not to try it twice.
type setPosition struct {
	read int // -1 at first
	at   int32
	hash uint64 // of the reads so far
}

func newSetBuilder(ops []operation) *setBuilder {
	b := &setBuilder{ops: ops, updates: map[id][]int{}, removed: map[id]bool{}, suspects: map[id]bool{}}
	b.placed = make([]point, len(ops))
	b.ends = slices.DeleteFunc(byEnd(ops), func(i int) bool { return ops[i].action == enumerate })
	for i := range ops {
		o := &ops[i]
		if o.action == enumerate {
			b.reads = append(b.reads, i)
			continue
		}
		b.updates[o.value] = append(b.updates[o.value], i)
		if o.action == remove {
			b.removed[o.value] = true
		}
	}
	return b
}

func (b *setBuilder) build(s search) bool {
	stack, visited := []setLevel{{read: -1}}, map[setPosition]bool{}
	for deepest := 0; len(stack) <= len(b.reads); {
		if len(stack) > deepest {
			deepest, b.effort = len(stack), s.budget
		}
		if len(stack) == 0 || b.effort < 0 || s.ctx.Err() != nil {
			return false
		}
		if len(visited) > s.budget>>8 {
			clear(visited)
		}
		l := &stack[len(stack)-1]
		read, at := b.alternative(l)
		if at > l.deadline {
			stack = stack[:len(stack)-1]
		} else if next, ok := b.advance(l, read, at, int32(3*len(stack))); ok && !visited[next.setPosition] {
			stack, visited[next.setPosition] = append(stack, next), true
		} else if len(b.removed) == 0 {
			return false
		}
	}
	for _, i := range b.ends {
		if !b.isPlaced(i) {
			b.place(point{i, b.ops[i].end - 1, never})
		}
	}
	return true
}

// alternative returns the next read to try, and its earliest position: first each candidate without
// delay, then each after one more invocation, and so on.
func (b *setBuilder) alternative(l *setLevel) (read int, at int32) {
	if l.candidates == nil {
		for b.isPlaced(b.reads[l.unread]) {
			l.unread++
		}
		l.deadline = never - 1
		var ranked []point
		for _, i := range b.reads[l.unread:] {
			if b.ops[i].start > l.deadline {
				break
			}
			if !b.isPlaced(i) {
				ranked = append(ranked, point{op: i, rank: int32(len(b.changes(l.read, i)))})
				l.deadline = min(l.deadline, b.ops[i].end)
			}
		}
		l.candidates = inOrder(ranked)
	}
	read, delay := l.candidates[l.tried%len(l.candidates)], l.tried/len(l.candidates)
	l.tried++
	first := max(b.reads[l.unread], sort.Search(len(b.ops), func(i int) bool { return b.ops[i].start >= l.at }))
	if first+delay >= len(b.ops) {
		return read, never
	}
	return read, max(b.ops[read].start, b.ops[first+delay].start)
}

// changes returns the elements in which two reads differ.
func (b *setBuilder) changes(from, to int) (changed []id) {
	x, y := []id(nil), b.ops[to].elements()
	if from >= 0 {
		x = b.ops[from].elements()
	}
	for b.effort -= 100 + len(y)/8; len(x) > 0 && len(y) > 0; {
		switch {
		case x[0] < y[0]:
			changed, x = append(changed, x[0]), x[1:]
		case x[0] > y[0]:
			changed, y = append(changed, y[0]), y[1:]
		default:
			x, y = x[1:], y[1:]
		}
	}
	return append(append(changed, x...), y...)
}

// advance places a read as early as possible from a position on, after the updates that it needs.
func (b *setBuilder) advance(l *setLevel, read int, at, rank int32) (setLevel, bool) {
	touched, due := b.changes(l.read, read), l.due
	for at < l.deadline {
		for _, p := range b.points[l.points:] {
			b.placed[p.op] = point{}
		}
		for b.points = b.points[:l.points]; due < len(b.ends) && b.ops[b.ends[due]].end < at; due++ {
			touched = append(touched, b.ops[b.ends[due]].value)
		}
		slices.Sort(touched)
		touched = slices.Compact(touched)
		needed := at
		for _, e := range touched {
			needed = max(needed, b.settle(e, l, point{read, at, rank}))
			if needed > l.deadline {
				b.suspects[e] = true
				break
			}
		}
		if needed == at {
			b.place(point{read, at, rank + 2})
			hash := uint64(read+1) * 0x9e3779b97f4a7c15
			position := setPosition{read, at, l.hash + (hash ^ hash>>29)}
			return setLevel{setPosition: position, points: len(b.points), due: due, unread: l.unread}, true
		}
		at = needed
	}
	return setLevel{}, false
}

// settle places the updates of an element that end before a read: early if the read contradicts
// them, and late otherwise. If that leaves the wrong state, it adds an update that is in flight. It
// returns the position that the read must wait for.
func (b *setBuilder) settle(e id, l *setLevel, read point) int32 {
	present := b.ops[read.op].contains(e)
	agrees := func(i int) bool { return (b.ops[i].action == add) == present }
	wrongAt := int32(-1)
	rightAt := int32(-1)
	spare := -1
	var cover point
	if present != (l.read >= 0 && b.ops[l.read].contains(e)) {
		wrongAt = l.at
	}
	all := b.updates[e]
	started := sort.Search(len(all), func(i int) bool { return b.ops[all[i]].start > read.at })
	b.effort -= 20 + started
	for _, i := range all[:started] {
		if p := b.placed[i]; p.at > cover.at && p.rank%3 == 1 && agrees(i) {
			cover = p
		}
	}
	for _, i := range all[:started] {
		switch o := &b.ops[i]; {
		case b.isPlaced(i):
		case o.end > read.at:
			if agrees(i) && (spare < 0 || o.end < b.ops[spare].end) {
				spare = i
			}
		case agrees(i):
			rightAt = max(rightAt, o.end-1)
			b.place(point{i, o.end - 1, read.rank + 1})
		case o.start <= cover.at: // it was undone before an earlier read
			b.place(point{i, cover.at, cover.rank - 1})
		default:
			wrongAt = max(wrongAt, l.at, o.start)
			b.place(point{i, max(l.at, o.start), read.rank})
		}
	}
	if rightAt >= wrongAt {
		return read.at
	}
	if spare >= 0 {
		b.place(point{spare, read.at, read.rank + 1})
		return read.at
	}
	if i := slices.IndexFunc(all[started:], agrees); i >= 0 {
		return b.ops[all[started+i]].start
	}
	return never
}

func (b *setBuilder) place(p point) { b.points, b.placed[p.op] = append(b.points, p), p }

func (b *setBuilder) isPlaced(i int) bool { return b.placed[i].rank != 0 }

// membership returns the history of one element as that of a register.
func (b *setBuilder) membership(e id) (ops []operation) {
	for _, i := range slices.Concat(b.reads, b.updates[e]) {
		o := operation{action: write, start: b.ops[i].start, end: b.ops[i].end}
		if b.ops[i].action == add || b.ops[i].contains(e) {
			o.value = held
		}
		if b.ops[i].action == enumerate {
			o.action, o.expected = read, o.value
		}
		ops = append(ops, o)
	}
	slices.SortFunc(ops, byStart)
	return ops
}
