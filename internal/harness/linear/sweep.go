package linear

import (
	"math/bits"
	"slices"
)

// sweep decides a register whose values repeat. It passes over the history once and keeps the
// frontier: the configurations that the register can be in. Operations take effect only when a
// completion forces it, and equal indeterminate ones are counted, not distinguished.
//
// The ways to spend indeterminate operations multiply, so the first pass spends one only when it
// must. If that fails, a relaxed pass tries to refute the history, and then passes that keep ever
// more alternatives up to the point of failure try again.
func (s search) sweep(ops []operation) ([]int, outcome) {
	ops, values := lifetimes(ops, s.initial)
	s.initial = 1
	effort := s.budget + len(ops)*(s.budget>>9)
	for plan := (strategy{width: 1}); ; {
		w := sweeper{search: s, strategy: plan, ops: ops, values: values, effort: &effort}
		switch result := w.pass(never); {
		case result == legal:
			return w.linearization(), legal
		case result == unknown || !w.lossy:
			return nil, result
		case w.now <= plan.until:
			plan.width *= 4
		default:
			plan.until = w.now + (w.now-ops[0].start)/2
			relaxed := sweeper{search: s, until: never, ops: ops, values: values, effort: new(effort)}
			if relaxed.pass(plan.until) == illegal {
				return nil, illegal
			}
		}
	}
}

// strategy says which configurations a pass keeps.
type strategy struct {
	// width limits the configurations that differ only in what they have spent. If it is 0, they
	// are merged into one that has spent only what all have, so that only failure proves anything.
	width int
	until int32 // after this position, the pass is greedy
}

// greedyFrontier is the number of configurations after which a greedy pass looks for no more.
const greedyFrontier = 48

// slots is a set of operations in flight. Indeterminate operations take no slot.
type slots uint64

func (s slots) first() int { return bits.TrailingZeros64(uint64(s)) & 63 }

// configuration is the result of linearizing the history so far in one way. A write can be usable
// without being owed, because it may have taken effect unseen, just before another.
type configuration struct {
	value        id
	unseen       bool    // nothing depends on the last step, so overwriting it would be pointless
	dominated    bool    // a better configuration was found
	owed, usable slots   // the operations that must, and that may, still take effect
	spent        []int32 // a pool for each indeterminate operation used but not committed, sorted
	trail        *step
}

// step is a change of the register.
type step struct {
	previous *step
	op, at   int32 // in a sweep, a negative op is the complement of a pool
}

// effect is what equal operations have in common.
type effect struct {
	action          action
	expected, value id
}

func (o *operation) effect() effect {
	if o.action == swap {
		return effect{swap, o.expected, o.value}
	}
	return effect{o.action, anyValue, o.value}
}

const anyValue id = -1

// pool holds equal indeterminate operations.
type pool struct {
	effect
	ops  []int
	left int // invoked, and not spent by the whole frontier
}

type sweeper struct {
	search
	strategy
	ops    []operation
	values []lifetime
	effort *int // comparisons left
	now    int32
	lossy  bool // a configuration that might have succeeded was dropped

	inFlight            [64]operation
	index               [64]int
	sooner              [64]slots // the equal operations that end earlier, and so are used first
	open, reads, writes slots
	hideable            slots // the writes that need not be observed
	ending              slots

	pools     []pool
	poolOf    map[effect]int32
	available map[id][]int32 // the pools that are not empty, by expected value

	frontier, survivors, pending []configuration
}

// pass sweeps the history up to a position.
func (w *sweeper) pass(last int32) outcome {
	w.frontier = []configuration{{value: w.initial}}
	w.poolOf = map[effect]int32{}
	w.available = map[id][]int32{}
	for next := 0; next < len(w.ops) || w.open != 0; {
		w.now = never
		for m := w.open; m != 0; m &= m - 1 {
			if end := w.inFlight[m.first()].end; end < w.now {
				w.now, w.ending = end, m&-m
			}
		}
		switch {
		case next < len(w.ops) && w.ops[next].start < w.now:
			if ^w.open == 0 {
				return unknown
			}
			w.invoke(next)
			next++
		case !w.complete():
			return unknown
		case len(w.frontier) == 0:
			return illegal
		case w.now > last:
			return unknown
		}
	}
	return legal
}

// accepts reports whether a read or mismatch is possible while the register holds a value.
func (o *operation) accepts(value id) bool { return (o.expected == value) == (o.action == read) }

