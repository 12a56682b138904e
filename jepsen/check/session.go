package check

import (
	"cmp"
	"fmt"
	"math"
	"slices"

	"quoll/jepsen/history"
	"quoll/transport/wire"
	"quoll/zab"
)

func (s *analysis) sessions() []Violation {
	r := s.report("C-SESS")
	s.handshakes(r)
	if s.complete {
		s.checkOpened(r)
		s.checkStaysClosed(r)
	} else {
		s.checkAfterEnd(r)
	}
	return r.list
}

// handshakes checks the responses to the handshakes of connections.
func (s *analysis) handshakes(r *report) {
	refused, first := map[zab.SessionID]history.Moment{}, map[zab.SessionID]history.Moment{}
	for _, i := range s.byJoin() {
		c := &s.h.Conns[i]
		r.examined()
		since, dead := refused[c.Asked]
		switch {
		case c.Expired && c.Asked != 0:
			if _, ok := s.closed[c.Asked]; s.complete && !ok {
				r.add(c.Joined, nil, fmt.Sprintf(
					"client %d learned at %s that its %s had expired, but no transaction closed it",
					c.Client, seconds(c.Joined), session(c.Asked)))
			}
			if !dead {
				refused[c.Asked] = c.Joined
			}
		case c.Expired:
		case c.Asked != 0 && c.Session != c.Asked:
			r.add(c.Joined, nil, fmt.Sprintf("client %d asked to resume %s but was given %s",
				c.Client, session(c.Asked), session(c.Session)))
		case c.Asked != 0 && dead && since.Before(c.Dialed):
			r.add(c.Joined, nil, fmt.Sprintf(
				"client %d resumed %s at %s, although it had ended at %s",
				c.Client, session(c.Asked), seconds(c.Joined), seconds(since)))
		case c.Asked == 0:
			if at, again := first[c.Session]; again {
				r.add(c.Joined, nil, fmt.Sprintf(
					"client %d was given %s at %s, which has belonged to another client since %s",
					c.Client, session(c.Session), seconds(c.Joined), seconds(at)))
			}
			first[c.Session] = c.Joined
		}
	}
}

// byJoin returns the connections whose handshake completed, in order of completion.
func (s *analysis) byJoin() []int {
	var conns []int
	for i := range s.h.Conns {
		if !s.h.Conns[i].Joined.IsZero() {
			conns = append(conns, i)
		}
	}
	slices.SortFunc(conns, func(a, b int) int { return cmp.Compare(s.h.Conns[a].Joined.Seq, s.h.Conns[b].Joined.Seq) })
	return conns
}

// checkOpened checks that every session id is opened once, and before a client has it.
func (s *analysis) checkOpened(r *report) {
	by := map[zab.SessionID]int{}
	for i := range s.h.Commits {
		c := &s.h.Commits[i]
		if c.Op.Kind != wire.OpCreateSession || c.Code != wire.OK || c.Xid != 0 {
			continue
		}
		if old, again := by[c.Session]; again {
			r.add(s.h.End, nil, fmt.Sprintf("%s was opened with zxid %v and again with %v",
				session(c.Session), s.h.Commits[old].Zxid, c.Zxid))
		}
		by[c.Session] = i
	}
	for i := range s.h.Conns {
		c := &s.h.Conns[i]
		if _, ok := by[c.Session]; !ok && c.Session != 0 && c.Asked == 0 && !s.h.LocalSessions {
			r.add(c.Joined, nil, fmt.Sprintf(
				"client %d was given %s at %s, but no transaction opened it",
				c.Client, session(c.Session), seconds(c.Joined)))
		}
	}
}

// checkStaysClosed checks that requests of a session after its end fail.
func (s *analysis) checkStaysClosed(r *report) {
	for i := range s.h.Commits {
		c := &s.h.Commits[i]
		end, over := s.closed[c.Session]
		if c.Session == 0 || !over || end >= i || c.Code != wire.OK || !s.changed(i) {
			continue
		}
		text := fmt.Sprintf("%s took effect with zxid %v, but %s was closed with %v",
			requestText(&c.Op), c.Zxid, session(c.Session), s.h.Commits[end].Zxid)
		r.add(s.h.End, s.asked[request{c.Session, c.Xid}], text)
	}
}

