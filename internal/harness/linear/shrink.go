package linear

import (
	"maps"
	"slices"
	"sort"
	"strings"
)

// shrinker reduces a history that is not linearizable to the operations that prove it. Every
// reduction would keep a linearizable history linearizable, so what remains implicates the original;
// simply dropping a write would instead leave a read of a value that nobody wrote.
type shrinker struct {
	search
	ops    []operation
	effort int // operations left to check
}

// shrink returns a proof, and the position of its first completion that cannot be explained.
func (s search) shrink(ops []operation) (proof []operation, culprit int32) {
	if s.family == registers && !has(ops, extend) {
		proof, culprit = s.stale(ops)
	} else if s.family == counters {
		proof, culprit = s.counter(ops).boundsProof()
	}
	if proof != nil {
		return proof, culprit
	}
	small := shrinker{search: s, ops: ops, effort: 50*len(ops) + 1<<20}
	if len(ops) > 10_000 { // cheaper than bisecting the whole history
		small.reduce()
	}
	small.truncate()
	small.reduce()
	culprit = small.truncate()
	return small.ops, culprit
}

// try adopts a weaker history if it is still not linearizable.
func (s *shrinker) try(ops []operation) bool {
	s.effort -= len(ops)
	if !slices.Equal(ops, s.ops) && !refuted(s.run(ops)) {
		return false
	}
	s.ops = ops
	return true
}

// truncate cuts the history at the first completion that makes it illegal, and returns its position.
func (s *shrinker) truncate() int32 {
	whole, ends := s.ops, byEnd(s.ops)
	n := sort.Search(len(ends), func(i int) bool { return s.try(prefix(whole, whole[ends[i]].end)) })
	s.ops = s.dropUnseen(s.ops, func(o *operation) bool { return !o.completed() })
	return whole[ends[min(n, len(ends)-1)]].end
}

// prefix returns the history as it was at a position: what had not completed is indeterminate.
func prefix(ops []operation, at int32) []operation {
	cut := make([]operation, 0, sort.Search(len(ops), func(i int) bool { return ops[i].start > at }))
	for _, o := range ops {
		if o.end > at {
			o.end = never
			if o.action == dequeue {
				o.value = null
			}
		}
		if o.start <= at && (o.completed() || !o.action.pure()) {
			cut = append(cut, o)
		}
	}
	return cut
}

func (s *shrinker) reduce() {
	for before := 0; before != len(s.ops); {
		before = len(s.ops)
		s.dropOperations(true)
		if s.family == counters { // every add bears on every later read
			return
		}
		if s.family == registers {
			s.dropOperations(false)
			continue
		}
		inChunks(s, func() []id { return elementsOf(s.ops) }, func(from, to id) []operation {
			return project(s.ops, func(e id) bool { return e < from || e > to })
		})
	}
}

// inChunks offers drop ever smaller ranges of the candidates, the last ones first.
func inChunks[T any](s *shrinker, candidates func() []T, drop func(from, to T) []operation) {
	for size := len(candidates()); size > 0; size /= 2 {
		for _, chunk := range slices.Backward(slices.Collect(slices.Chunk(candidates(), size))) {
			if s.ctx.Err() != nil || s.effort < 0 {
				return
			}
			s.try(drop(chunk[0], chunk[len(chunk)-1]))
		}
	}
}

// dropOperations removes reads, and writes that no remaining operation can have seen. If weaken is
// set, it turns swaps into writes, which breaks the chain back to the initial value.
func (s *shrinker) dropOperations(weaken bool) {
	isRead := func(o *operation) bool {
		return o.action.pure() || (o.action == dequeue && o.completed() && o.value == null)
	}
	inChunks(s, func() (starts []int32) {
		for i := range s.ops {
			if s.family == registers || isRead(&s.ops[i]) {
				starts = append(starts, s.ops[i].start)
			}
		}
		return starts
	}, func(from, to int32) []operation {
		chosen := func(o *operation) bool { return o.start >= from && o.start <= to }
		ops := without(s.ops, func(o operation) bool { return chosen(&o) && isRead(&o) })
		if s.family != registers {
			return ops
		}
		for i := range ops {
			if o := &ops[i]; weaken && chosen(o) && o.action == swap && o.completed() {
				o.action = write
			}
		}
		return s.dropUnseen(ops, chosen)
	})
}

func (s search) dropUnseen(ops []operation, chosen func(*operation) bool) []operation {
	unseen, rest := s.unseen(ops), make([]operation, 0, len(ops))
	for i := range ops {
		if !chosen(&ops[i]) || !unseen(i) {
			rest = append(rest, ops[i])
		}
	}
	return rest
}

