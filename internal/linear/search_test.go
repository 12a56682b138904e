package linear

import (
	"cmp"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/anishathalye/porcupine"
	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"

	_ "quoll/internal/proptest"
)

// reference is a plain implementation of every model.
type reference struct {
	value string
	held  bool
	items []string
}

// apply executes o, fills in its result, and reports whether it succeeded.
func (r *reference) apply(o *operation) bool {
	was := *r
	switch o.action {
	case read:
		o.value = cmp.Or(r.value, "nil")
	case write:
		r.value = o.value
	case swap:
		if cmp.Or(r.value, "nil") != o.expected {
			return false
		}
		r.value = o.value
	case extend:
		r.value = `"` + strings.Trim(strings.TrimPrefix(r.value, "nil"), `"`) + o.value[1:]
	case acquire, release:
		r.held = o.action == acquire
		return r.held != was.held
	case add, enqueue:
		r.items = append(slices.Clone(r.items), o.value)
	case remove:
		r.items = slices.DeleteFunc(slices.Clone(r.items), func(e string) bool { return e == o.value })
	case enumerate:
		o.elements = slices.Compact(slices.Sorted(slices.Values(r.items)))
	default:
		if o.value = "nil"; len(r.items) > 0 {
			o.value, r.items = r.items[0], r.items[1:]
		}
	}
	return true
}

// bruteForce tries every order, and every choice of indeterminate operations.
func bruteForce(r reference, ops []operation) bool {
	if !slices.ContainsFunc(ops, func(o operation) bool { return o.completed() }) {
		return true
	}
	for i, o := range ops {
		next, got := r, o
		if !slices.ContainsFunc(ops, func(p operation) bool { return p.end < o.start }) && next.apply(&got) &&
			(!o.completed() || got.value == o.value && slices.Equal(got.elements, o.elements)) &&
			bruteForce(next, slices.Delete(slices.Clone(ops), i, i+1)) {
			return true
		}
	}
	return false
}

// generate runs n operations of four processes against the reference, which forgets or resurrects
// its state at the given rate. One operation in lossy is indeterminate.
func generate(rnd *rand.Rand, m *model, n, values, lossy int, faults float64) (ops []operation) {
	actions := slices.DeleteFunc(slices.Sorted(maps.Values(m.actions)), func(a action) bool { return a == drain || a == erase })
	value := func() string { return fmt.Sprintf(`"%d."`, rnd.IntN(values)) }
	var r, old reference
	var running [4]struct {
		operation
		applied, ok bool
	}
	for at := 1; n > 0; at++ {
		switch p := &running[rnd.IntN(len(running))]; {
		case p.start == 0:
			p.operation, p.applied = operation{action: actions[rnd.IntN(len(actions))], start: at, end: never}, false
			if p.action.takesValue() {
				p.value, p.expected = value(), cmp.Or(r.value, value())
			}
			if m.emptyIsNil && p.action == write && rnd.IntN(4) == 0 {
				p.value = "nil"
			}
		case rnd.IntN(lossy) == 0:
			if p.action == dequeue {
				p.value = ""
			}
			if !p.action.pure() {
				ops = append(ops, p.operation)
			}
			p.start, n = 0, n-1
		case !p.applied:
			if rnd.Float64() < faults {
				r, old = old, r
			}
			p.applied, p.ok = true, r.apply(&p.operation)
		default:
			if p.end = at; p.ok {
				ops = append(ops, p.operation)
			}
			p.start, n = 0, n-1
		}
	}
	for _, p := range running {
		if p.start != 0 && p.applied && !p.action.pure() {
			ops = append(ops, p.operation)
		}
	}
	slices.SortFunc(ops, func(a, b operation) int { return a.start - b.start })
	return ops
}

func drawHistory(t *rapid.T, size int, faults float64) (search, []operation) {
	m := models[rapid.SampledFrom(Models()).Draw(t, "model")]
	rnd := rand.New(rand.NewPCG(rapid.Uint64().Draw(t, "seed"), 0))
	return search{t.Context(), m, "nil", 1 << 30}, generate(rnd, m, size, []int{2, 4, 1000}[rnd.IntN(3)], 12, faults)
}

func TestSearchAgreesWithBruteForce(t *testing.T) {
	seen := map[bool]int{}
	rapid.Check(t, func(t *rapid.T) {
		for range 20 {
			s, ops := drawHistory(t, 7, 0.4)
			want := bruteForce(reference{}, ops)
			seen[want]++
			require.Equal(t, want, s.run(ops) == porcupine.Ok, "%+v", ops)
			if !want {
				small := shrinker{search: s, ops: ops}
				small.shrink()
				require.False(t, bruteForce(reference{}, small.ops), "the sub-history proves nothing")
			}
		}
	})
	require.Greater(t, seen[false], seen[true]/20)
}

// No reduction turns a linearizable history into a violation.
func TestShrinkingIsSound(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		for range 5 {
			s, ops := drawHistory(t, 16, 0)
			require.Equal(t, porcupine.Ok, s.run(ops))
			small := shrinker{search: s, ops: ops}
			small.shrink()
			require.Equal(t, porcupine.Ok, s.run(small.ops), "%+v", small.ops)
		}
	})
}

func TestLongHistoriesAreDecided(t *testing.T) {
	for _, name := range Models() {
		s, rnd := search{t.Context(), models[name], "nil", 1 << 30}, rand.New(rand.NewPCG(1, 2))
		require.Equal(t, porcupine.Ok, s.run(generate(rnd, s.model, 1000, 1e6, 500, 0)), name)
		ops := generate(rnd, s.model, 1000, 1e6, 500, 0.02)
		require.Equal(t, porcupine.Illegal, s.run(ops), name)
		require.LessOrEqual(t, len(explain(s, "", ops).History), 12, name)
		s.budget = 1000
		require.Equal(t, porcupine.Unknown, s.run(generate(rnd, s.model, 1000, 1e6, 500, 0)), name)
	}
}