// changed reports whether a commit with the code OK may have changed the tree. closeSession may be
// repeated, and a multi may report its failure only in its results.
func (s *analysis) changed(commit int) bool {
	switch c := &s.h.Commits[commit]; c.Op.Kind {
	case wire.OpCloseSession, wire.OpCreateSession:
		return false
	case wire.OpMulti:
		asked := s.asked[request{c.Session, c.Xid}]
		return len(asked) == 1 && acknowledged(&s.h.Ops[asked[0]]) &&
			!slices.ContainsFunc(s.h.Ops[asked[0]].Result.Results, func(r history.Result) bool { return r.Kind == wire.OpError })
	default:
		return true
	}
}

// end returns the zxid that closes a session, from the committed sequence or from the response to the
// client that asked for it; 0 when it is not known.
func (s *analysis) end(id zab.SessionID) int64 {
	if at, ok := s.closed[id]; ok {
		return int64(s.h.Commits[at].Zxid)
	}
	return s.endings()[id].zxid
}

// outlived returns the session of an ephemeral that a read shows after the end of the session.
func (s *analysis) outlived(o *history.Operation) zab.SessionID {
	dead := func(id zab.SessionID) bool {
		end := int64(0)
		if id != 0 {
			end = s.end(id)
		}
		return end != 0 && end <= o.Zxid
	}
	if owner := o.Result.Stat.EphemeralOwner; o.Result.Code == wire.OK && dead(owner) {
		return owner
	}
	for i := range o.Result.Results {
		if owner := o.Result.Results[i].Stat.EphemeralOwner; dead(owner) {
			return owner
		}
	}
	if o.Op.Kind == wire.OpGetEphemerals && len(o.Result.Children) > 0 && dead(o.Session) {
		return o.Session
	}
	return 0
}

func (s *analysis) ephemerals() []Violation {
	r := s.report("C-EPHLIFE")
	for i := range s.h.Ops {
		o := &s.h.Ops[i]
		if !s.state(o) {
			continue
		}
		if owner := s.outlived(o); owner != 0 {
			r.add(o.Return, []int{i}, fmt.Sprintf("%s shows an ephemeral owned by %s on a server "+
				"that claims to have applied %s, but %s",
				s.op(i), session(owner), hex(o.Zxid), s.whyOver(owner)))
		}
	}
	if s.complete {
		s.expiries(r)
	} else {
		s.checkExpiredEarly(r)
		r.list = append(r.list, s.checkByClients(r.check)...)
	}
	return r.list
}

// touch is a moment at which the leader certainly heard of a session.
type touch struct {
	at        int64 // µs: the earliest that it can have been
	timeoutMs int32
	what      string
}

// expiries checks that a session expires only when its timeout has passed since the leader last heard of it. The time of
// the commit is not known, but it is not later than the first response or event that reflects it.
func (s *analysis) expiries(r *report) {
	shown := s.firstShown()
	for id, at := range s.closedInOrder() {
		c := &s.h.Commits[at]
		if c.Xid != 0 {
			continue
		}
		latest, ok := c.Seen, !c.Seen.IsZero()
		if !ok {
			latest, ok = shown(int64(c.Zxid))
		}
		if !ok {
			continue
		}
		last, touched := s.lastTouch(id, latest, int64(c.Zxid))
		if !touched {
			continue
		}
		r.examined()
		if latest.At < last.until(s.limits.Rate) {
			r.add(latest, nil, fmt.Sprintf("%s with a timeout of %d ms had expired by %s (zxid "+
				"%v), but had %s no earlier than %s",
				session(id), last.timeoutMs, seconds(latest), c.Zxid, last.what, seconds(history.Moment{At: last.at})))
		}
	}
}

// closedInOrder yields the closed sessions by the zxid of their end.
func (s *analysis) closedInOrder() func(yield func(zab.SessionID, int) bool) {
	return func(yield func(zab.SessionID, int) bool) {
		for i := range s.h.Commits {
			if at, ok := s.closed[s.h.Commits[i].Session]; ok && at == i && !yield(s.h.Commits[i].Session, i) {
				return
			}
		}
	}
}

