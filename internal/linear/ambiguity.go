package linear

import (
	"cmp"
	"errors"
	"slices"
	"strconv"
	"strings"
	"time"

	"quoll/internal/edn"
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
	h.objects, h.calls, h.memory = p.objects, p.calls, h.memory-p.size()
	at := func(offset int, message string) error { return locate(h.name, text, edn.Errorf(offset, "%s", message)) }
	in := func(d dialect) func() ([]*object, error) {
		return func() ([]*object, error) {
			other, failure := h.parse(text, d)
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
			"this completion has another value than its invocation, and the verdict depends on which was written; "+
				"record only that one")})
	}
	if c := p.clock; c.reversal > 0 {
		byTime := func() ([]*object, error) { return c.reorder(h.objects), nil }
		h.ambiguities = append(h.ambiguities, ambiguity{byTime, at(c.reversal,
			"the time goes backward here, and the verdict depends on whether the times or the order count; "+sortAdvice)})
	}
	if p.lateValues && p.noValue >= 0 {
		h.unknownWrite = at(p.noValue, "the verdict may depend on what this indeterminate operation wrote; "+
			"record the value in its invocation")
	}
	return nil
}

const sortAdvice = "sort the entries by time, or remove that field if it does not come from one clock"

// clock collects the times of a history. Jepsen reads the time before it logs an entry, so small
// reversals are normal.
type clock struct {
	times    []float64 // by position; an entry without a time has the highest so far
	highest  float64
	reversal int // the offset of the first entry whose time is not the highest
}

// note records the time of the entry at a position. It returns -1 if there is none, as Jepsen does.
func (c *clock) note(e *entry, position int32) float64 {
	t := parseTime(e.time.Text)
	if t < 0 {
		return -1
	}
	for len(c.times) < int(position) {
		c.times = append(c.times, c.highest)
	}
	if t < c.highest && c.reversal == 0 {
		c.reversal = e.offset
	}
	c.times, c.highest = append(c.times, t), max(c.highest, t)
	return t
}

func parseTime(text string) float64 {
	if text == "" {
		return -1
	}
	if !strings.Contains(text, ":") {
		if t, err := strconv.ParseFloat(text, 64); err == nil && t >= 0 {
			return t
		}
	}
	for _, layout := range []string{time.RFC3339, "2006-01-02T15:04:05", "2006-01-02T15:04:05Z0700"} {
		if t, err := time.Parse(layout, strings.Replace(text, " ", "T", 1)); err == nil {
			return float64(t.UnixNano())
		}
	}
	return -1
}

// reorder returns the history with its entries sorted by time.
func (c *clock) reorder(objects []*object) (sorted []*object) {
	type event struct {
		time     float64
		position *int32
	}
	timeAt := func(position int32) float64 {
		if int(position) < len(c.times) {
			return c.times[position]
		}
		return c.highest
	}
	for _, x := range objects {
		ops, events := slices.Clone(x.ops), make([]event, 0, 2*len(x.ops))
		for i := range ops {
			o := &ops[i]
			if events = append(events, event{timeAt(o.start), &o.start}); o.completed() {
				events = append(events, event{max(timeAt(o.start), timeAt(o.end)), &o.end})
			}
		}
		slices.SortFunc(events, func(a, b event) int {
			return cmp.Or(cmp.Compare(a.time, b.time), cmp.Compare(*a.position, *b.position))
		})
		var rank, previous int32
		for _, e := range events {
			if *e.position != previous { // the parts of a drain share their positions
				rank++
			}
			previous, *e.position = *e.position, rank
		}
		slices.SortStableFunc(ops, byStart)
		sorted = append(sorted, &object{key: x.key, ops: ops})
	}
	return sorted
}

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