func (w *sweeper) invoke(i int) {
	o := &w.ops[i]
	e := o.effect()
	if !o.completed() {
		w.supply(e, i)
		return
	}
	slot := (^w.open).first()
	bit := slots(1) << slot
	w.inFlight[slot] = *o
	w.index[slot] = i
	w.sooner[slot] = 0
	for m := w.open &^ w.reads; m != 0; m &= m - 1 {
		w.sooner[m.first()] &^= bit
		switch other := &w.inFlight[m.first()]; {
		case other.effect() != e:
		case other.end < o.end:
			w.sooner[slot] |= m & -m
		default:
			w.sooner[m.first()] |= bit
		}
	}
	w.open |= bit
	if o.action.pure() {
		w.reads |= bit
	} else if o.action == write {
		w.writes |= bit
		if w.values[o.value].stays == 0 {
			w.hideable |= bit
		}
	}
	for j := range w.frontier {
		if c := &w.frontier[j]; !o.action.pure() || !o.accepts(c.value) {
			c.owed, c.usable = c.owed|bit, c.usable|bit&^w.reads
		}
	}
}

// complete advances the frontier past the operation that ends now. It returns false if it gives up.
func (w *sweeper) complete() bool {
	w.survivors, w.pending = w.survivors[:0], w.pending[:0]
	for _, c := range w.frontier {
		if (c.owed|c.usable)&w.ending != 0 {
			w.pending = append(w.pending, c)
		}
		c.usable &^= w.ending
		if c.owed&w.ending == 0 {
			w.insert(&w.survivors, &c)
		}
	}
	greedy := w.now > w.until
	for free, paid := 0, 0; paid < len(w.pending); {
		if *w.effort < 0 || w.ctx.Err() != nil {
			return false
		}
		if greedy && (len(w.survivors) >= greedyFrontier || (free == len(w.pending) && len(w.survivors) > 0)) {
			w.lossy = w.lossy || free < len(w.pending) || len(w.pools) > 0
			break
		}
		if free < len(w.pending) {
			w.useInFlight(w.pending[free])
			free++
			continue
		}
		for ; paid < free && *w.effort >= 0; paid++ {
			w.usePools(w.pending[paid])
		}
	}
	w.hideable &^= w.ending
	w.open &^= w.ending
	w.reads &^= w.ending
	w.writes &^= w.ending
	w.frontier, w.survivors = slices.DeleteFunc(w.survivors, func(c configuration) bool { return c.dominated }), w.frontier
	if !greedy {
		slices.SortStableFunc(w.frontier, func(a, b configuration) int { return len(a.spent) - len(b.spent) })
	}
	w.commit()
	w.retire()
	return true
}

func (w *sweeper) useInFlight(c configuration) {
	for m := c.usable; m != 0 && !c.dominated; m &= m - 1 {
		o := &w.inFlight[m.first()]
		if c.usable&w.sooner[m.first()] == 0 &&
			((o.action == write && !c.unseen) || (o.action == swap && o.expected == c.value)) {
			next := c
			next.owed, next.usable = c.owed&^(m&-m), c.usable&^(m&-m)
			w.apply(&next, o.effect(), int32(w.index[m.first()]))
		}
	}
}

func (w *sweeper) usePools(c configuration) {
	for _, expected := range []id{c.value, anyValue} { // swaps first, because writes have more uses
		if c.dominated || (c.unseen && expected == anyValue) {
			return
		}
		for _, n := range w.available[expected] {
			from, _ := slices.BinarySearch(c.spent, n)
			if p, next := &w.pools[n], c; from+p.left > len(c.spent) || c.spent[from+p.left-1] != n {
				w.apply(&next, p.effect, ^n)
			}
		}
	}
}

// apply lets an operation take effect, followed by all reads that it satisfies.
func (w *sweeper) apply(c *configuration, o effect, op int32) {
	if !w.mayReplace(c.value, o) {
		return
	}
	from := ^op
	c.value, c.unseen = o.value, o.action == write || from >= 0
	if o.action == write {
		c.owed &^= w.hideable
	}
	canSwap := false
	for m := c.owed &^ w.writes; m != 0; m &= m - 1 {
		if r := &w.inFlight[m.first()]; r.action == swap {
			canSwap = canSwap || r.expected == c.value
		} else if r.accepts(c.value) {
			c.owed, c.unseen = c.owed&^(m&-m), false
		}
	}
	list := &w.pending
	if (c.owed|c.usable)&w.ending == 0 {
		list, c.unseen = &w.survivors, false
	} else if c.unseen && !canSwap && len(w.available[c.value]) == 0 {
		return
	}
	if from >= 0 {
		i, _ := slices.BinarySearch(c.spent, from)
		c.spent = slices.Insert(slices.Clip(c.spent), i, from)
	}
	if w.insert(list, c) {
		(*list)[len(*list)-1].trail = &step{c.trail, op, w.now}
	}
}

func (w *sweeper) mayReplace(value id, by effect) bool {
	l := &w.values[value]
	return l.stays < w.now && (l.successor == nil || l.successor.effect() == by)
}

