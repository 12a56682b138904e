package linear

import (
	"cmp"
	"errors"
	"maps"
	"slices"
	"strconv"
	"strings"

	"quoll/internal/harness/edn"
)

// dialect says what the values in a file mean.
type dialect struct {
	tuples      bool // they are the [key value] tuples of jepsen.independent
	lockNames   bool // they are the keys of mutexes
	completions bool // a completion that differs from its invocation has the other of its two meanings
}

var errTuples = errors.New("the history must be parsed again, with tuples")

// parser matches completions with their invocations, and turns them into operations.
type parser struct {
	dialect
	h       *History
	keys    map[string]*object
	objects []*object
	open    map[id]*call // by process
	spare   []*call
	invalid error // the first value that makes no sense, unless the history turns out to have tuples

	lines                lineIndex
	position             int32
	calls, ops, elements int
	index                int     // the last :index
	latest               float64 // the highest time at which an operation that has succeeded was invoked

	records   bool           // each entry is a whole operation
	busyUntil map[id]float64 // in records, by process: the end of its last operation

	clock      clock
	locks      lockValues
	conflict   int  // the offset of a write's completion that contradicts its invocation
	lateValues bool // some write has its value only in the completion
	noValue    int  // the offset of an indeterminate write of nil, or -1
	lateAmount int  // the offset of the first completion that supplied an add's amount, or -1
}

// call is an operation in flight.
type call struct {
	operation
	invocation      entry
	time, notBefore float64 // its invocation's time, and parser.latest at that point
}

func (h *History) parse(text string, d dialect) (*parser, error) {
	p := &parser{dialect: d, h: h, keys: map[string]*object{}, open: map[id]*call{}, index: -1, noValue: -1}
	p.lateAmount = -1
	p.locks = lockValues{user: map[id]id{}, last: map[id]id{}}
	p.busyUntil, p.clock.unordered = map[id]float64{}, map[id]bool{}
	add := func(e *entry) error {
		p.lines.add(text, e.offset)
		return p.add(e)
	}
	if err := eachEntry(text, add); err != nil {
		return p, err
	}
	for _, process := range slices.Sorted(maps.Keys(p.open)) {
		p.finish(p.open[process], &entry{}, false)
	}
	for _, x := range p.objects {
		slices.SortStableFunc(x.ops, byStart)
	}
	slices.SortFunc(p.objects, func(a, b *object) int { return cmp.Compare(a.key, b.key) })
	return p, p.invalid
}

// size estimates the bytes that the operations so far need, with the direct algorithms and a proof.
func (p *parser) size() int {
	return 300*p.ops + 12*p.elements + 100*len(p.h.symbols.text) + 200*len(p.keys) + 400*len(p.open)
}

// word returns a name, whether it is spelled as a keyword or as a string.
func word(v edn.Value) string { return strings.TrimPrefix(v.Text, ":") }

func (p *parser) add(e *entry) error {
	if p.calls == 0 && !p.records && isOperation(e) {
		p.records = true
		p.position *= 2
	}
	if p.records {
		return p.addRecord(e)
	}
	p.position++
	process := word(e.process)
	kind := word(e.kind)
	name := word(e.f)
	if err := p.validate(e); err != nil || process == "nemesis" {
		return err
	}
	who := p.h.symbols.id(process)
	switch c := p.open[who]; {
	case !isType(kind):
		return edn.Errorf(e.offset, "unknown type %.40q; expected invoke, ok, fail or info", kind)
	case kind == "invoke" && c != nil:
		return edn.Errorf(e.offset, "process %.40s invokes %.40q before its %s has completed; an entry is missing",
			process, name, word(c.invocation.f))
	case kind == "invoke":
		return p.invoke(e, who, name)
	case c == nil || word(c.invocation.f) != name:
		return edn.Errorf(e.offset, "process %.40s completes %.40q, which it has not invoked", process, name)
	default:
		return p.complete(c, e, kind)
	}
}

