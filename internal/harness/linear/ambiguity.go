package linear

import (
	"cmp"
	"errors"

	"quoll/internal/harness/edn"
)

// ambiguity is a second plausible reading of a file. It is an error only if it changes the verdict.
type ambiguity struct {
	read func() ([]*object, error)
	err  error
}

// interpret parses text in the dialect that its content suggests, and notes the ambiguities.
func (h *History) interpret(text string) error {
	h.memory -= len(text)
	p, err := h.parse(text, dialect{})
	if errors.Is(err, errTuples) {
		p, err = h.parse(text, dialect{tuples: true})
	}
	if err == nil && p.locks.certain() {
		p, err = h.parse(text, dialect{lockNames: true})
	}
	if err != nil {
		return err
	}
	h.objects = p.objects
	h.calls, h.index = p.calls, p.lines
	h.memory -= p.size()
	at := func(offset int, message string) error { return locate(h.name, text, edn.Errorf(offset, "%s", message)) }
	in := func(d dialect) func() ([]*object, error) {
		return func() ([]*object, error) {
			other, failure := h.parse(text, d)
			if other.records {
				other.objects, _ = other.clock.concurrent(other.objects, h.turn)
			}
			return other.objects, failure
		}
	}
	if p.locks.possible() && !p.lockNames {
		h.ambiguities = append(h.ambiguities, ambiguity{in(dialect{lockNames: true}), at(p.locks.second,
			"the verdict depends on whether the values name different locks; "+
				"give a lock's name as key or as [name nil], or remove the values")})
	}
	if p.conflict > 0 {
		h.ambiguities = append(h.ambiguities, ambiguity{in(dialect{tuples: p.tuples, completions: true}), at(p.conflict,
			"this completion has another value than its invocation, and the verdict depends on what that means; "+
				"record only the value that was written, and an operation without effect as fail")})
	}
	c, inFileOrder := p.clock, p.objects
	h.concurrent = func(turn int) ([]*object, int) { return c.concurrent(inFileOrder, turn) }
	h.records = p.records
	if p.records {
		h.objects, _ = h.concurrent(0)
	}
	if offset := cmp.Or(c.touch, c.reversal); offset > 0 && !p.records {
		h.touching = at(offset, "the verdict depends on whether operations of different processes are concurrent if "+
			"one starts at the time when another ends; use a finer clock, record each operation as one entry with a "+
			"start and an end if they may be concurrent, or remove the times if the order of the entries is exact")
	}
	if c.reversal > 0 && !p.records {
		byTime := func() ([]*object, error) { return c.reorder(inFileOrder, nil), nil }
		h.ambiguities = append(h.ambiguities, ambiguity{byTime, at(c.reversal,
			"the time goes backward here, and the verdict depends on whether the times or the order count; "+sortAdvice)})
	}
	if p.lateValues && p.noValue >= 0 {
		h.unknownWrite = at(p.noValue, "the verdict may depend on what this indeterminate operation wrote; "+
			"record the value in its invocation")
	}
	if p.lateAmount >= 0 {
		h.lateAmount = at(p.lateAmount, "the verdict may depend on whether an add returns its amount or the "+
			"counter's value; record the amount in each invocation, and the same amount or nil in its completion")
	}
	return nil
}

const sortAdvice = "sort the entries by time, or remove that field if it does not come from one clock"

// lockValues collects evidence on whether the values in a mutex's history name locks. They might
// also name holders, which a process does not change, or be tokens, which processes do not share.
type lockValues struct {
	user, last               map[id]id // by value, and by process
	shared, changed, missing bool
	late                     bool // some value is only in a completion, so it may be a result
	second                   int  // the offset at which a second value appears
}

func (l *lockValues) note(o *operation, value id, offset int) {
	if value == null {
		l.missing = l.missing || o.completed()
		return
	}
	if o.called == acquire {
		l.shared = l.shared || cmp.Or(l.user[value], o.process) != o.process
		l.changed = l.changed || cmp.Or(l.last[o.process], value) != value
		l.user[value], l.last[o.process] = o.process, value
	} else if _, known := l.user[value]; !known {
		l.user[value] = null
	}
	if len(l.user) == 2 && l.second == 0 {
		l.second = offset
	}
}

func (l *lockValues) possible() bool { return len(l.user) > 1 && !l.missing }

func (l *lockValues) certain() bool { return l.possible() && l.shared && l.changed && !l.late }