// insert adds c to a list, unless that has a configuration which owes no more and can do no less.
func (w *sweeper) insert(list *[]configuration, c *configuration) bool {
	*w.effort -= len(*list) + len(c.spent) + 10
	cheaper := 0
	for i := range *list {
		d := &(*list)[i]
		if d.value != c.value || d.dominated {
			continue
		}
		better, worse := d.owed&^c.owed|c.usable&^d.usable == 0, c.owed&^d.owed|d.usable&^c.usable == 0
		switch {
		case better && subset(d.spent, c.spent):
			return false
		case worse && subset(c.spent, d.spent):
			d.dominated = true
		case better && worse && w.width == 0:
			d.dominated = true
			c.spent = intersect(c.spent, d.spent)
			c.unseen = c.unseen && d.unseen
		case better && w.width > 0 && len(d.spent) <= len(c.spent):
			cheaper++
			if cheaper >= w.width || w.now > w.until {
				w.lossy = true
				return false
			}
		}
	}
	*list = append(*list, *c)
	return true
}

// commit takes what the whole frontier has spent out of the pools, which keeps configurations small.
func (w *sweeper) commit() {
	var common []int32
	for i := range w.frontier {
		if i == 0 {
			common = w.frontier[0].spent
			continue
		}
		common = intersect(common, w.frontier[i].spent)
		if common == nil {
			return
		}
	}
	for _, n := range common {
		for i := range w.frontier {
			c := &w.frontier[i]
			at := slices.Index(c.spent, n)
			c.spent = slices.Concat(c.spent[:at], c.spent[at+1:])
		}
		p := &w.pools[n]
		p.left--
		if p.left == 0 {
			w.available[p.expected] = slices.DeleteFunc(w.available[p.expected], func(m int32) bool { return m == n })
		}
	}
}

// supply adds indeterminate operations to a pool.
func (w *sweeper) supply(e effect, ops ...int) {
	n, known := w.poolOf[e]
	if !known {
		n = int32(len(w.pools))
		w.poolOf[e], w.pools = n, append(w.pools, pool{effect: e})
	}
	p := &w.pools[n]
	if p.left == 0 {
		w.available[e.expected] = append(w.available[e.expected], n)
	}
	p.ops, p.left = append(p.ops, ops...), p.left+len(ops)
}

// retire merges the pools of writes whose values no longer matter. They can still explain a mismatch.
func (w *sweeper) retire() {
	for i, n := range slices.Backward(w.available[anyValue]) {
		p := w.pools[n]
		if p.value == irrelevant || w.values[p.value].matters > w.now ||
			slices.ContainsFunc(w.frontier, func(c configuration) bool { return slices.Contains(c.spent, n) }) {
			continue
		}
		w.available[anyValue], w.pools[n].left = slices.Delete(w.available[anyValue], i, i+1), 0
		w.supply(effect{write, anyValue, irrelevant}, p.ops[len(p.ops)-p.left:]...)
		w.pools[n].ops = p.ops[:len(p.ops)-p.left]
	}
}

// subset reports whether one sorted multiset is contained in another.
func subset(a, b []int32) bool {
	for ; len(a) > 0 && len(a) <= len(b) && a[0] >= b[0]; b = b[1:] {
		if a[0] == b[0] {
			a = a[1:]
		}
	}
	return len(a) == 0
}

func intersect(a, b []int32) (both []int32) {
	for _, n := range a {
		if i, found := slices.BinarySearch(b, n); found {
			both, b = append(both, n), b[i+1:]
		}
	}
	return both
}

// linearization follows a trail, and adds the reads and unseen writes as early as possible.
func (w *sweeper) linearization() []int {
	steps, inTrail := []*step{{at: never}}, make([]bool, len(w.ops))
	for s := w.frontier[0].trail; s != nil; s = s.previous {
		steps = append(steps, s)
		if s.op >= 0 {
			inTrail[s.op] = true
		}
	}
	order := make([]int, 0, len(w.ops))
	value := w.initial
	next := 0
	var reads, writes []int
	for _, s := range slices.Backward(steps) {
		for ; next < len(w.ops) && w.ops[next].start < s.at; next++ {
			if o := &w.ops[next]; o.action.pure() {
				reads = append(reads, next)
			} else if o.completed() && !inTrail[next] {
				writes = append(writes, next)
			}
		}
		reads = slices.DeleteFunc(reads, func(i int) bool {
			ok := w.ops[i].accepts(value)
			if ok {
				order = append(order, i)
			}
			return ok
		})
		if s.at == never {
			break
		}
		i := int(s.op)
		if i < 0 {
			p := &w.pools[^i]
			i, p.ops = p.ops[0], p.ops[1:]
		}
		o := &w.ops[i]
		if o.action == write {
			order, writes = append(order, writes...), writes[:0]
		}
		order, value = append(order, i), o.value
	}
	return order
}
