package replica

import (
	"quoll/session"
	"quoll/transport/wire"
	"quoll/zab"
)

// A client that resumes its session may have left an older connection to this server with
// unprocessed requests. In between, it may have connected to another server and written there. The
// leader cannot tell two connections to one server apart, so once it moves the session back here,
// this server must ensure that no request from the older connection takes effect. Such requests are
// held until the leader responds, and are then rejected.

// resumption tracks a session that a new connection is trying to resume.
type resumption struct {
	conn    session.ConnID // the last connection to ask, not necessarily the last one accepted
	pending bool           // the leader has not responded to that connection yet
	held    []request      // requests from other connections, in order
}

// resumptions holds the resumptions that are in progress or were decided recently. Decided ones are
// kept for a while, because the host may still submit requests that it has already read from an
// older connection.
type resumptions struct {
	sessions map[zab.SessionID]*resumption
	decided  []decidedResumption // oldest first
}

type decidedResumption struct {
	id    zab.SessionID
	conn  session.ConnID
	until int64
}

// beginResumption records that connection t.Conn is resuming a session, and holds back the unsent
// requests from the session's other connections.
func (p *Replica) beginResumption(t Ticket, id zab.SessionID) {
	if p.resumptions.sessions == nil {
		p.resumptions.sessions = map[zab.SessionID]*resumption{}
	}
	r := p.resumptions.sessions[id]
	if r == nil {
		r = &resumption{}
		p.resumptions.sessions[id] = r
	}
	r.conn, r.pending = t.Conn, true
	if q := &p.requests; q.sent < len(q.queue) {
		q.removeUnsent(func(old *request) bool {
			older := old.Session == id && old.Conn != t.Conn
			if older {
				r.held = append(r.held, *old)
			}
			return older
		})
	}
}

// interceptSuperseded holds back or rejects a request if another connection has since asked for its
// session. It reports whether it did either.
func (p *Replica) interceptSuperseded(t Ticket, req *zab.Request, out *Actions) bool {
	r := p.resumptions.sessions[req.Session]
	if r == nil || t.Conn == r.conn {
		return false
	}
	if r.pending {
		r.held = append(r.held, request{Ticket: t, Request: *req})
	} else {
		out.Answers = append(out.Answers, Answer{Ticket: t, Xid: req.Xid, Code: wire.SessionMoved})
	}
	return true
}

// finishResumption handles the leader's verdict on a resumption. If over is true, requests from
// older connections must no longer take effect.
func (p *Replica) finishResumption(t Ticket, id zab.SessionID, superseded bool, out *Actions) {
	r := p.resumptions.sessions[id]
	if r == nil {
		return
	}
	held := r.held
	r.held = nil
	for i := range held {
		switch q := &held[i]; {
		case superseded && q.Conn != t.Conn:
			out.Answers = append(out.Answers, Answer{Ticket: q.Ticket, Xid: q.Xid, Code: wire.SessionMoved})
		case t.Conn != r.conn: // yet another connection has asked since
			r.held = append(r.held, *q)
		default:
			p.enqueue(q.Ticket, &q.Request, out)
		}
	}
	if t.Conn != r.conn {
		return
	}
	if r.pending = false; !superseded {
		delete(p.resumptions.sessions, id)
		return
	}
	p.resumptions.decided = append(p.resumptions.decided, decidedResumption{id, t.Conn, p.now + int64(p.cfg.GraceTicks)})
}

// expireResumptions runs on every tick and removes the decided resumptions whose grace period has
// passed.
func (p *Replica) expireResumptions() {
	d := p.resumptions.decided
	for len(d) > 0 && d[0].until <= p.now {
		if r := p.resumptions.sessions[d[0].id]; r != nil && r.conn == d[0].conn && !r.pending {
			delete(p.resumptions.sessions, d[0].id)
		}
		d = d[1:]
	}
	if p.resumptions.decided = d; len(d) == 0 {
		p.resumptions.decided = nil
	}
}
