// Package linear checks Jepsen-style histories of registers, maps, locks, sets and queues for
// linearizability. It is the engine of "quoll check"; Quoll's own histories, whose zxids give the
// order of writes, are checked by jepsen/check.
//
// Invariants: malformed input is an error, never a verdict; a search that runs out of time or memory
// is undecided; the sub-history reported with a violation is not linearizable, and that implies
// that the whole history is not either.
package linear

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"maps"
	"math"
	"slices"
	"strconv"
	"strings"

	"quoll/internal/edn"
)

// never is the end of an indeterminate operation.
const never = math.MaxInt

// operation is an invocation together with its completion. Values are in canonical EDN.
type operation struct {
	process    string
	name       string // :f, as the history spells it
	action     action
	start, end int // positions in the history, counted from 1

	value    string   // written, read, added, removed, enqueued or dequeued
	expected string   // by a compare-and-set
	elements []string // read from a set, sorted
}

func (o *operation) completed() bool { return o.end != never }

// History is a parsed history. Failed operations are omitted, because they had no effect.
type History struct {
	name  string
	model *model
	keys  map[string][]operation // in order of invocation; a history without keys has only ""
	calls int
}

// call is an operation as the file gives it, before the model interprets its values.
type call struct {
	operation
	key                string
	argument, result   *edn.Value // nil if the entry has no value
	invoked, completes int        // offsets
	observed           string
	failed             bool
	time, notBefore    float64 // its invocation's :time, and pairing.latest at that point
}

// Read parses the history in r for a model. The name appears in errors and in the report.
func Read(name string, r io.Reader, modelName string) (*History, error) {
	m := models[modelName]
	if m == nil {
		return nil, fmt.Errorf("unknown model %q; choose one of %s", modelName, strings.Join(Models(), ", "))
	}
	h := &History{name: name, model: m, keys: map[string][]operation{}}
	p := pairing{model: m, open: map[string]*call{}, index: -1}
	text, err := readText(r)
	if err == nil {
		err = eachEntry(text, p.add)
	}
	if err == nil {
		err = h.interpret(p.calls)
	}
	if err != nil {
		return nil, locate(name, text, err)
	}
	return h, nil
}

// pairing matches completions with their invocations.
type pairing struct {
	model    *model
	calls    []*call
	open     map[string]*call // by process
	position int
	index    int     // the last :index
	latest   float64 // the highest :time at which an operation that has succeeded was invoked
}

func (p *pairing) add(entry edn.Value, at int) error {
	p.position++
	process, kind, name, err := p.fields(entry)
	if err != nil {
		return edn.Errorf(at, "%v", err)
	}
	if process == "nemesis" {
		return nil
	}
	var value *edn.Value
	if v, ok := entry.Get("value"); ok {
		value = &v
	}
	c := p.open[process]
	switch {
	case kind == "invoke" && c != nil:
		return edn.Errorf(at, "process %.40s invokes %.40q before its %s has completed; an entry is missing", process, name, c.name)
	case kind == "invoke":
		a, ok := p.model.actions[name]
		if !ok {
			return edn.Errorf(at, "this model has no operation %.40q, only %s; check --model",
				name, strings.Join(slices.Sorted(maps.Keys(p.model.actions)), ", "))
		}
		c = &call{operation: operation{process: process, name: name, action: a, start: p.position, end: never}, argument: value, invoked: at}
		if key, keyed := entry.Get("key"); keyed {
			c.key = key.String()
		}
		c.time, _ = timeOf(entry)
		c.notBefore = p.latest
		p.open[process], p.calls = c, append(p.calls, c)
	case kind != "ok" && kind != "fail" && kind != "info":
		return edn.Errorf(at, "unknown type %.40q; expected invoke, ok, fail or info", kind)
	case c == nil || c.name != name:
		return edn.Errorf(at, "process %.40s completes %.40q, which it has not invoked", process, name)
	default:
		delete(p.open, process)
		if v, _ := entry.Get("observed"); kind == "fail" && c.action == swap && (v.Text == "mismatch" || v.Text == "absent") {
			kind, c.observed = "ok", v.Text
		}
		if c.failed = kind == "fail"; kind == "ok" {
			c.end, c.result, c.completes = p.position, value, at
			return p.checkOrder(c, entry)
		}
	}
	return nil
}

// checkOrder rejects an operation that is listed entirely after another but timed entirely before
// it, as in logs that were concatenated rather than merged. A delay between reading the clock and
// logging an entry cannot cause that.
func (p *pairing) checkOrder(c *call, completion edn.Value) error {
	if end, ok := timeOf(completion); ok && end < c.notBefore {
		return edn.Errorf(c.completes, "by its time, this operation ended before an earlier one in the file began; "+
			"sort the entries by time, or remove that field if it does not come from one clock")
	}
	p.latest = max(p.latest, c.time)
	return nil
}

