package linear

import (
	"maps"
	"slices"
	"strings"

	"quoll/internal/edn"
)

// action is what an operation does, whatever the history calls it.
type action uint8

const (
	read action = iota
	write
	swap
	mismatch // a compare-and-set that found another value
	extend   // append to a string
	erase    // becomes a write of nil
	acquire
	release
	add
	remove
	enumerate
	enqueue
	dequeue
	drain // becomes dequeues, the last of which finds the queue empty
)

// pure reports whether the action never changes the state.
func (a action) pure() bool { return a == read || a == enumerate || a == mismatch }

func (a action) returnsValue() bool { return a == read || a == enumerate || a == dequeue || a == drain }

func (a action) takesValue() bool {
	return !a.returnsValue() && a != erase && a != acquire && a != release
}

// observes reports whether the action's outcome depends on the state, which makes it evidence.
func (a action) observes() bool {
	return a.returnsValue() || a == swap || a == mismatch || a == acquire
}

// model is a sequential data type.
type model struct {
	noun    string
	actions map[string]action
	// machine returns the initial state and the transition function for one key's operations.
	machine func(ops []operation, initial string) (string, transition)
	// shrink reduces a history that is not linearizable; see shrink.go.
	shrink     func(s *shrinker)
	emptyIsNil bool
}

// transition returns the state after o, and whether o's result is possible in that state. An
// indeterminate operation is always possible, since it may have failed.
type transition func(state string, o *operation) (next string, possible bool)

var models = map[string]*model{
	"register": {
		noun: "register", machine: register, shrink: (*shrinker).dropUnobserved,
		actions: map[string]action{"read": read, "write": write},
	},
	"cas-register": {
		noun: "register", machine: register, shrink: (*shrinker).dropUnobserved,
		actions: map[string]action{"read": read, "write": write, "cas": swap},
	},
	"kv": {
		noun: "key", machine: register, shrink: (*shrinker).dropUnobserved, emptyIsNil: true,
		actions: map[string]action{"get": read, "read": read, "put": write, "write": write, "append": extend, "cas": swap, "delete": erase},
	},
	"mutex": {
		noun: "mutex", machine: mutex, shrink: (*shrinker).dropBeforeRelease,
		actions: map[string]action{"acquire": acquire, "lock": acquire, "release": release, "unlock": release},
	},
	"set": {
		noun: "set", machine: set, shrink: (*shrinker).dropElements,
		actions: map[string]action{"add": add, "remove": remove, "read": enumerate},
	},
	"queue": {
		noun: "FIFO queue", machine: queue, shrink: (*shrinker).dropElements,
		actions: map[string]action{"enqueue": enqueue, "dequeue": dequeue, "drain": drain},
	},
}

// Models returns the names of the models.
func Models() []string { return slices.Sorted(maps.Keys(models)) }

func (m *model) canonical(v edn.Value) string {
	if m.emptyIsNil && v.Kind == edn.String && v.Text == "" {
		return "nil"
	}
	return v.String()
}

func register(_ []operation, initial string) (string, transition) {
	return initial, func(state string, o *operation) (string, bool) {
		switch {
		case o.action == read:
			return state, state == o.value
		case o.action == mismatch:
			return state, state != o.expected
		case o.action == swap && state != o.expected:
			return state, !o.completed()
		case o.action != extend || state == "nil":
			return o.value, true
		case o.value == "nil":
			return state, true
		case state[0] != '"':
			return `"` + state + o.value[1:], true
		default:
			return state[:len(state)-1] + o.value[1:], true
		}
	}
}

// mutex has no owner, as in Knossos: any process may release it.
func mutex([]operation, string) (string, transition) {
	return "free", func(state string, o *operation) (string, bool) {
		next := "free"
		if o.action == acquire {
			next = "held"
		}
		return next, next != state || !o.completed()
	}
}

// set keeps its state as a bitmap of the elements that the history mentions.
func set(ops []operation, _ string) (string, transition) {
	bits := map[string]int{}
	for _, e := range elementsOf(ops) {
		bits[e] = len(bits)
	}
	size := len(bits)/8 + 1
	reads := map[*operation]string{}
	return string(make([]byte, size)), func(state string, o *operation) (string, bool) {
		if o.action != enumerate {
			next, bit := []byte(state), bits[o.value]
			if next[bit/8] |= 1 << (bit % 8); o.action == remove {
				next[bit/8] ^= 1 << (bit % 8)
			}
			return string(next), true
		}
		if _, known := reads[o]; !known {
			bitmap := make([]byte, size)
			for _, e := range o.elements {
				bitmap[bits[e]/8] |= 1 << (bits[e] % 8)
			}
			reads[o] = string(bitmap)
		}
		return state, state == reads[o]
	}
}

// elementsOf returns the elements of a set or queue that occur in ops, sorted.
func elementsOf(ops []operation) []string {
	seen := map[string]bool{}
	for _, o := range ops {
		if o.action.takesValue() || o.action == dequeue && o.completed() && o.value != "nil" {
			seen[o.value] = true
		}
		for _, e := range o.elements {
			seen[e] = true
		}
	}
	return slices.Sorted(maps.Keys(seen))
}

// queue keeps its state as one element per line. It rejects an enqueue at once if the element would
// have to overtake one that is ahead of it; otherwise the search would try every order of concurrent
// enqueues, and learn only when they reach the head that it was wrong.
func queue(ops []operation, _ string) (string, transition) {
	enqueued, dequeued, firstLost := map[string]int{}, map[string]*operation{}, never
	for i, o := range ops {
		switch {
		case o.action == enqueue:
			enqueued[o.value]++
		case o.completed():
			dequeued[o.value] = &ops[i]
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
			if a := dequeued[ahead]; enqueued[ahead] == 1 && (a == nil && firstLost > d.end || a != nil && a.start > d.end) {
				return true
			}
		}
		return false
	}
	return "", func(state string, o *operation) (string, bool) {
		if o.action == enqueue {
			return state + o.value + "\n", !overtakes(o.value, state)
		}
		head, rest, _ := strings.Cut(state, "\n")
		return rest, !o.completed() || head == o.value || state == "" && o.value == "nil"
	}
}
