package linear

import (
	"context"
	"hash/maphash"
	"slices"
	"strings"

	"github.com/anishathalye/porcupine"
)

// search decides whether the operations on one key are linearizable.
type search struct {
	ctx     context.Context
	model   *model
	initial string
	budget  int // bytes of states that one search may visit
}

func (s search) run(ops []operation) porcupine.CheckResult {
	ops = s.settle(ops)
	history := make([]porcupine.Operation, len(ops))
	for i := range ops {
		history[i] = porcupine.Operation{Input: &ops[i], Call: int64(ops[i].start), Return: int64(ops[i].end)}
	}
	const overhead = 100 // per state, besides the state itself and a bit for each operation
	initial, step := s.model.machine(ops, s.initial)
	left, seed := s.budget, maphash.MakeSeed()
	ok := porcupine.CheckOperations(porcupine.Model{
		Init: func() any { return initial },
		Hash: func(state any) uint64 { return maphash.String(seed, state.(string)) },
		Step: func(state, input, _ any) (bool, any) {
			if left < 0 || s.ctx.Err() != nil {
				left = -1
				return false, state
			}
			next, possible := step(state.(string), input.(*operation))
			if possible {
				left -= overhead + len(next) + len(ops)/8
			}
			return possible, next
		},
	}, history)
	switch {
	case ok:
		return porcupine.Ok
	case left < 0:
		return porcupine.Unknown
	default:
		return porcupine.Illegal
	}
}

// settle omits the indeterminate operations whose value nobody can have seen. Each of those would
// double the search, and assuming that it failed loses no linearization.
func (s search) settle(ops []operation) []operation {
	return slices.DeleteFunc(slices.Clone(ops), func(o operation) bool {
		return !o.completed() && o.action.takesValue() && s.ctx.Err() == nil &&
			!slices.ContainsFunc(ops, func(n operation) bool { return n.end > o.start && s.sees(&n, &o) })
	})
}

// sees reports whether n's outcome could be due to the value that o stored or removed.
func (s search) sees(n, o *operation) bool {
	wanted := n.value
	switch n.action {
	case enumerate:
		_, found := slices.BinarySearch(n.elements, o.value)
		return found == (o.action == add)
	case mismatch:
		return true
	case swap:
		wanted = n.expected
	case read, dequeue:
	default:
		return false
	}
	if s.model.emptyIsNil { // the value may be a part of what appends have built
		return o.value == "nil" || strings.Contains(wanted, strings.Trim(o.value, `"`))
	}
	return wanted == o.value
}
