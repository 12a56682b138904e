package linear

import (
	"cmp"
	"slices"
	"strconv"
	"strings"
	"time"
)

// clock collects the times of a history. Jepsen reads the time before it logs an entry, so small
// reversals are normal.
type clock struct {
	times     []float64 // by position; an entry without a time has the highest so far
	timed     []bool    // by position: the entry has a time
	highest   float64
	origin    int64 // is subtracted from all times, because a float64 cannot hold nanoseconds since 1970
	hasOrigin bool
	reversal  int // the offset of the first entry whose time is not the highest

	lastEnd   float64 // the highest time of a completion,
	lastEnder id      // and its process; -1 if there are several, and null if there is none
	touch     int     // the offset of the first invocation at the time of another process's completion

	unordered map[id]bool // processes whose operations need not follow each other
}

// note records the time of the entry at a position. It returns -1 if there is none, as Jepsen does.
func (c *clock) note(e *entry, position int32) float64 {
	t := c.parse(e.time.Text)
	if t < 0 {
		return -1
	}
	for len(c.times) < int(position) {
		c.times, c.timed = append(c.times, c.highest), append(c.timed, false)
	}
	if t < c.highest && c.reversal == 0 {
		c.reversal = e.offset
	}
	c.times, c.timed = append(c.times, t), append(c.timed, true)
	c.highest = max(c.highest, t)
	return t
}

func (c *clock) noteStart(t float64, process id, offset int) {
	if c.touch == 0 && t == c.lastEnd && c.lastEnder != null && c.lastEnder != process {
		c.touch = offset
	}
}

func (c *clock) noteEnd(t float64, process id) {
	switch {
	case t < c.lastEnd:
	case t > c.lastEnd || c.lastEnder == null:
		c.lastEnd, c.lastEnder = t, process
	case c.lastEnder != process:
		c.lastEnder = -1
	}
}

// parse returns a time that is a number or in RFC 3339, or -1.
func (c *clock) parse(text string) float64 {
	if text == "" {
		return -1
	}
	if !strings.Contains(text, ":") {
		if n, err := strconv.ParseInt(text, 10, 64); err == nil {
			return c.since(n)
		}
		if t, err := strconv.ParseFloat(text, 64); err == nil && t >= 0 {
			return max(0, t-float64(c.origin))
		}
	}
	for _, layout := range []string{time.RFC3339, "2006-01-02T15:04:05", "2006-01-02T15:04:05Z0700"} {
		if t, err := time.Parse(layout, strings.Replace(text, " ", "T", 1)); err == nil {
			return c.since(t.UnixNano())
		}
	}
	return -1
}

func (c *clock) since(n int64) float64 {
	const exact = 1 << 52 // in either direction from the first time: 52 days of nanoseconds
	if n < 0 {
		return -1
	}
	if !c.hasOrigin {
		c.origin, c.hasOrigin = max(0, n-exact), true
	}
	return float64(max(0, n-c.origin))
}

// event is the start or end of an operation.
type event struct {
	time                float64
	position            *int32
	process             id
	timed, end, ignored bool // ignored: the operation failed
}

// events returns the starts and ends of an object's operations, by time and then by position.
func (c *clock) events(x *object) []event {
	at := func(o *operation, position *int32) event {
		if int(*position) >= len(c.times) {
			return event{time: c.highest, position: position, process: o.process}
		}
		return event{time: c.times[*position], position: position, process: o.process, timed: c.timed[*position]}
	}
	all := make([]event, 0, 2*(len(x.ops)+len(x.failed)))
	for kind, ops := range [][]operation{x.ops, x.failed} {
		for i := range ops {
			o := &ops[i]
			start, end := at(o, &o.start), at(o, &o.end)
			start.ignored, end.ignored = kind == 1, kind == 1
			end.time, end.end = max(start.time, end.time), true
			all = append(all, start)
			if o.completed() {
				all = append(all, end)
			}
		}
	}
	slices.SortFunc(all, func(a, b event) int {
		return cmp.Or(cmp.Compare(a.time, b.time), cmp.Compare(*a.position, *b.position))
	})
	return all
}

// reorder returns the history with its entries sorted by time. arrange, if not nil, may change the
// order of each run of events with the same time.
func (c *clock) reorder(objects []*object, arrange func(run []event)) (sorted []*object) {
	for _, x := range objects {
		y := &object{key: x.key, ops: slices.Clone(x.ops), failed: slices.Clone(x.failed), positions: []int32{0}}
		y.lateAmounts = x.lateAmounts
		events := c.events(y)
		for rest := events; arrange != nil && len(rest) > 0; {
			n := 1
			for rest[0].timed && n < len(rest) && rest[n].time == rest[0].time && (rest[n].timed || rest[n].ignored) {
				n++
			}
			if n > 1 {
				arrange(rest[:n])
			}
			rest = rest[n:]
		}
		for _, e := range events {
			if *e.position != y.positions[len(y.positions)-1] { // the parts of a drain share their positions
				y.positions = append(y.positions, *e.position)
			}
			*e.position = int32(len(y.positions) - 1)
		}
		slices.SortStableFunc(y.ops, byStart)
		slices.SortStableFunc(y.failed, byStart)
		sorted = append(sorted, y)
	}
	return sorted
}

// maxTurns limits the readings of a history in which many processes go on within the same instant.
const maxTurns = 16

// noTurn is the reading that keeps the order of no process, and so does not depend on that of the file.
const noTurn = -1

// concurrent returns the history as it is if operations whose times touch are concurrent.
//
// A process that ends one operation and starts the next within an instant still does so in order. If
// several do that at once, no sequence of starts and ends can express it, so they take turns: each
// reading keeps the order of one. Every reading allows all that may have happened. turns is 0 if no
// process does so.
func (c *clock) concurrent(objects []*object, turn int) (_ []*object, turns int) {
	objects = c.reorder(objects, func(run []event) {
		kept := id(-1)
		if all := c.continuing(run); len(all) > 0 && turn != noTurn {
			kept, turns = all[turn%len(all)], max(turns, len(all))
		}
		place := func(e event) int {
			switch {
			case e.process == kept:
				return 1
			case e.end:
				return 2
			}
			return 0
		}
		slices.SortStableFunc(run, func(a, b event) int { return place(a) - place(b) })
	})
	return objects, min(turns, maxTurns)
}

// continuing returns the processes that start an operation after they have ended one.
func (c *clock) continuing(run []event) (processes []id) {
	ended := map[id]bool{}
	for _, e := range run {
		switch {
		case e.ignored || c.unordered[e.process]:
		case e.end:
			ended[e.process] = true
		case ended[e.process]:
			processes = append(processes, e.process)
		}
	}
	slices.Sort(processes)
	return slices.Compact(processes)
}
