package check

import (
	"cmp"
	"fmt"
	"slices"

	"quoll/jepsen/history"
	"quoll/jepsen/verdict"
	"quoll/transport/wire"
)

// SubHistory returns the operations that prove a violation, together with the watch event, ping or
// handshake that revealed it. Times are in seconds.
func SubHistory(h *history.History, v Violation) (all []verdict.Operation) {
	add := func(conn int, text string, from, to history.Moment) {
		o := verdict.Operation{
			Text: text, Start: float64(from.At) / 1e6, End: float64(to.At) / 1e6,
			Indeterminate: to.IsZero(), Culprit: from == v.At || to == v.At,
		}
		if conn < len(h.Conns) {
			o.Process = fmt.Sprintf("client %d on server %d", h.Conns[conn].Client, h.Conns[conn].Server)
		}
		all = append(all, o)
	}
	for _, i := range slices.Compact(slices.Sorted(slices.Values(v.Ops))) {
		o := &h.Ops[i]
		add(o.Conn, exchange(o), o.Call, o.Return)
		if len(o.Result.Children) > 0 { // the text only counts them
			all[len(all)-1].Whole = fmt.Sprintf("%s → %q", requestText(&o.Op), o.Result.Children)
		}
	}
	for _, e := range h.Events {
		if e.At == v.At {
			add(e.Conn, fmt.Sprintf("event %s %q, zxid %s", e.Type, e.Path, hex(e.Zxid)), e.At, e.At)
		}
	}
	for _, p := range h.Heards {
		if p.At == v.At {
			add(p.Conn, "ping reply, zxid "+hex(p.Zxid), p.At, p.At)
		}
	}
	for _, i := range handshakesUpTo(h, v.At) {
		add(i, handshake(&h.Conns[i]), h.Conns[i].Dialed, h.Conns[i].Joined)
	}
	if len(all) > 0 && !slices.ContainsFunc(all, func(o verdict.Operation) bool { return o.Culprit }) {
		all[len(all)-1].Culprit = true // it has no reply, and its effect showed later
	}
	slices.SortStableFunc(all, func(a, b verdict.Operation) int { return cmp.Compare(a.Start, b.Start) })
	return all
}

// handshakesUpTo returns the connection whose handshake completed at a moment, after the previous
// handshake for the same session.
func handshakesUpTo(h *history.History, at history.Moment) []int {
	last := slices.IndexFunc(h.Conns, func(c history.Conn) bool { return !at.IsZero() && c.Joined == at })
	if last < 0 {
		return nil
	}
	id := cmp.Or(h.Conns[last].Asked, h.Conns[last].Session)
	for i := last - 1; i >= 0; i-- {
		if c := &h.Conns[i]; !c.Joined.IsZero() && cmp.Or(c.Asked, c.Session) == id {
			return []int{i, last}
		}
	}
	return []int{last}
}

func handshake(c *history.Conn) string {
	text := "connect"
	if c.Asked != 0 {
		text = "resume " + session(c.Asked)
	}
	if c.Expired {
		return text + " → expired"
	}
	return fmt.Sprintf("%s → %s, timeout %d ms", text, session(c.Session), c.TimeoutMs)
}

// exchange describes a request and its reply.
func exchange(o *history.Operation) string {
	text := requestText(&o.Op)
	if o.Op.Kind == wire.OpSetData || isCreate(o.Op.Kind) {
		text += " data " + data(o.Op.Data)
	}
	if o.Op.Watch {
		text += " with a watch"
	}
	if !o.Known() {
		return text + " → no reply"
	}
	result := outcome(o)
	switch {
	case o.Result.Code != wire.OK:
	case o.Op.Mode.Sequential():
		result = fmt.Sprintf("%q", o.Result.Path)
	case o.Op.Kind == wire.OpGetChildren || o.Op.Kind == wire.OpGetChildren2:
		result = fmt.Sprintf("%d children", len(o.Result.Children))
	}
	return fmt.Sprintf("%s → %s, zxid %s", text, result, hex(o.Zxid))
}
