package replica

import (
	"slices"

	"quoll/session"
	"quoll/transport/jute"
	"quoll/transport/wire"
	"quoll/tree"
	"quoll/zab"
)

// A local session is known to one server alone. It costs the ensemble nothing: no txn opens or ends it, and the leader does not hear of its
// client. Most clients of a large ensemble only read and watch, so most sessions stay local for ever.
//
// The first write makes the session one of the ensemble: a createSession with its id goes to the leader right before the write. From then
// on this server treats it like any other session. So each write that the leader orders belongs to a session that it knows, and no rule
// about order, owners or ephemerals has an exception for local sessions.
//
// A client can go on with a local session on its own server only. Another server tells it that the session is over. But the first server may
// still have a write of this client that it has not sent, and that write would bring the session back. So the other server first opens a
// session with this id that no client can use (bar). After that, the write fails.

// localMark is set in the ids of local sessions, and stays when they become sessions of the ensemble. The ids that leaders make
// have the epoch there, which does not grow so large.
const localMark = zab.SessionID(1) << 55

// isLocal reports whether a session began as a local one.
func isLocal(id zab.SessionID) bool { return id&localMark != 0 && id>>56 != readerSessions>>56 }

// barXid marks the createSession of bar in the log. Those of clients have 0.
const barXid = wire.XidNotification

// localSession is a local session, whether its client is connected or not.
type localSession struct {
	timeoutMs int32
	password  [wire.PasswordSize]byte
}

// localSessions are those of this server.
type localSessions struct {
	byID   map[zab.SessionID]*localSession
	expiry *session.Expiry
}

func newLocalSessions(bucketTicks int64) localSessions {
	return localSessions{byID: map[zab.SessionID]*localSession{}, expiry: session.NewExpiry(bucketTicks)}
}

func (l *localSessions) remove(id zab.SessionID) {
	delete(l.byID, id)
	l.expiry.Remove(id)
}

// LocalSessions returns how many sessions only this server knows.
func (p *Replica) LocalSessions() int { return len(p.locals.byID) }

// leaderTakesIDs is what a leader adds to the answer for a lease: it opens sessions with the id that the request names. Leaders of older
// versions do not, and their answer has no password.
var leaderTakesIDs = []byte{1}

// opensLocally reports whether new sessions are local.
func (p *Replica) opensLocally() bool { return p.cfg.LocalSessions && p.leaderTakesIDs() }

func (p *Replica) leaderTakesIDs() bool { return p.Leads() || p.standing.leaderTakesIDs }

// openLocally begins a local session for the client that waits at t. create is its createSession.
func (p *Replica) openLocally(t Ticket, create *zab.Request, out *Actions) {
	d := jute.NewDecoder(create.Body)
	s := &localSession{timeoutMs: d.Int()}
	password := d.Buffer()
	copy(s.password[:], password)
	p.requests.lastN++ // one sequence for all ids of this process
	id := sessionsOf(p.cfg.ID) | localMark | zab.SessionID(p.cfg.Boot+p.requests.lastN)&(localMark-1)
	p.locals.byID[id] = s
	p.ask(ask{Ticket: t, revalidation: &zab.Revalidation{Session: id, Password: password, TimeoutMs: s.timeoutMs}}, out)
}

// resumeLocally answers whether a client may go on with a local session. It returns false if this server has no such session: then
// the leader decides.
func (p *Replica) resumeLocally(r *zab.Revalidation) bool {
	s := p.locals.byID[r.Session]
	if s == nil {
		return false
	}
	if r.Valid = string(s.password[:]) == string(r.Password); r.Valid {
		s.timeoutMs = r.TimeoutMs
		p.locals.expiry.Add(r.Session, ticksOf(r.TimeoutMs, p.cfg.TickMs), p.now)
	}
	return true
}

// writeLocally takes a write of a local session. It returns whether that is all. Otherwise the session is one of the ensemble now, and the
// write follows its createSession.
func (p *Replica) writeLocally(t Ticket, r *zab.Request, s *localSession, out *Actions) bool {
	switch op := wire.Op(r.Op); {
	case op == wire.OpCloseSession:
		p.locals.remove(r.Session)
		out.Answers = append(out.Answers, Answer{Ticket: t, Xid: r.Xid, Closed: true})
		return true
	case !p.cfg.LocalUpgrades && tree.CreatesEphemeral(op, r.Body):
		out.Answers = append(out.Answers, Answer{Ticket: t, Xid: r.Xid, Code: wire.EphemeralOnLocalSession})
		return true
	}
	p.locals.remove(r.Session)
	p.create(Ticket{Conn: t.Conn}, r.Session, 0, s.timeoutMs, s.password[:])
	return false
}

// create asks the leader for a session with an id that this server has chosen.
func (p *Replica) create(t Ticket, id zab.SessionID, xid zab.Xid, timeoutMs int32, password []byte) {
	body := jute.AppendBuffer(jute.AppendInt(nil, timeoutMs), password)
	p.requests.push(p.cfg.Boot, t, zab.Request{Session: id, Xid: xid, Op: int32(wire.OpCreateSession), Body: body})
}

// ownEarly notes on the leader which server a session belongs to whose id the server has chosen, before its createSession is applied. The
// next request may be a write of this session from another server. For other sessions there is none: nobody knows the id yet.
func (p *Replica) ownEarly(r *zab.Request) {
	if wire.Op(r.Op) == wire.OpCreateSession && isLocal(r.Session) && !p.lead.pending.Alive(r.Session) {
		p.lead.owners.Move(r.Session, r.ID.Boot)
	}
}

// barUndecided reports whether the response to a handshake has to wait, because the leader has
// rejected a local session's ID but has not said yet whether it can bar it. The first lease says so.
func (p *Replica) barUndecided(a *ask) bool {
	v := a.revalidation
	return v != nil && !v.Valid && isLocal(v.Session) && !p.leaderTakesIDs() && !p.Assured()
}

// bar handles the end of a session that began as a local one: the client at a has asked for it, and the leader does not know it. It returns
// whether the client gets another answer than the leader's, or a later one.
func (p *Replica) bar(a *ask, out *Actions) bool {
	v := a.revalidation
	if v == nil || v.Valid || !isLocal(v.Session) || p.locals.byID[v.Session] != nil || !p.leaderTakesIDs() {
		return false
	}
	switch s, known := p.tree.Session(v.Session); {
	case !known:
		// It lives until no server can have a write of this client any more.
		ms := max(p.cfg.MaxSessionMs, int32(2*int64(p.cfg.SyncTicks)*p.cfg.TickMs))
		p.create(a.Ticket, v.Session, barXid, ms, make([]byte, wire.PasswordSize))
	case string(s.Password[:]) == string(v.Password): // its server has made it one of the ensemble meanwhile: the client asks again
		out.Answers = append(out.Answers, Answer{Ticket: a.Ticket, Code: wire.SessionMoved})
	default:
		return false
	}
	return true
}

// hearLocally renews the local sessions among ids, and returns the others.
func (p *Replica) hearLocally(ids []zab.SessionID) []zab.SessionID {
	if len(p.locals.byID) == 0 {
		return ids
	}
	return slices.DeleteFunc(ids, func(id zab.SessionID) bool { return isLocal(id) && p.locals.expiry.Touch(id, p.now) })
}

// expireLocally forgets the local sessions whose clients were silent for too long. Their connections are closed already (Silent).
func (p *Replica) expireLocally() {
	if p.cfg.LocalSessions {
		p.locals.expiry.Advance(p.now, expireMost, func(id zab.SessionID) { delete(p.locals.byID, id) })
	}
}
