package linear

import (
	"encoding/binary"
	"hash/maphash"
	"slices"
	"strings"

	"github.com/anishathalye/porcupine"
)

// searchState is a state of Porcupine's search.
type searchState struct {
	value    string
	progress string // four bytes for each series: how many of its operations have taken effect
	trail    *step
}

// searchInput is an operation. Those of a series take effect in order: the parts of a drain because
// they must, and equal indeterminate operations because their order does not matter.
type searchInput struct {
	op, series, nth int // series is -1 if there is none
}

// porcupine is the general search.
func (s search) porcupine(ops []operation) (order []int, _ outcome) {
	const overhead = 200                          // per state, excluding the state itself and a bit for each operation
	if len(ops)/8 > 2*s.budget/max(len(ops), 1) { // it cannot reach the end, but may refute the start
		if refuted(s.porcupine(prefix(ops, ops[len(ops)/2].start-1))) {
			return nil, illegal
		}
		return nil, unknown
	}
	history, series := s.searchInputs(ops)
	initial, apply := s.machine(ops)
	left := s.budget
	seed := maphash.MakeSeed()
	var last *step
	ok := porcupine.CheckOperations(porcupine.Model{
		Init:  func() any { return &searchState{value: initial, progress: string(make([]byte, 4*series))} },
		Hash:  func(state any) uint64 { return maphash.String(seed, state.(*searchState).value) },
		Equal: func(a, b any) bool { return a.(*searchState).value == b.(*searchState).value },
		Step: func(state, input, _ any) (bool, any) {
			if left < 0 || s.ctx.Err() != nil {
				left = -1
				return false, state
			}
			next, in := *state.(*searchState), input.(searchInput)
			if at := 4 * in.series; at >= 0 {
				if int(binary.BigEndian.Uint32([]byte(next.progress[at:at+4]))) != in.nth {
					return false, state
				}
				next.progress = next.progress[:at] + string(
					binary.BigEndian.AppendUint32(nil, uint32(in.nth+1)),
				) + next.progress[at+4:]
			}
			value, possible := apply(next.value, &ops[in.op])
			if !possible {
				return false, state
			}
			if ops[in.op].completed() || value != next.value {
				next.trail = &step{previous: next.trail, op: int32(in.op)}
			}
			left -= overhead + len(value) + len(next.progress) + len(ops)/8
			next.value, last = value, next.trail
			return true, new(next)
		},
	}, history)
	switch {
	case ok:
		for ; last != nil; last = last.previous {
			order = append(order, int(last.op))
		}
		slices.Reverse(order)
		return order, legal
	case left < 0:
		return nil, unknown
	default:
		return nil, illegal
	}
}

// searchInputs omits the indeterminate operations that nobody can have seen, each of which would
// double the search. It also returns the number of series.
func (s search) searchInputs(ops []operation) (history []porcupine.Operation, series int) {
	unseen, latest := s.unseen(ops), map[effect]int{}
	for i := range ops {
		o, in := &ops[i], searchInput{op: i, series: -1}
		previous, follows := len(history)-1, continuesDrain(ops, i)
		if !o.completed() {
			if unseen(i) {
				continue
			}
			previous, follows = latest[o.effect()]
			latest[o.effect()] = len(history)
		}
		if follows {
			p := history[previous].Input.(searchInput)
			if p.series < 0 {
				p.series, series = series, series+1
			}
			history[previous].Input = p
			in.series = p.series
			in.nth = p.nth + 1
		}
		history = append(history, porcupine.Operation{Input: in, Call: int64(o.start), Return: int64(o.end)})
	}
	return history, series
}

// transition returns the state after o, and whether o's result is possible in that state. An
// indeterminate operation is always possible, since it may have failed.
type transition func(state string, o *operation) (next string, possible bool)

// machine returns the initial state and the transition function for one key's operations.
func (s search) machine(ops []operation) (string, transition) {
	switch s.family {
	case sets:
		return setMachine(ops)
	case counters:
		return "0", s.counterMachine
	case queues:
		return "", s.queueMachine(ops)
	default:
		return s.text[s.initial], s.registerMachine
	}
}

func (s search) registerMachine(state string, o *operation) (string, bool) {
	switch equal := state == s.text[o.expected]; {
	case o.action.pure():
		return state, equal == (o.action == read)
	case o.action == swap && !equal:
		return state, !o.completed()
	case o.action == extend:
		return concat(state, s.text[o.value]), true
	default:
		return s.text[o.value], true
	}
}

// setMachine keeps its state as a bitmap of the elements that the history mentions.
func setMachine(ops []operation) (string, transition) {
	bits := map[id]int{}
	for i, e := range elementsOf(ops) {
		bits[e] = i
	}
	size := len(bits)/8 + 1
	reads := map[*operation]string{}
	return string(make([]byte, size)), func(state string, o *operation) (string, bool) {
		if o.action != enumerate {
			next, bit := []byte(state), bits[o.value]
			next[bit/8] |= 1 << (bit % 8)
			if o.action == remove {
				next[bit/8] ^= 1 << (bit % 8)
			}
			return string(next), true
		}
		if _, known := reads[o]; !known {
			bitmap := make([]byte, size)
			for _, e := range o.elements() {
				bitmap[bits[e]/8] |= 1 << (bits[e] % 8)
			}
			reads[o] = string(bitmap)
		}
		return state, state == reads[o]
	}
}

// queueMachine keeps one element per line. It rejects an enqueue at once if the element would
// have to overtake one that is ahead of it; otherwise the search would try every order of concurrent
// enqueues, and learn only when they reach the head that it was wrong.
func (s search) queueMachine(ops []operation) transition {
	enqueued := map[string]int{}
	dequeued := map[string]*operation{}
	firstLost := int32(never)
	for i, o := range ops {
		switch {
		case o.action == enqueue:
			enqueued[s.text[o.value]]++
		case o.completed():
			dequeued[s.text[o.value]] = &ops[i]
		default:
			firstLost = min(firstLost, o.start)
		}
	}
	overtakes := func(element, state string) bool {
		d := dequeued[element]
		if d == nil || enqueued[element] > 1 {
			return false
		}
		for ahead := range strings.Lines(state) {
			ahead = ahead[:len(ahead)-1]
			if a := dequeued[ahead]; enqueued[ahead] == 1 &&
				((a == nil && firstLost > d.end) || (a != nil && a.start > d.end)) {
				return true
			}
		}
		return false
	}
	return func(state string, o *operation) (string, bool) {
		if o.action == enqueue {
			return state + s.text[o.value] + "\n", !overtakes(s.text[o.value], state)
		}
		head, rest, _ := strings.Cut(state, "\n")
		return rest, !o.completed() || head == s.text[o.value] || (state == "" && o.value == null)
	}
}
