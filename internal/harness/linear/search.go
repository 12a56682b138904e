package linear

import (
	"cmp"
	"context"
	"slices"
)

// outcome is what an algorithm found out about the operations on one key.
type outcome uint8

const (
	unknown outcome = iota
	legal           // it comes with a linearization: the indices of the operations that take effect
	illegal
)

// search decides whether the operations on one key are linearizable.
type search struct {
	ctx     context.Context
	family  family
	text    []string // by id
	initial id
	budget  int // bytes of states for Porcupine; the other searches scale their effort by it
}

func (s search) run(ops []operation) ([]int, outcome) {
	for _, algorithm := range []func([]operation) ([]int, outcome){s.direct, s.porcupine} {
		if s.ctx.Err() != nil {
			break
		}
		if order, result := algorithm(ops); result == illegal || (result == legal && s.verify(ops, order)) {
			return order, result
		}
	}
	return nil, unknown
}

func (s search) direct(ops []operation) ([]int, outcome) {
	switch s.family {
	case sets:
		return s.set(ops)
	case queues:
		return queue(ops)
	case counters:
		return s.counter(ops).decide()
	default:
		return s.register(ops)
	}
}

func refuted(_ []int, result outcome) bool { return result == illegal }

// point places an operation just after a position in the history. Ranks break ties.
type point struct {
	op       int
	at, rank int32
}

func inOrder(points []point) []int {
	slices.SortFunc(points, func(a, b point) int { return cmp.Or(int(a.at-b.at), int(a.rank-b.rank), a.op-b.op) })
	order := make([]int, len(points))
	for i, p := range points {
		order[i] = p.op
	}
	return order
}
