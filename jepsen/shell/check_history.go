package shell

import (
	"cmp"
	"encoding/binary"
	"fmt"
	"hash"
	"hash/fnv"
	"slices"
	"time"

	"quoll/jepsen/check"
	"quoll/jepsen/history"
	"quoll/jepsen/sim"
	"quoll/zab"
)

// search limits the search for a linearization.
const search = 2 * time.Second

// checkHistory checks what the clients observed against what the logs show as committed.
func (w *world) checkHistory() {
	if w.outcome == nil {
		return
	}
	h := w.outcome.History
	w.count(h)
	w.res.WithdrawnWrites = w.outcome.WithdrawnWrites
	w.checkLate(h)
	defer w.transcribe(h)
	for _, f := range w.outcome.Faults {
		w.fail("PROTOCOL", "client %d, at %d ms: %s", f.Client, f.At.At/1000, f.Text)
	}
	if w.broken() {
		return // the logs may differ, and the history has not ended
	}
	w.sequence(h)
	if w.broken() {
		return
	}
	h.LocalSessions = w.plan.Local
	limits := check.DefaultLimits
	limits.Moves = false
	limits.Search = search
	limits.Answered = 666 // as in the simulator
	w.markLate(h)
	for _, v := range check.AllWithin(h, limits) {
		if v.Undecided {
			w.res.Undecided++
		} else {
			w.fail(v.Check, "at %d ms: %s", v.At.At/1000, v.Text)
		}
	}
}

// lateness is a period in which a server's responses reach clients late, in µs of the run.
type lateness struct {
	server   string // its address
	from, to int64
	dialed   bool // only on connections opened during the period
}

// late records a lateness that starts now.
func (w *world) late(address string, d time.Duration, dialed bool) {
	now := w.elapsed()
	w.mu.Lock()
	defer w.mu.Unlock()
	w.lates = append(w.lates, lateness{address, now.Microseconds(), (now + d).Microseconds(), dialed})
}

// markLate marks the connections on which timely responses may have arrived late.
func (w *world) markLate(h *history.History) {
	for i := range h.Conns {
		c := &h.Conns[i]
		c.Late = slices.ContainsFunc(w.lates, func(l lateness) bool {
			begun := c.Dialed.At <= l.to
			over := (!c.Closed.IsZero() && c.Closed.At < l.from) || (l.dialed && c.Dialed.At < l.from)
			return l.server == w.machines[c.Server-1].address() && begun && !over
		})
	}
}

// sequence adds the committed sequence to the history, if the logs have all of it.
func (w *world) sequence(h *history.History) {
	txns, whole := w.committed()
	if !whole {
		return
	}
	type request struct {
		session zab.SessionID
		xid     zab.Xid
	}
	asked := map[request]*history.Operation{}
	for i := range h.Ops {
		asked[request{h.Ops[i].Session, h.Ops[i].Xid}] = &h.Ops[i]
	}
	for _, t := range txns {
		c, err := sim.Committed(t.Zxid, t.Data, func(id zab.SessionID, xid zab.Xid) *history.Operation { return asked[request{id, xid}] })
		if err != nil {
			w.fail("I-INTEGRITY", "%v: %v", t.Zxid, err)
			return
		}
		h.Commits = append(h.Commits, c)
	}
	w.res.Commits = len(h.Commits)
}

// count fills in the totals and the hash of a history.
func (w *world) count(h *history.History) {
	sum := fnv.New64a()
	w.res.Operations = len(h.Ops)
	for i := range h.Ops {
		o := &h.Ops[i]
		if !o.Known() {
			w.res.Unknown++
		}
		add(sum, int64(o.Client), int64(o.Server), int64(o.Op.Kind), o.Call.At, o.Return.At, o.Zxid, int64(o.Result.Code))
	}
	w.res.Hash = sum.Sum64()
}

func add(sum hash.Hash64, numbers ...int64) {
	for _, n := range numbers {
		_ = binary.Write(sum, binary.BigEndian, n)
	}
}

// transcribe appends the clients' operations to the transcript.
func (w *world) transcribe(h *history.History) {
	type line struct {
		at   history.Moment
		text string
	}
	var lines []line
	say := func(at history.Moment, text string, args ...any) {
		if !at.IsZero() {
			lines = append(lines, line{at, fmt.Sprintf(text, args...)})
		}
	}
	for i := range h.Conns {
		c := &h.Conns[i]
		say(c.Dialed, "client %d dials server %d as connection %d, for session %#x", c.Client, c.Server, i, c.Asked)
		say(c.Joined, "client %d has session %#x with a timeout of %d ms on connection %d", c.Client, c.Session, c.TimeoutMs, i)
		say(c.Closed, "client %d closes connection %d", c.Client, i)
	}
	for i := range h.Ops {
		o := &h.Ops[i]
		say(o.Call, "client %d sends xid %d: %v %s version %d, on connection %d", o.Client, o.Xid, o.Op.Kind, o.Op.Path, o.Op.Version, o.Conn)
		say(o.Return, "client %d receives xid %d: %s, zxid %#x", o.Client, o.Xid, o.Result.Code.Name(), o.Zxid)
	}
	for i := range h.Events {
		e := &h.Events[i]
		say(e.At, "client %d receives event %v %s, zxid %#x", e.Client, e.Type, e.Path, e.Zxid)
	}
	slices.SortFunc(lines, func(a, b line) int { return cmp.Compare(a.at.Seq, b.at.Seq) })
	fmt.Fprintln(w.trace, "\nwhat the clients did:")
	for _, l := range lines {
		fmt.Fprintf(w.trace, "%12.3f ms  %s\n", float64(l.at.At)/1000, l.text)
	}
}
