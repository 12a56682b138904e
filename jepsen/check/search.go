package check

import (
	"math"
	"slices"
	"sort"
	"time"

	"github.com/anishathalye/porcupine"

	"quoll/jepsen/shrink"
)

// maxSearched limits the operations of one search, because Porcupine's memory is quadratic in them.
const maxSearched = 50_000

// decide searches all parts with an equal share of half the time. The parts without a result are
// searched again with a share of the rest.
func decide(parts []*part, limit time.Duration) (illegal, undecided []*part) {
	const rounds = 2
	deadline := time.Now().Add(limit)
	undecided = parts
	for round := range rounds {
		end := time.Now().Add(time.Until(deadline) / time.Duration(rounds-round))
		searched := undecided
		undecided = nil
		for i, p := range searched {
			share := time.Until(end) / time.Duration(len(searched)-i)
			switch search(p.ops, time.Now().Add(share)) {
			case porcupine.Illegal:
				illegal = append(illegal, p)
			case porcupine.Ok:
			case porcupine.Unknown:
				undecided = append(undecided, p)
			}
		}
	}
	return illegal, undecided
}

// search has Porcupine look for a linearization of operations that are sorted by call. After all
// results comes the end, and after the end come the indeterminate writes that never took effect.
func search(ops []*access, deadline time.Time) porcupine.CheckResult {
	if len(ops) > maxSearched {
		if search(prefix(ops, ops[maxSearched].call), deadline) == porcupine.Illegal {
			return porcupine.Illegal
		}
		return porcupine.Unknown
	}
	left := max(time.Until(deadline), time.Millisecond) // 0 would be no limit
	return porcupine.CheckOperationsTimeout(znodeModel, searchInput(ops), left)
}

// searchInput returns the end of the history, followed by ops.
func searchInput(ops []*access) []porcupine.Operation {
	all := []porcupine.Operation{{Input: &access{end: true}, Call: math.MaxInt64 - 2, Return: math.MaxInt64 - 1}}
	var nth [numAlike]int
	for _, o := range ops {
		in := *o
		if kind := in.alike(); in.open && kind < numAlike {
			in.nth = nth[kind]
			nth[kind]++
		}
		all = append(all, porcupine.Operation{Input: &in, Call: in.call, Return: in.ret})
	}
	return all
}

// forget returns a history without the results that keep rejects. A write that may have succeeded
// becomes indeterminate, and other operations vanish. If the result is not linearizable, then
// neither is the original.
func forget(ops []*access, keep func(*access) bool) (rest []*access) {
	for _, o := range ops {
		switch {
		case o.open || keep(o):
			rest = append(rest, o)
		case o.wrote():
			rest = append(rest, &access{Operation: o.Operation, index: o.index, call: o.call, ret: math.MaxInt64, open: true, data: o.data})
		}
	}
	return rest
}

// prefix returns the history as it was just before a moment.
func prefix(ops []*access, before int64) []*access {
	called := sort.Search(len(ops), func(i int) bool { return ops[i].call >= before })
	return forget(ops[:called], func(o *access) bool { return o.ret < before })
}

// firstIllegal returns the operations of an illegal part that had returned when it became illegal,
// in that order. If a history is linearizable, so are all its prefixes.
func (p *part) firstIllegal(deadline time.Time) []*access {
	returned := p.byReturn()
	last := sort.Search(len(returned)-1, func(i int) bool {
		return search(prefix(p.ops, returned[i].ret+1), deadline) == porcupine.Illegal
	})
	return returned[:last+1]
}

// minimize reduces the result of firstIllegal to operations whose results are all needed for the
// contradiction, as far as time allows.
func (p *part) minimize(proof []*access, deadline time.Time) []*access {
	trial := time.Until(deadline) / 100
	culprit := proof[len(proof)-1]
	ops := prefix(p.ops, culprit.ret+1)
	s := shrink.Search[[]*access]{
		Best: proof[:len(proof)-1], Clone: slices.Clone[[]*access], Found: func([]*access) {},
		Over: func() bool { return time.Now().After(deadline) },
		Fails: func(others []*access) bool {
			rest := forget(ops, func(o *access) bool {
				_, kept := slices.BinarySearchFunc(others, o, byReturn)
				return kept || o == culprit
			})
			return search(rest, time.Now().Add(trial)) == porcupine.Illegal
		},
	}
	s.Fewer(func(l *[]*access) int { return len(*l) }, func(l *[]*access, from, to int) { *l = slices.Delete(*l, from, to) })
	return append(slices.Clone(s.Best), culprit)
}