func (p *parser) validate(e *entry) error {
	if e.index.Text != "" {
		if index, err := strconv.Atoi(e.index.Text); err == nil && index >= 0 {
			if index <= p.index {
				return edn.Errorf(e.offset,
					"index %d follows index %d; entries must be in the order in which they happened",
					index, p.index)
			}
			p.index = index
		}
	}
	const missing = "this entry has no %s; each must be a map with process, type, f and value"
	switch {
	case e.isRecord:
		return edn.Errorf(e.offset, "this is a record of quoll jepsen; check it with quoll jepsen --judge")
	case word(e.process) == "nemesis":
	case e.f.Text == "" && isTransaction(e.value):
		return edn.Errorf(e.offset, useElle)
	case e.process.Text == "":
		return edn.Errorf(e.offset, missing, "process")
	case e.kind.Text == "":
		return edn.Errorf(e.offset, missing, "type")
	case e.f.Text == "":
		return edn.Errorf(e.offset, missing, "f")
	case p.size()+100*int(e.value.Len) > p.h.memory:
		return errMemory
	}
	return nil
}

const useElle = "this is a history of transactions, but the models cover only operations on one key; " +
	"check it with Elle: https://github.com/jepsen-io/elle"

// isTransaction reports whether a value begins with a micro-operation, as [[:r 1 nil]] does.
func isTransaction(v edn.Value) bool {
	if v.Kind != edn.Vector || v.Len == 0 {
		return false
	}
	first := slices.Collect(v.Items)[0]
	return first.Kind == edn.Vector && first.Len == 3 &&
		slices.Contains([]string{"r", "w", "append"}, word(slices.Collect(first.Items)[0]))
}

func (p *parser) invoke(e *entry, process id, name string) error {
	a, ok := p.h.model.actions[name]
	if name == "txn" || ((!ok || a.returnsValue()) && isTransaction(e.value)) {
		return edn.Errorf(e.offset, useElle)
	}
	if !ok {
		return edn.Errorf(e.offset, "this model has no operation %.40q, only %s; check --model",
			name, strings.Join(slices.Sorted(maps.Keys(p.h.model.actions)), ", "))
	}
	if !p.tuples && !e.hasKey && e.value.IsPair() {
		key, inner := e.value.Pair()
		if (!a.takesValue() && inner.Kind == edn.Nil) || (a == swap && inner.IsPair() && !key.IsPair()) {
			return errTuples
		}
	}
	if len(p.spare) == 0 {
		p.spare = append(p.spare, new(call))
	}
	c := p.spare[len(p.spare)-1]
	c.operation = operation{process: process, name: p.h.symbols.id(name), called: a, action: a, start: p.position, end: never}
	c.invocation = *e
	c.time = p.clock.note(e, p.position)
	c.notBefore = p.latest
	p.open[process], p.spare = c, p.spare[:len(p.spare)-1]
	p.clock.noteStart(c.time, process, e.offset)
	p.calls++
	return nil
}

func (p *parser) complete(c *call, e *entry, kind string) error {
	delete(p.open, c.process)
	p.spare = append(p.spare, c)
	observed := word(e.observed)
	switch {
	case kind == "ok" && p.refused(c, e):
		kind, observed = "fail", cmp.Or(observed, "mismatch")
	case kind == "fail" && c.called == swap && isAtom(p.operand(e), "true"):
		return edn.Errorf(e.offset, "this cas has failed, but its value says that it succeeded")
	}
	if kind == "fail" && c.called == swap {
		switch observed {
		case "mismatch":
			kind, c.action = "ok", mismatch
		case "absent":
			kind, c.action = "ok", read
		}
	}
	if p.records {
		p.clock.note(e, p.position)
	} else if kind == "ok" {
		end := p.clock.note(e, p.position)
		p.clock.noteEnd(end, c.process)
		// Logs that were concatenated rather than merged cause this; a delay in logging cannot.
		if end >= 0 && end < c.notBefore {
			return edn.Errorf(e.offset,
				"by its time, this operation ended before an earlier one in the file began; "+sortAdvice)
		}
		p.latest = max(p.latest, c.time)
	}
	if kind != "info" {
		c.end = p.position
	}
	p.finish(c, e, kind == "fail")
	return nil
}

