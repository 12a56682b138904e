package replica

import (
	"slices"

	"quoll/session"
	"quoll/transport/jute"
	"quoll/transport/wire"
	"quoll/tree"
	"quoll/zab"
)

// A local session is known to only one server. It costs the ensemble nothing: no transaction opens
// or closes it, and the leader never hears of its client. Most clients of a large ensemble only
// read and watch, so most sessions stay local.
//
// The first write upgrades the session to a global one: the server sends a createSession with the
// same ID to the leader, just ahead of the write, and from then on treats the session like any
// other. Every write that the leader orders thus belongs to a session that it knows, and the rules
// for ordering, ownership and ephemerals need no exceptions for local sessions.
//
// A client can resume a local session only on the server that created it; any other server reports
// it as expired. However, the first server may still hold an unsent write from that client, and the
// upgrade would revive the session. So before it responds, the other server fences the ID by
// creating a session with that ID that no client can use. The late write then fails.

// fenceXid identifies a createSession from fenceLocalSession in the log. A client's createSession
// has xid 0.
const fenceXid = wire.XidNotification

// localSession is the state of a local session, which may outlive its client's connection.
type localSession struct {
	timeoutMs int32
	password  [wire.PasswordSize]byte
}

// localSessions holds this server's local sessions.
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

// LocalSessions returns the number of sessions that only this server knows.
func (p *Replica) LocalSessions() int { return len(p.locals.byID) }

// openLocally creates a local session for the client waiting on t, from its createSession request.
func (p *Replica) openLocally(t Ticket, create *zab.Request, out *Actions) {
	d := jute.NewDecoder(create.Body)
	s := &localSession{timeoutMs: d.Int()}
	password := d.Buffer()
	p.requests.lastN++ // all IDs of this process come from one sequence
	id := sessionPrefix(p.cfg.ID) | localSessionBit | sessionNumber(password, p.cfg.Boot+p.requests.lastN)
	if d.Bool() { // Conn.DerivePassword
		derived := tree.DerivePassword(int64(id))
		password = derived[:]
	}
	copy(s.password[:], password)
	p.locals.byID[id] = s
	v := &zab.Revalidation{Session: id, Password: password, TimeoutMs: s.timeoutMs}
	p.startQuery(leaderQuery{Ticket: t, revalidation: v}, out)
}

// resumeLocally revalidates a local session and stores the verdict in r. It returns false if this
// server has no such session, in which case the leader decides.
func (p *Replica) resumeLocally(r *zab.Revalidation) bool {
	s := p.locals.byID[r.Session]
	if s == nil {
		return false
	}
	r.Valid = string(s.password[:]) == string(r.Password)
	if r.Valid {
		s.timeoutMs = max(s.timeoutMs, r.TimeoutMs)
		p.locals.expiry.Add(r.Session, ticksOf(r.TimeoutMs, p.cfg.TickMs), p.now)
	}
	return true
}

// writeLocally handles a write from a local session, and returns true if it has completed the
// request. Otherwise it has upgraded the session, and the caller must queue the write after the
// createSession.
func (p *Replica) writeLocally(t Ticket, r *zab.Request, s *localSession, out *Actions) bool {
	switch op := wire.Op(r.Op); {
	case op == wire.OpCloseSession:
		p.locals.remove(r.Session)
		out.Responses = append(out.Responses, Response{Ticket: t, Xid: r.Xid, Closed: true})
		return true
	case !p.cfg.LocalUpgrades && tree.CreatesEphemeral(op, r.Body):
		out.Responses = append(out.Responses, Response{Ticket: t, Xid: r.Xid, Code: wire.EphemeralOnLocalSession})
		return true
	}
	p.locals.remove(r.Session)
	p.createSessionWithID(Ticket{Conn: t.Conn}, r.Session, 0, s.timeoutMs, s.password[:])
	return false
}

// createSessionWithID asks the leader to create a session with an ID chosen by this server.
func (p *Replica) createSessionWithID(t Ticket, id zab.SessionID, xid zab.Xid, timeoutMs int32, password []byte) {
	body := jute.AppendBuffer(jute.AppendInt(nil, timeoutMs), password)
	p.requests.push(p.cfg.Boot, t, zab.Request{Session: id, Xid: xid, Op: int32(wire.OpCreateSession), Body: body})
	if r := p.resumptions.sessions[id]; r != nil {
		r.request = p.requests.lastN
	}
}

// recordUpgradeOwner records the owner of a formerly local session as soon as the leader proposes
// its createSession, because the very next request may be a write for that session from another
// server. Ordinary sessions do not need this: another server must first revalidate them, which
// waits until the createSession is applied here.
func (p *Replica) recordUpgradeOwner(r *zab.Request) {
	if wire.Op(r.Op) == wire.OpCreateSession && isLocal(r.Session) && !p.lead.pending.Alive(r.Session) {
		p.lead.owners.Move(r.Session, r.ID.Boot)
	}
}

// fenceLocalSession handles a handshake that tries to resume a local session that the leader has
// rejected. It returns true if it has replaced or deferred the response to the client.
func (p *Replica) fenceLocalSession(a *leaderQuery, out *Actions) bool {
	v := a.revalidation
	if v == nil || v.Valid || !isLocal(v.Session) || p.locals.byID[v.Session] != nil {
		return false
	}
	switch s, known := p.tree.Session(v.Session); {
	case !known:
		// The fence must last until no server can still hold a write from this client.
		ms := max(p.cfg.MaxSessionMs, int32(2*int64(p.cfg.SyncTicks)*p.cfg.TickMs))
		p.createSessionWithID(a.Ticket, v.Session, fenceXid, ms, make([]byte, wire.PasswordSize))
	case string(s.Password[:]) == string(v.Password): // upgraded in the meantime, so the client must retry
		out.Responses = append(out.Responses, Response{Ticket: a.Ticket, Code: wire.SessionMoved})
	default:
		return false
	}
	return true
}

// renewLocalSessions renews the local sessions among ids and returns the remaining IDs.
func (p *Replica) renewLocalSessions(ids []zab.SessionID) []zab.SessionID {
	if len(p.locals.byID) == 0 {
		return ids
	}
	return slices.DeleteFunc(ids, func(id zab.SessionID) bool { return isLocal(id) && p.locals.expiry.Touch(id, p.now) })
}

// expireLocalSessions removes the local sessions whose clients have been idle for too long. Their
// connections have already been closed (see ClientIdle).
func (p *Replica) expireLocalSessions() {
	if p.cfg.LocalSessions {
		p.locals.expiry.Advance(p.now, maxExpiriesPerTick, func(id zab.SessionID) { delete(p.locals.byID, id) })
	}
}
