package linear

import (
	"slices"
	"strconv"
)

// appends reduces the history of a key with unique appends to that of a plain register.
//
// If a value that was read can be split into the appended strings in only one way, it shows the
// exact value that each of those appends extended, which makes them compare-and-sets. An append that
// is in no such value spoils the key for all readers until the next write, so it is a write of a
// value that nobody reads.
//
// Every linearization of the original is one of the reduction. The converse can fail only for
// refused and indeterminate compare-and-sets, and verify notices that.
type appends struct {
	search
	original, ops []operation // the reduction has the same operations in the same order

	links    []link
	last     map[id]int32 // by value that an operation expects: see split
	appender map[id]int   // by suffix
	writer   map[id]int   // by base; -1 if it has several sources

	observed []bool      // by link: the key has certainly held its value
	witness  map[int]int // by operation: the first completed one to show that it took effect
	conflict []int       // operations that show one append in two places
}

// reduceAppends returns nil if the appends are not unique, or a value can be split in several ways.
func (s search) reduceAppends(ops []operation) *appends {
	a := &appends{
		search: s, original: ops, ops: slices.Clone(ops),
		appender: map[id]int{}, writer: map[id]int{s.initial: -1}, witness: map[int]int{},
	}
	if !a.splitValues() {
		return nil
	}
	for _, i := range byEnd(ops) {
		if ops[i].requires() && !a.observe(ops[i].expected, i) {
			return nil
		}
	}
	for i := range a.ops {
		o := &a.ops[i]
		switch l, expects := a.last[o.expected]; {
		case ops[i].action == extend:
			if o.action == extend {
				o.action, o.value = write, id(len(s.text)+len(a.links)+i)
			}
		case o.action == write || !expects:
		case o.action == swap && !o.completed() && l != noSplit && (l < 0 || !a.observed[l]):
			o.action = write // it may have seen what nobody else has
		case l >= 0:
			o.expected = a.value(l)
			if o.action == read {
				o.value = o.expected
			}
		}
	}
	return a
}

// splitValues splits all values that operations expect. It reports whether the reduction applies.
func (a *appends) splitValues() bool {
	initial, ok := content(a.text[a.initial])
	values := map[string]id{}
	suffixes := map[string]id{}
	bases := map[string]id{initial: a.initial}
	for i := 0; i < len(a.ops) && ok; i++ {
		o := &a.ops[i]
		if expected, isString := content(a.text[o.expected]); isString && (o.requires() || o.action == mismatch) {
			values[expected] = o.expected
		}
		if !o.stores() {
			continue
		}
		var text string
		text, ok = content(a.text[o.value])
		if o.action == extend {
			_, repeated := suffixes[text]
			ok = ok && text != "" && !repeated
			suffixes[text], a.appender[o.value] = o.value, i
			continue
		}
		if _, repeated := bases[text]; repeated {
			a.writer[o.value] = -1
		} else {
			bases[text], a.writer[o.value] = o.value, i
		}
	}
	if ok {
		a.links, a.last = split(values, newDictionary(bases), newDictionary(suffixes))
		a.observed = make([]bool, len(a.links))
	}
	return ok
}

// value returns the id of a link's value in the reduction.
func (a *appends) value(l int32) id {
	if a.links[l].previous < 0 {
		return a.links[l].part
	}
	return id(len(a.text)) + id(l)
}

// observe notes what follows from a value that the key has held, according to the witness. It
// returns false if that is ambiguous.
func (a *appends) observe(value id, witness int) bool {
	l, isString := a.last[value]
	for isString && l >= 0 && !a.observed[l] {
		a.observed[l] = true
		previous, part := a.links[l].previous, a.links[l].part
		if previous < 0 {
			w := a.writer[part]
			if w < 0 || a.original[w].action != swap {
				break
			}
			l, isString = a.last[a.original[w].expected] // it took effect, even if it is indeterminate
			continue
		}
		i := a.appender[part]
		if first, placed := a.witness[i]; !placed {
			o := &a.ops[i]
			o.action = swap
			o.expected = a.value(previous)
			o.value = a.value(l)
			a.witness[i] = witness
		} else if a.conflict == nil {
			a.conflict = []int{i, first, witness}
		}
		l = previous
	}
	return l != severalSplits
}

func (a *appends) decide() ([]int, outcome) {
	if a.conflict != nil {
		return nil, illegal
	}
	return a.register(a.ops)
}

// prove is like search.anyProof for a history that decide refutes. The proof leaves out the appends that
// merely make up the rest of the values.
func (a *appends) prove() (proof []operation, culprit int32, confirmed bool) {
	chosen := a.conflict
	if chosen == nil {
		s := a.search
		s.text = slices.Clone(s.text)
		for n := range len(a.links) + len(a.ops) {
			s.text = append(s.text, "#"+strconv.Itoa(n))
		}
		proof, culprit, confirmed = s.anyProof(a.ops)
		if !confirmed {
			return nil, 0, false
		}
	}
	for _, o := range proof {
		i, _ := slices.BinarySearchFunc(a.original, o, byStart)
		chosen = append(chosen, i)
		if w, ok := a.witness[i]; ok && o.action == swap {
			chosen = append(chosen, w)
		}
	}
	for _, i := range chosen {
		if o := &a.original[i]; o.requires() && o.completed() {
			culprit = max(culprit, o.end)
		}
	}
	chosen = append(chosen, a.lateSources(proof, culprit)...)
	proof = nil
	for _, i := range slices.Compact(slices.Sorted(slices.Values(chosen))) {
		proof = append(proof, a.original[i])
	}
	return proof, culprit, true
}

// lateSources returns the operations that made the values which the appends in a proof of the
// reduction extended, but started only after those appends. Such a proof ends before they start,
// whereas the original's goes on to the witness, at culprit.
func (a *appends) lateSources(proof []operation, culprit int32) (late []int) {
	for _, o := range proof {
		if o.called != extend || o.action != swap {
			continue
		}
		for i := range a.ops {
			if w := &a.ops[i]; w.stores() && w.value == o.expected && w.start > o.end && w.start < culprit {
				late = append(late, i)
			}
		}
	}
	return late
}