// firstShown returns a function that finds the first moment at which any client saw a zxid or a later one.
func (s *analysis) firstShown() func(zxid int64) (history.Moment, bool) {
	type shown struct {
		zxid int64
		at   history.Moment
	}
	var all []shown
	for _, x := range s.allResponses() {
		all = append(all, shown{x.zxid, x.at})
	}
	for i := range s.h.Events {
		all = append(all, shown{s.h.Events[i].Zxid, s.h.Events[i].At})
	}
	slices.SortFunc(all, func(a, b shown) int { return cmp.Compare(a.zxid, b.zxid) })
	for i := len(all) - 2; i >= 0; i-- {
		if all[i+1].at.Before(all[i].at) {
			all[i].at = all[i+1].at
		}
	}
	return func(zxid int64) (history.Moment, bool) {
		i, _ := slices.BinarySearchFunc(all, zxid, func(x shown, z int64) int { return cmp.Compare(x.zxid, z) })
		if i == len(all) {
			return history.Moment{At: math.MaxInt64}, false
		}
		return all[i].at, true
	}
}

// lastTouch finds the last touch of a session before a moment. A server gets a request between its call and its return,
// so the call counts. Only handshakes and writes go to the leader at once. It learns of other requests from the reports
// of the server, which may be cut off for a while before it notices. end is the zxid with which the session ended, 0 if that is not known.
func (s *analysis) lastTouch(id zab.SessionID, before history.Moment, end int64) (last touch, ok bool) {
	timeout := int32(0)
	better := func(t touch) {
		if !ok || t.at > last.at {
			last, ok = t, true
		}
	}
	for _, i := range s.connsOf()[id] {
		c := &s.h.Conns[i]
		if c.Joined.IsZero() || c.Expired || !c.Joined.Before(before) {
			continue
		}
		timeout = c.TimeoutMs
		if c.Asked == 0 || s.limits.Moves { // a new session is a txn; a deposed leader may grant a move
			better(touch{c.Dialed.At, timeout, "opened a connection"})
		}
		for _, op := range s.conns[i] {
			o := &s.h.Ops[op]
			if !o.Known() || o.Session != id || !o.Return.Before(before) || o.Op.Kind == wire.OpCloseSession {
				continue
			}
			if s.limits.Writes && acknowledged(o) && o.Result.Code == wire.OK {
				better(touch{o.Call.At, timeout, "sent an acknowledged write"})
			}
			if s.limits.TouchUs >= 0 {
				better(touch{o.Call.At - s.limits.TouchUs, timeout, "sent a request that was answered"})
			}
		}
		if at := s.lastResponse(i, s.closeRequestedAt(i, before)); s.limits.Answered > 0 && at != 0 && !c.Late {
			better(touch{at - int64(timeout)*(1000-s.limits.Answered), timeout, "received a reply"})
		}
	}
	last.timeoutMs = s.shortest(id, last, before, end)
	return last, ok
}

// closeRequestedAt returns when the client sent closeSession on a connection, capped at before.
// From then on the client no longer relies on its session, even if the close fails.
func (s *analysis) closeRequestedAt(conn int, before history.Moment) history.Moment {
	for _, i := range s.conns[conn] {
		if o := &s.h.Ops[i]; o.Op.Kind == wire.OpCloseSession && o.Call.Before(before) {
			before = o.Call
		}
	}
	return before
}

// shortest returns the shortest timeout that a session may have had between a touch and a moment.
// A reconnecting client may have negotiated another, even if it never received the response.
func (s *analysis) shortest(id zab.SessionID, last touch, before history.Moment, end int64) int32 {
	least := last.timeoutMs
	if first, again := s.revertedTimeout(id, end, before); again {
		least = min(least, first)
	}
	for i := range s.h.Conns {
		c := &s.h.Conns[i]
		over := !c.Joined.IsZero() && c.Joined.At < last.at // the touch came later, and counts
		if c.Asked == id && !over && c.TimeoutMs > 0 && c.Dialed.Before(before) {
			least = min(least, c.TimeoutMs)
		}
	}
	return least
}

// lastResponse returns when a client had its last response over a connection before a moment, in µs; 0: there was none.
func (s *analysis) lastResponse(conn int, before history.Moment) (at int64) {
	for _, x := range s.responses(conn) {
		if x.at.Before(before) {
			at = max(at, x.at.At)
		}
	}
	return at
}

// connsOf returns the connections of each session.
func (s *analysis) connsOf() map[zab.SessionID][]int {
	if s.bySession == nil {
		s.bySession = map[zab.SessionID][]int{}
		for i := range s.h.Conns {
			c := &s.h.Conns[i]
			s.bySession[c.Session] = append(s.bySession[c.Session], i)
		}
	}
	return s.bySession
}
