package linear

import (
	"maps"
	"slices"

	"quoll/internal/harness/edn"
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
	acquire  // becomes a swap; as in Knossos, a mutex has no owner
	release  // likewise
	add
	remove
	enumerate
	enqueue
	dequeue
	drain // becomes consecutive dequeues, the last of which finds the queue empty
	increment
)

// pure reports whether the action never changes the state.
func (a action) pure() bool { return a == read || a == enumerate || a == mismatch }

func (a action) returnsValue() bool { return a == read || a == enumerate || a == dequeue || a == drain }

func (a action) takesValue() bool {
	return !a.returnsValue() && a != erase && a != acquire && a != release
}

// observes reports whether the action's outcome depends on the state, which makes it evidence.
func (a action) observes() bool {
	return a.returnsValue() || a == swap || a == acquire
}

// model is a sequential data type.
type model struct {
	noun       string
	actions    map[string]action
	family     family
	emptyIsNil bool
}

// family groups the models that share their algorithms. A mutex is a register with two values.
type family uint8

const (
	registers family = iota
	sets
	queues
	counters
)

var models = map[string]*model{
	"register":     {noun: "register", actions: map[string]action{"read": read, "write": write}},
	"cas-register": {noun: "register", actions: map[string]action{"read": read, "write": write, "cas": swap}},
	"kv": {noun: "key", emptyIsNil: true, actions: map[string]action{
		"get": read, "read": read, "put": write, "write": write, "append": extend, "cas": swap, "delete": erase,
	}},
	"mutex": {noun: "mutex", actions: map[string]action{
		"acquire": acquire, "lock": acquire, "release": release, "unlock": release,
	}},
	"counter": {noun: "counter", family: counters, actions: map[string]action{"add": increment, "read": read}},
	"set":     {noun: "set", family: sets, actions: map[string]action{"add": add, "remove": remove, "read": enumerate}},
	"queue": {noun: "FIFO queue", family: queues, actions: map[string]action{
		"enqueue": enqueue, "dequeue": dequeue, "drain": drain,
	}},
}

// Models returns the names of the models.
func Models() []string { return slices.Sorted(maps.Keys(models)) }

func (m *model) canonical(v edn.Value) string {
	if m.emptyIsNil && v.Kind == edn.String && v.Text == "" {
		return "nil"
	}
	return v.String()
}

// concat appends a string to a value. All are in canonical EDN.
func concat(value, suffix string) string {
	switch {
	case value == "nil":
		return suffix
	case suffix == "nil":
		return value
	case value[0] != '"':
		return `"` + value + suffix[1:]
	default:
		return value[:len(value)-1] + suffix[1:]
	}
}