// finish adds a call to the history of its key, unless it can have neither effect nor result.
func (p *parser) finish(c *call, completion *entry, failed bool) {
	if (failed && !c.stores()) || (c.action.pure() && !c.completed()) {
		return
	}
	e, key, err := p.operands(c, completion, c.completed() && !failed)
	if err == nil {
		err = p.decode(&c.operation, e.value)
	}
	if err != nil {
		if !failed && p.invalid == nil {
			p.invalid = edn.Errorf(e.offset, "%s: %v", word(c.invocation.f), err)
		}
		return
	}
	x := p.keys[key]
	if x == nil {
		x = &object{key: key}
		p.keys[key], p.objects = x, append(p.objects, x)
	}
	p.ops++
	if failed {
		x.failed = append(x.failed, c.operation)
		return
	}
	if c.called == increment && e == completion {
		x.lateAmounts = true
		if p.lateAmount < 0 {
			p.lateAmount = e.offset
		}
	}
	if c.called == drain {
		for element := range e.value.Items {
			c.value = p.id(element)
			x.ops = append(x.ops, c.operation)
		}
		c.value, p.ops = null, p.ops+int(e.value.Len)
	}
	x.ops = append(x.ops, c.operation)
}

// untuple moves the key of a [key value] tuple to its own field.
func (e *entry) untuple() {
	e.hasKey = e.value.IsPair()
	if e.hasKey {
		e.key, e.value = e.value.Pair()
	}
}

// operands returns a call's key, and the entry that has its value.
func (p *parser) operands(c *call, out *entry, ok bool) (e *entry, key string, err error) {
	in := &c.invocation
	if p.tuples {
		in.untuple()
		out.untuple()
		if !out.hasKey && (!ok || (in.value.Kind == edn.Nil && !c.called.returnsValue() && acknowledges(out.value))) {
			out.value = edn.Value{} // an error message or an acknowledgement
		}
	}
	e, err = p.valueEntry(c, out, ok)
	hasKey := func(x *entry) bool { return x.key.Kind != edn.Nil }
	switch {
	case err != nil:
	case !e.hasValue && (c.called.takesValue() || (c.called.returnsValue() && ok)):
		err = errors.New("this entry has no value")
	case p.tuples && !e.hasKey:
		err = errors.New("expected [key value], as in the other operations")
	case ok && hasKey(in) && hasKey(out) && in.key != out.key && in.key.String() != out.key.String():
		return out, "", errors.New("this completion has another key than its invocation")
	case hasKey(in):
		key = in.key.String()
	case hasKey(out):
		key = out.key.String()
	case c.called == acquire || c.called == release:
		p.locks.note(&c.operation, p.id(e.value), e.offset)
		if p.lockNames {
			key = e.value.String()
		}
		p.locks.late = p.locks.late || e == out
	}
	return e, key, err
}

func (p *parser) id(v edn.Value) id { return p.h.symbols.id(p.h.model.canonical(v)) }

// decode sets an operation's values, and reduces its action to one that the algorithms know.
func (p *parser) decode(o *operation, v edn.Value) error {
	if p.h.model.family == counters {
		o.value = p.id(v)
		return checkCounterValue(o.called, p.h.symbols.text[o.value])
	}
	switch a, list := o.called, v.Kind == edn.Vector || v.Kind == edn.Set || v.Kind == edn.Nil; {
	case a == swap && !v.IsPair():
		return errors.New("expected the value [old new]")
	case a == extend && v.Kind != edn.String:
		return errors.New("expected a string")
	case a == enqueue && v.Kind == edn.Nil:
		return errors.New("nil cannot be enqueued, because it stands for an empty queue")
	case a == drain && !o.completed():
		return errors.New("an indeterminate drain cannot be checked; record its dequeues one by one")
	case a == drain && v.Kind == edn.Set && v.Len > 1:
		return errors.New("a set has no order; list the elements as they were dequeued")
	case (a == enumerate || a == drain) && !list:
		return errors.New("expected a collection")
	case a == swap && o.action == read: // it found nil
	case a == swap:
		expected, value := v.Pair()
		o.expected, o.value = p.id(expected), p.id(value)
	case a == enumerate:
		elements := make([]id, 0, v.Len)
		p.h.symbols.text = slices.Grow(p.h.symbols.text, int(v.Len))
		for element := range v.Items {
			elements = append(elements, p.id(element))
		}
		slices.Sort(elements)
		o.set, p.elements = new(slices.Compact(elements)), p.elements+len(elements)
	case a == drain:
		o.action = dequeue
	case a == erase:
		o.action = write
	case a == acquire:
		o.action, o.value = swap, held
	case a == release:
		o.action, o.expected = swap, held
	case a == read:
		o.value = p.id(v)
		o.expected = o.value
	case a != dequeue || o.completed():
		o.value = p.id(v)
	}
	return nil
}