// timeOf returns an entry's :time, or 0 and false if that is not a number or is Jepsen's -1.
func timeOf(entry edn.Value) (float64, bool) {
	v, _ := entry.Get("time")
	if t, err := strconv.ParseFloat(v.Text, 64); err == nil && t >= 0 {
		return t, true
	}
	return 0, false
}

// fields returns the fields that every entry has.
func (p *pairing) fields(entry edn.Value) (process, kind, name string, err error) {
	if _, own := entry.Get("Workload"); own {
		return "", "", "", errors.New("this is a record of quoll jepsen; check it with quoll jepsen --judge")
	}
	get := func(field string) string {
		v, _ := entry.Get(field)
		if v.Text == "" && err == nil && process != "nemesis" {
			err = fmt.Errorf("this entry has no %s; each must be a map with process, type, f and value", field)
		}
		return strings.TrimPrefix(v.Text, ":")
	}
	process = get("process")
	kind, name = get("type"), get("f")
	v, _ := entry.Get("index")
	if index, notNumber := strconv.Atoi(v.Text); notNumber == nil && index >= 0 {
		if index <= p.index {
			err = fmt.Errorf("index %d follows index %d; entries must be in the order in which they happened", index, p.index)
		}
		p.index = index
	}
	return process, kind, name, err
}

// interpret decodes the values of the calls and groups them by key.
func (h *History) interpret(calls []*call) error {
	h.calls = len(calls)
	tuples := slices.ContainsFunc(calls, (*call).showsTuple)
	for _, c := range calls {
		if c.failed || c.action.pure() && !c.completed() {
			continue
		}
		v, at := c.argument, c.invoked
		if c.action.returnsValue() && c.completed() {
			v, at = c.result, c.completes
		}
		ops, err := c.decode(v, tuples, h.model)
		if err != nil {
			return edn.Errorf(at, "%s: %v", c.name, err)
		}
		h.keys[c.key] = append(h.keys[c.key], ops...)
	}
	return nil
}

// showsTuple reports whether c's value can only be a [key value] tuple of jepsen.independent.
func (c *call) showsTuple() bool {
	if c.argument == nil || !c.argument.IsPair() || c.key != "" {
		return false
	}
	key, inner := c.argument.Items[0], c.argument.Items[1]
	return !c.action.takesValue() && inner.Kind == edn.Nil || c.action == swap && inner.IsPair() && !key.IsPair()
}

// decode turns a call into operations, given the value that matters for its action.
func (c *call) decode(value *edn.Value, tuples bool, m *model) ([]operation, error) {
	if value == nil && (c.action.takesValue() || c.action.returnsValue() && c.completed()) {
		return nil, errors.New("this entry has no value")
	}
	v, o := *cmp.Or(value, &edn.Value{}), c.operation
	if tuples {
		if !v.IsPair() {
			return nil, errors.New("expected [key value], as in the other operations")
		}
		c.key, v = v.Items[0].String(), v.Items[1]
	}
	switch list := v.Kind == edn.Vector || v.Kind == edn.Set || v.Kind == edn.Nil; {
	case o.action == swap && !v.IsPair():
		return nil, errors.New("expected the value [old new]")
	case c.observed == "absent":
		o.action, o.value = read, "nil"
	case o.action == swap:
		if c.observed != "" {
			o.action = mismatch
		}
		o.expected, o.value = m.canonical(v.Items[0]), m.canonical(v.Items[1])
	case o.action == extend && v.Kind != edn.String:
		return nil, errors.New("expected a string")
	case o.action == enqueue && v.Kind == edn.Nil:
		return nil, errors.New("nil cannot be enqueued, because it stands for an empty queue")
	case o.action == drain && !o.completed():
		return nil, errors.New("an indeterminate drain cannot be checked; record its dequeues one by one")
	case (o.action == enumerate || o.action == drain) && !list:
		return nil, errors.New("expected a collection")
	case o.action == enumerate:
		o.elements = slices.Compact(slices.Sorted(slices.Values(v.Strings())))
	case o.action == drain: // a series of dequeues, not one atomic step
		var ops []operation
		for _, element := range append(v.Strings(), "nil") {
			o.action, o.value = dequeue, element
			ops = append(ops, o)
		}
		return ops, nil
	case o.action == erase:
		o.action, o.value = write, "nil"
	default:
		o.value = m.canonical(v)
	}
	return []operation{o}, nil
}
