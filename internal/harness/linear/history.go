// Package linear checks Jepsen-style histories of registers, maps, locks, counters, sets and queues
// for linearizability. It is the engine of "quoll check"; Quoll's own histories, whose zxids give
// the order of writes, are checked by jepsen/check.
//
// search.go chooses the algorithm for each key: register.go, sweep.go, append.go, counter.go, set.go
// or queue.go, and porcupine.go for what those leave undecided.
//
// Invariants: malformed or ambiguous input is an error, never a verdict; a search that runs out of
// time or memory is undecided; a history is valid only if verify accepts a linearization of it; the
// sub-history reported with a violation is not linearizable, and neither is the whole history.
package linear

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"math"
	"slices"
	"strings"
)

// never is the end of an indeterminate operation.
const never = math.MaxInt32

// id stands for a name, or for a value in canonical EDN.
type id int32

const (
	null id = iota
	held    // the value of a mutex that is not free
)

// symbols assigns ids.
type symbols struct {
	text []string
	ids  map[string]id
}

func (s *symbols) id(text string) id {
	n, known := s.ids[text]
	if !known {
		n = id(len(s.text))
		s.ids[text], s.text = n, append(s.text, text)
	}
	return n
}

// operation is an invocation together with its completion.
type operation struct {
	process, name id     // name is :f, as the history spells it
	called        action // what the name means
	action        action // what the algorithms see
	start, end    int32  // positions in the history, counted from 1

	value    id    // written, read, added, removed, enqueued or dequeued
	expected id    // by a compare-and-set or a read
	set      *[]id // read from a set, sorted
}

func (o *operation) completed() bool { return o.end != never }

func (o *operation) elements() []id {
	if o.set == nil {
		return nil
	}
	return *o.set
}

func (o *operation) contains(element id) bool {
	_, found := slices.BinarySearch(o.elements(), element)
	return found
}

// requires reports whether o needs a register to hold o.expected.
func (o *operation) requires() bool { return o.action == read || o.action == swap }

// stores reports whether o puts o.value into the object.
func (o *operation) stores() bool {
	return o.action == write || o.action == swap || o.action == extend || o.action == add || o.action == enqueue
}

// observed returns the values that o's result shows to have been stored.
func (o *operation) observed() []id {
	switch {
	case !o.completed():
		return nil
	case o.requires():
		return []id{o.expected}
	case o.action == dequeue && o.value != null:
		return []id{o.value}
	default:
		return o.elements()
	}
}

// continuesDrain reports whether ops[i] must follow ops[i-1] because both are parts of one drain.
func continuesDrain(ops []operation, i int) bool {
	return i > 0 && i < len(ops) && ops[i].completed() && ops[i].start == ops[i-1].start
}

func byStart(a, b operation) int { return cmp.Compare(a.start, b.start) }

// byEnd returns the indices of the completed operations, in order of completion.
func byEnd(ops []operation) []int {
	order := make([]int, 0, len(ops))
	for i := range ops {
		if ops[i].completed() {
			order = append(order, i)
		}
	}
	slices.SortFunc(order, func(a, b int) int { return int(ops[a].end - ops[b].end) })
	return order
}

func has(ops []operation, a action) bool {
	return slices.ContainsFunc(ops, func(o operation) bool { return o.action == a })
}

func without(ops []operation, drop func(operation) bool) []operation {
	return slices.DeleteFunc(slices.Clone(ops), drop)
}

// object is the history of one key. A history without keys has only the key "".
type object struct {
	key    string
	ops    []operation // in order of invocation
	failed []operation // writes without effect, which appear only in proofs

	lateAmounts bool    // some add's amount comes from its completion, and so may be a result instead
	positions   []int32 // if the entries have been sorted by time: the original of each position
}

// ProcessOrder says how to read two operations of one process if the entries are whole operations,
// and one starts at the time when the other ends. Any value but these two means both ways.
type ProcessOrder string

// The readings.
const (
	FileOrder ProcessOrder = "file" // they follow each other if the file lists them in that order
	NoOrder   ProcessOrder = "none" // they are concurrent
)

// History is a parsed history.
type History struct {
	ProcessOrder ProcessOrder // may be set before Check

	name    string
	model   *model
	symbols symbols
	objects []*object // by key
	index   lineIndex
	calls   int
	memory  int // bytes left for searches; negative if the history itself did not fit

	records    bool                            // each entry is a whole operation, so only times count
	concurrent func(turn int) ([]*object, int) // see clock.concurrent
	turn       int                             // the reading of records that objects has
	touching   error                           // the ambiguity, if the verdict depends on that reading

	ambiguities  []ambiguity
	unknownWrite error    // an indeterminate write without a value, which might explain any violation
	lateAmount   error    // the ambiguity, if a counter with lateAmounts is not linearizable
	linearized   decision // once Check has found the history linearizable
}

// Read parses the history in r for a model. The name appears in errors and in the report.
func Read(name string, r io.Reader, modelName string) (*History, error) {
	return ReadWithin(name, r, modelName, math.MaxInt)
}

// ReadWithin is Read with a limit on the bytes of memory for reading and checking. A history that
// needs more is inconclusive.
func ReadWithin(name string, r io.Reader, modelName string, memory int) (*History, error) {
	m := models[modelName]
	if m == nil {
		return nil, fmt.Errorf("unknown model %q; choose one of %s", modelName, strings.Join(Models(), ", "))
	}
	h := &History{name: name, model: m, symbols: symbols{ids: map[string]id{}}, memory: memory}
	h.symbols.id("nil")
	h.symbols.id("held")
	text, err := readText(r, memory)
	if err == nil {
		err = h.interpret(text)
	}
	switch {
	case errors.Is(err, errMemory):
		return &History{name: name, model: m, memory: -1}, nil
	case err != nil:
		return nil, locate(name, text, err)
	}
	return h, nil
}