// hasElement reports whether o.value is an element of a set or queue.
func (o *operation) hasElement() bool {
	return o.action.takesValue() || (o.action == dequeue && o.value != null)
}

// project removes all traces of the elements of a set or queue that keep rejects.
func project(ops []operation, keep func(id) bool) []operation {
	ops = without(ops, func(o operation) bool { return o.hasElement() && !keep(o.value) })
	for i := range ops {
		if o := &ops[i]; o.set != nil {
			o.set = new(slices.DeleteFunc(slices.Clone(*o.set), func(e id) bool { return !keep(e) }))
		}
	}
	return ops
}

// elementsOf returns the elements of a set or queue that occur in ops, sorted.
func elementsOf(ops []operation) []id {
	seen := observedIn(ops)
	for i := range ops {
		if ops[i].hasElement() {
			seen[ops[i].value]++
		}
	}
	return slices.Sorted(maps.Keys(seen))
}

// observedIn counts the observations of each value.
func observedIn(ops []operation) map[id]int {
	seen := map[id]int{}
	for i := range ops {
		for _, e := range ops[i].observed() {
			seen[e]++
		}
	}
	return seen
}

// unseen returns a test for operations that can be left out of any linearization, because no result
// depends on them. For a set or queue, it applies only to indeterminate ones.
func (s search) unseen(ops []operation) func(i int) bool {
	if s.family == registers {
		return s.unseenWrites(ops)
	}
	seen, unseen := observedIn(ops), make([]bool, len(ops))
	stored, lost := map[id]int{}, 0 // lost elements are all that an indeterminate dequeue can take
	for i := range ops {
		if o := &ops[i]; o.stores() && !o.completed() && seen[o.value] == 0 {
			unseen[i] = true
		} else if o.stores() {
			stored[o.value]++
			if stored[o.value] > seen[o.value] {
				lost++
			}
		}
	}
	for i := range ops {
		if o := &ops[i]; o.action == dequeue && !o.completed() {
			unseen[i], lost = lost <= 0, lost-1
		} else if o.action == remove {
			unseen[i] = !slices.ContainsFunc(ops, func(r operation) bool {
				return o.completed() || (r.action == enumerate && r.end > o.start && !r.contains(o.value))
			})
		}
	}
	return func(i int) bool { return unseen[i] }
}

// intervals holds the starts of operations in order, each with the latest end up to there.
type intervals [][2]int32

func (v intervals) with(o *operation) intervals {
	if len(v) > 0 && v[len(v)-1][1] >= o.end {
		return v
	}
	return append(v, [2]int32{o.start, o.end})
}

func (v intervals) overlap(from, to int32) bool {
	n := sort.Search(len(v), func(i int) bool { return v[i][0] >= to })
	return n > 0 && v[n-1][1] > from
}

// unseenWrites tests whether nothing can have observed a write before it was overwritten.
func (s search) unseenWrites(ops []operation) func(i int) bool {
	var mismatches, results intervals
	observers, appends := map[id]intervals{}, has(ops, extend)
	overwritten := slices.Repeat([]int32{never}, len(ops)+1) // the first end of a write from each index on
	for i, o := range slices.Backward(ops) {
		overwritten[i] = overwritten[i+1]
		if o.action == write || o.action == swap {
			overwritten[i] = min(overwritten[i], o.end)
		}
	}
	for i := range ops {
		o := &ops[i]
		if o.requires() {
			observers[o.expected] = observers[o.expected].with(o)
		} else if o.action == mismatch {
			mismatches = mismatches.with(o)
		}
		if o.requires() && o.completed() {
			results = results.with(o)
		}
	}
	return func(i int) bool {
		o := &ops[i]
		until := overwritten[sort.Search(len(ops), func(j int) bool { return ops[j].start > o.end })]
		switch {
		case !o.stores() || mismatches.overlap(o.start, until):
			return false
		case !results.overlap(o.start, until):
			return true
		case !appends:
			return !observers[o.value].overlap(o.start, until)
		}
		for value, times := range observers {
			if s.ctx.Err() != nil || (times.overlap(o.start, until) && (o.value == null || s.isPart(o.value, value))) {
				return false
			}
		}
		return true
	}
}

// isPart reports whether appends can have built a value from a part.
func (s search) isPart(part, value id) bool {
	return strings.Contains(s.text[value], strings.Trim(s.text[part], `"`))
}
