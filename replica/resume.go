package replica

import (
	"quoll/session"
	"quoll/transport/wire"
	"quoll/zab"
)

// A client that resumes its session may have left requests on older connections, in the network or
// in a server's queue. None may take effect once a sync on the new connection has returned (R27).
//
// The leader rejects those from other servers, and later leaders learn of the move from the log
// (logMove). It cannot distinguish two connections to the same server, so this server fences its
// own: a request is either ordered before the revalidation, or held until the verdict and then
// rejected.

// resumption tracks a session that clients have resumed, or are resuming, on this server.
type resumption struct {
	owner   session.ConnID // the only connection that may write; 0 until a handshake succeeds
	pending int            // handshakes that await the leader's verdict
	held    []request      // requests that arrived meanwhile, in order
	request uint64         // until this request completes, the session may be alive but not in the tree
}

// resumptions holds a resumption for as long as its session lives, because a handshake that its
// client has abandoned does not make the host close the older connection.
type resumptions struct {
	sessions map[zab.SessionID]*resumption
	checks   []resumptionCheck // one for each session, earliest first
	lastMove uint64            // request number of the latest logMove
}

// resumptionCheck is the tick at which to check whether a session has ended.
type resumptionCheck struct {
	id zab.SessionID
	at int64
}

// beginResumption records that a connection asks to resume a session.
func (p *Replica) beginResumption(id zab.SessionID) {
	rs := &p.resumptions
	if rs.sessions == nil {
		rs.sessions = map[zab.SessionID]*resumption{}
	}
	if rs.sessions[id] == nil {
		rs.sessions[id] = &resumption{}
		rs.checks = append(rs.checks, resumptionCheck{id, p.now + int64(p.cfg.GraceTicks)})
	}
	rs.sessions[id].pending++
}

// interceptSuperseded rejects a request if a newer connection has its session, and holds it back
// while one is asking for it. It reports whether it did either.
func (p *Replica) interceptSuperseded(t Ticket, req *zab.Request, out *Actions) bool {
	switch r := p.resumptions.sessions[req.Session]; {
	case r != nil && r.owner != 0 && r.owner != t.Conn:
		out.Responses = append(out.Responses, Response{Ticket: t, Xid: req.Xid, Code: wire.SessionMoved})
	case r != nil && r.pending > 0:
		r.held = append(r.held, request{Ticket: t, Request: *req})
	default:
		return false
	}
	return true
}

// finishResumption handles the verdict on a handshake. fenced means that it has ended a local session.
func (p *Replica) finishResumption(t Ticket, v *zab.Revalidation, fenced bool, out *Actions) {
	r := p.resumptions.sessions[v.Session]
	if r == nil { // a new local session
		return
	}
	r.pending--
	if v.Valid || fenced {
		r.owner = t.Conn
	}
	if v.Valid && p.locals.byID[v.Session] == nil && !p.cfg.Standalone {
		p.logMove(t.Conn, v.Session)
		r.request = p.requests.lastN
	}
	held := r.held
	r.held = nil
	for i := range held {
		if q := &held[i]; !p.interceptSuperseded(q.Ticket, &q.Request, out) {
			p.enqueue(q.Ticket, &q.Request, out)
		}
	}
}

// logMove makes a session's move to this server durable, with a write that changes no znode. The
// tree records which server sent a session's last write, and a new leader takes that one for the
// owner. A sync waits for this write; the handshake does not, so that slow disks cost no sessions.
func (p *Replica) logMove(c session.ConnID, id zab.SessionID) {
	q := &p.requests
	q.push(p.cfg.Boot, Ticket{Conn: c}, zab.Request{Session: id, Op: int32(wire.OpMulti), Body: emptyMulti})
	q.queue[len(q.queue)-1].logsMove, p.resumptions.lastMove = true, q.lastN
}

// expireResumptions runs on every tick and removes the resumptions of sessions that have ended.
func (p *Replica) expireResumptions() {
	rs := &p.resumptions
	for len(rs.checks) > 0 && rs.checks[0].at < p.now {
		id := rs.checks[0].id
		rs.checks = rs.checks[1:]
		r := rs.sessions[id]
		_, replicated := p.tree.Session(id)
		if replicated || p.locals.byID[id] != nil || r.pending > 0 || !p.requests.completed(r.request) {
			rs.checks = append(rs.checks, resumptionCheck{id, p.now + int64(p.cfg.GraceTicks)})
		} else {
			delete(rs.sessions, id)
		}
	}
	if len(rs.checks) == 0 {
		rs.checks = nil
	}
}
