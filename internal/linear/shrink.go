package linear

import (
	"slices"
	"sort"

	"github.com/anishathalye/porcupine"
)

// shrinker reduces a history that is not linearizable to the operations that prove it. Every
// reduction would keep a linearizable history linearizable, so what remains implicates the original;
// simply dropping a write would instead leave a read of a value that nobody wrote.
type shrinker struct {
	search
	ops     []operation
	culprit int // the position of the first completion that cannot be explained
}

// try adopts a smaller history if it is still not linearizable.
func (s *shrinker) try(ops []operation) bool {
	if s.run(ops) != porcupine.Illegal {
		return false
	}
	s.ops = ops
	return true
}

func (s *shrinker) shrink() {
	whole := s.ops
	for _, o := range whole {
		if o.completed() {
			s.culprit = max(s.culprit, o.end)
		}
	}
	s.culprit = sort.Search(s.culprit, func(at int) bool { return s.try(prefix(whole, at)) })
	s.model.shrink(s)
	s.ops = s.settle(s.ops)
}

// prefix returns the history as it was at a position: what had not completed is indeterminate.
func prefix(ops []operation, at int) (cut []operation) {
	for _, o := range ops {
		if o.end > at {
			o.end = never
		}
		if o.start <= at && (o.completed() || !o.action.pure()) {
			cut = append(cut, o)
		}
	}
	return cut
}

// inChunks offers drop ever smaller runs of the candidates, the last ones first.
func inChunks[T any](s *shrinker, candidates func() []T, drop func(chunk []T) []operation) {
	for size := len(candidates()); size > 0; size /= 2 {
		for _, chunk := range slices.Backward(slices.Collect(slices.Chunk(candidates(), size))) {
			if s.ctx.Err() != nil {
				return
			}
			s.try(drop(chunk))
		}
	}
}

// dropOperations removes operations for which harmless holds, given those that remain.
func (s *shrinker) dropOperations(harmless func(o *operation, ops []operation) bool) {
	inChunks(s, func() []operation { return s.ops }, func(chunk []operation) []operation {
		ops := slices.Clone(s.ops)
		for i := len(ops) - 1; i >= 0 && s.ctx.Err() == nil; i-- {
			if o := &ops[i]; o.start >= chunk[0].start && o.start <= chunk[len(chunk)-1].start && o.end != s.culprit && harmless(o, ops) {
				ops = slices.Delete(ops, i, i+1)
			}
		}
		return ops
	})
}

// dropUnobserved removes reads, and the writes that no remaining operation can have seen before
// they were overwritten. It keeps the last write of what the culprit saw, so that a stale read does
// not look like a read of a value that nobody wrote.
func (s *shrinker) dropUnobserved() {
	source := 0
	if i := slices.IndexFunc(s.ops, func(o operation) bool { return o.end == s.culprit }); i >= 0 {
		for j, o := range s.ops {
			if j != i && !o.action.pure() && s.sees(&s.ops[i], &o) {
				source = o.start
			}
		}
	}
	for before := 0; before != len(s.ops); {
		before = len(s.ops)
		s.dropOperations(func(o *operation, ops []operation) bool {
			if o.action.pure() || o.start == source {
				return o.start != source
			}
			overwritten := never
			for _, w := range ops {
				if w.start > o.end && (w.action == write || w.action == swap) {
					overwritten = min(overwritten, w.end)
				}
			}
			return !slices.ContainsFunc(ops, func(n operation) bool {
				return n.start != o.start && n.end > o.start && n.start < overwritten && s.sees(&n, o)
			})
		})
	}
}

// dropElements removes reads, and all traces of single elements of a set or queue.
func (s *shrinker) dropElements() {
	dropReads := func() {
		s.dropOperations(func(o *operation, _ []operation) bool {
			return o.action.pure() || o.action == dequeue && o.completed() && o.value == "nil"
		})
	}
	dropReads()
	inChunks(s, func() []string { return elementsOf(s.ops) }, func(chunk []string) (ops []operation) {
		dropped := func(e string) bool { _, found := slices.BinarySearch(chunk, e); return found }
		for _, o := range s.ops {
			o.elements = slices.DeleteFunc(slices.Clone(o.elements), dropped)
			if o.action == dequeue && !o.completed() || !dropped(o.value) {
				ops = append(ops, o)
			}
		}
		return ops
	})
	dropReads()
}

// dropBeforeRelease restarts a mutex's history at the latest release that allows it, because the
// mutex is free when that takes effect. Operations that overlap the release become indeterminate.
func (s *shrinker) dropBeforeRelease() {
	for _, r := range slices.Backward(s.ops) {
		if r.action != release || !r.completed() || s.ctx.Err() != nil {
			continue
		}
		var ops []operation
		for _, o := range s.ops {
			if o.end > r.start && o.start != r.start {
				if o.start < r.end {
					o.end = never
				}
				ops = append(ops, o)
			}
		}
		if s.try(ops) {
			return
		}
	}
}
