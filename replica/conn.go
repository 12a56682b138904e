package replica

import (
	"slices"

	"quoll/session"
	"quoll/transport/jute"
	"quoll/transport/wire"
	"quoll/tree"
	"quoll/zab"
)

// outcome is the outcome of a request that took no txn: a barrier, or a write that was refused.
type outcome struct {
	seq  uint64
	xid  zab.Xid
	code wire.Code

	closed bool // it was the closeSession of a local session
}

// connState is how far a client connection has come.
type connState uint8

const (
	greeting connState = iota // nothing came yet: the next frame is a ConnectRequest
	joining                   // its session is being created or moved here
	open
	ending // nothing that comes is looked at any more
)

// Conn is what the core knows of a client connection. All of it belongs to whoever holds the
// connection's lock; Handle also needs the tree's read lock, Reply, Event and Settle are called
// where the tree cannot change.
type Conn struct {
	ID      session.ConnID
	Session zab.SessionID
	Auth    []zab.AuthID // replaced, never changed in place: requests on their way share it

	// Login judges the tokens of its login with SASL; nil: there is none.
	Login Login

	// Password is that of the session; before it exists, random bytes for a new one.
	Password  [wire.PasswordSize]byte
	TimeoutMs int32

	// ReadOnly: there is no leader, so the client may only read (read_only.go). The host says it before the first frame.
	ReadOnly bool

	// Out is what the client is to read next, whole frames in order, but for the names of long lists:
	// whoever writes it to the socket Takes it.
	Out []byte

	// Frames counts what was appended to Out. Whoever takes Out may set it back.
	Frames int64

	// OutLimit is how many bytes are answered to reads behind a write before the client has read any of it
	// (pace.go). 0: DefaultOutLimit.
	OutLimit int

	// Sending is how many bytes of what was taken from Out the client has not read yet. Whoever takes Out says it.
	Sending int

	// Close asks for the connection to be closed once Out is written.
	Close bool

	state        connState
	wantsBool    bool // the client's ConnectRequest carried readOnly, so the response must
	pipe         session.Pipeline
	seq          uint64
	outcomes     []outcome // answers without a txn that came while an earlier request was open
	heardAt      int64     // tick of the last report that named the session, or of the handshake
	LastZxid     zab.Zxid  // of the last reply
	frame        int       // where in Out the last reply begins
	lists        []list    // long ones, whose names are missing in Out
	unreadEvents int       // bytes of events in Out
	withheld     *withheld // replayed watches that wait for authentication (withheld.go)
	refusal      *Refusal  // why it is ended
	written      int       // size of the largest write since none was open
	wide         bool      // a read that waits may be answered with more than the data of one znode
}

// Step says what the shell must do for a frame, besides writing out Conn.Out.
type Step uint8

// The steps.
const (
	StepNone       Step = iota // answered, or waiting its turn in the connection's pipeline
	StepSubmit                 // Handled.Request goes to Submit
	StepSync                   // the ticket goes to Sync
	StepRevalidate             // Handled.Revalidation goes to Revalidate
	StepClose                  // close the connection
	StepGone                   // the connection has ended: Gone
)

// Handled is the result of a frame.
type Handled struct {
	Step
	Ticket
	Request      zab.Request
	Revalidation zab.Revalidation
	AuthFailed   bool // an identity was refused
}

// Own moves the body of the request from the frame that it aliases to the end of b, and returns b. b must have
// room for it, since what it held before would stay behind in the old array, and is never changed again.
func (h *Handled) Own(b []byte) []byte {
	n := len(b)
	b = append(b, h.Request.Body...)
	h.Request.Body = b[n:len(b):len(b)]
	return b
}

// Open reports whether the session of c is set up.
func (c *Conn) Open() bool { return c.state == open }

// Joining reports whether c waits for its session: nothing more is to be read from it meanwhile.
func (c *Conn) Joining() bool { return c.state == joining }

// Idle reports whether no request of c is unanswered.
func (c *Conn) Idle() bool { return c.pipe.Idle() }

// openBytes is what a request that waits costs beside its frame.
const openBytes = 64

// Waiting returns what the requests of c take that wait for answers, about. The shell reads no more from
// the client while it is too much.
func (c *Conn) Waiting() int { return c.pipe.Bytes() + c.pipe.Len()*openBytes }

func (c *Conn) ticket() Ticket {
	c.seq++
	return Ticket{Conn: c.ID, Seq: c.seq}
}

// Handle takes the next frame of c. Reads are answered at once into c.Out when no earlier write
// of the connection is open, and wait behind it otherwise, so that replies keep the order of
// requests (R29). The frame is not kept, but Handled.Request aliases it: whoever reuses the frame before the
// request is answered copies the body, for many requests at a time (Handled.Own).
func (p *Replica) Handle(c *Conn, frame []byte) Handled {
	if c.Close { // its session is over: from here on it is told of no change, so it must not see one
		return Handled{}
	}
	switch c.state {
	case greeting:
		return p.greet(c, frame)
	case joining:
		return Handled{Step: StepClose}
	case ending: // the replies before the end are on their way, and what follows it is ignored
		return Handled{}
	case open:
	}
	d := jute.NewDecoder(frame)
	var h wire.RequestHeader
	h.Decode(&d)
	if d.Err() != nil {
		c.NoteRefusal(refusedHeader)
		return Handled{Step: StepClose}
	}
	xid, op := h.Xid, h.Op
	p.replayWithheld(c) // the host may have added an identity, such as the client's host name
	switch {
	case op == wire.OpAuth:
		return Handled{AuthFailed: !p.authenticate(c, xid, d)}
	case op == wire.OpSASL:
		return p.login(c, xid, d)
	case p.unauthenticated(c):
		return p.refuseUnauthenticated(c, xid)
	case c.ReadOnly && p.answerReader(c, xid, op):
	case op == wire.OpSync:
		t := p.takeTurn(c, xid, op)
		c.pipe.PushRead(frame) // answered like a read once the barrier in front of it is through
		return Handled{Step: StepSync, Ticket: t}
	case op == wire.OpCloseSession || op.IsWrite():
		if op == wire.OpCloseSession {
			c.state = ending
		}
		body := d.Rest()
		if !c.pipe.Open() {
			c.written = 0
		}
		c.written = max(c.written, len(body))
		return Handled{Step: StepSubmit, Ticket: p.takeTurn(c, xid, op), Request: zab.Request{
			Session: c.Session, Xid: xid, Op: int32(op), Auth: c.Auth, Body: body,
		}}
	case c.pipe.Idle():
		p.read(c, frame)
	default:
		c.wide = c.wide && c.pipe.Reads() > 0 || isWide(op)
		c.pipe.PushRead(frame)
	}
	return Handled{}
}

// takeTurn enters a write or a barrier into the pipeline. Reads that wait for the client are answered now: they must not
// see what comes behind them.
func (p *Replica) takeTurn(c *Conn, xid zab.Xid, op wire.Op) Ticket {
	t := c.ticket()
	c.pipe.PushWrite(t.Seq, xid, op)
	if c.pipe.Ready() {
		p.drain(c)
	}
	return t
}

// greet takes the ConnectRequest, with ZooKeeper's checks in ZooKeeper's order.
func (p *Replica) greet(c *Conn, frame []byte) Handled {
	var req wire.ConnectRequest
	d := jute.NewDecoder(frame)
	req.Decode(&d)
	if d.Err() != nil {
		c.NoteRefusal(refusedHandshake)
		return Handled{Step: StepClose}
	}
	if seen := zab.Zxid(max(req.LastZxidSeen, 0)); seen > p.tree.Applied() { // it tries another server (R27)
		c.NoteRefusal(refusedFuture.With("client %v, server %v, session %#x", seen, p.tree.Applied(), uint64(req.SessionID)))
		return Handled{Step: StepClose}
	}
	c.state = joining
	c.wantsBool = req.HasReadOnly
	c.TimeoutMs = min(max(req.TimeoutMs, p.cfg.MinSessionMs), p.cfg.MaxSessionMs)
	if c.ReadOnly {
		return p.greetReader(c, &req)
	}
	h := Handled{Ticket: c.ticket()}
	if req.SessionID == 0 {
		h.Step = StepSubmit
		h.Request = zab.Request{Op: int32(wire.OpCreateSession), Auth: c.Auth}
		h.Request.Body = jute.AppendBuffer(jute.AppendInt(nil, c.TimeoutMs), c.Password[:])
		return h
	}
	h.Step = StepRevalidate
	p.limitTimeout(c, req.SessionID)
	h.Revalidation = zab.Revalidation{Session: req.SessionID, TimeoutMs: c.TimeoutMs}
	h.Revalidation.Password = append([]byte(nil), req.Password...)
	return h
}

// limitTimeout gives a client that comes back no longer time-out than the session was opened with. That one is in the log. A longer one would be
// known to two servers only, and a leader that begins after them would end the session while its client counts on it.
func (p *Replica) limitTimeout(c *Conn, id zab.SessionID) {
	if s, ok := p.tree.Session(id); ok {
		c.TimeoutMs = min(c.TimeoutMs, s.TimeoutMs)
	}
}

// authenticate answers an auth packet at once: its reply may overtake earlier requests',
// and what it adds holds for requests that come after it.
func (p *Replica) authenticate(c *Conn, xid zab.Xid, d jute.Decoder) bool {
	var req wire.AuthRequest
	req.Decode(&d)
	if d.Err() == nil && req.Scheme == zab.SchemeEnsemble && !p.isEnsemble(string(req.Auth)) {
		c.End(refusedEnsemble.With("%.40q", req.Auth)) // without an answer: after a refusal it would not try another server
		return false
	}
	ids, ok := p.rules.Authenticate(req.Scheme, req.Auth)
	if d.Err() != nil || !ok || !c.AddAuth(ids) {
		c.End(refusedIdentity.With("scheme %.20q", req.Scheme))
		c.answer(xid, 0, wire.AuthFailed)
		return false
	}
	c.answer(xid, 0, wire.OK)
	p.replayWithheld(c)
	return true
}

// maxAuthBytes bounds the identities of a connection: they travel with each of its writes.
const maxAuthBytes = 64 << 10

// AddAuth adds identities to those of c, and reports whether there is room for them.
func (c *Conn) AddAuth(ids []zab.AuthID) bool {
	next, size := append([]zab.AuthID(nil), c.Auth...), 0
	for _, id := range ids {
		known := false
		for _, have := range next {
			known = known || have == id
		}
		if !known {
			next = append(next, id)
		}
	}
	for _, id := range next {
		size += len(id.Scheme) + len(id.ID)
	}
	if size > maxAuthBytes {
		return false
	}
	c.Auth = next
	return true
}

// Joined completes the handshake of c with a new session.
func (c *Conn) joined(id zab.SessionID, now int64) {
	c.Session, c.state, c.heardAt = id, open, now
	c.welcome(wire.ConnectResponse{TimeoutMs: c.TimeoutMs, SessionID: id, Password: c.Password[:]})
}

// refused tells the client that its session is over (or its password wrong: 2.2), and ends c.
func (c *Conn) refused(id zab.SessionID) {
	c.welcome(wire.ConnectResponse{Password: make([]byte, wire.PasswordSize)})
	c.End(refusedOver.With("session %#x", uint64(id)))
}

func (c *Conn) welcome(resp wire.ConnectResponse) {
	resp.HasReadOnly = c.wantsBool
	start := len(c.Out)
	c.Out = resp.Append(wire.BeginFrame(c.Out))
	c.end(start)
}

func (c *Conn) finish() { c.state, c.Close = ending, true }

// Reply answers the write of t with the result of its txn, and then the reads that waited behind
// it: they see the state right after their own write and nothing later of their connection.
func (p *Replica) Reply(c *Conn, t Ticket, r *tree.Result) {
	switch {
	case c.Close:
		return
	case c.state == joining && r.Opened != 0 && r.Xid == barXid:
		c.refused(r.Opened)
		return
	case c.state == joining && r.Opened != 0:
		c.joined(r.Opened, p.now)
		return
	case c.state == joining: // without a word to the client, like the next
		c.End(refusedSession.With("%s", r.Code.Name()))
		return
	case r.Code == wire.SessionMoved:
		c.End(RefusedMoved)
		return
	case r.Op == wire.OpCreateSession: // its local session is one of the ensemble now (local.go)
		if r.Opened != c.Session {
			c.End(refusedSession.With("%s", r.Code.Name()))
		}
		return
	}
	if p.Before(c, t); c.Close {
		return
	}
	c.pipe.Complete(t.Seq)
	start := c.begin(r.Xid, r.Zxid, r.Code)
	if r.Code == wire.OK {
		c.Out = appendResult(c.Out, r)
	}
	c.end(start)
	if r.Op == wire.OpCloseSession {
		c.finish()
		return
	}
	p.drain(c)
}

// Before answers the barriers that c asked for before the write of t, and the reads behind them,
// because the txn of that write is about to be applied: the quorum that committed it has confirmed
// the leader since (R28), everything that the barriers cover is applied, and the reads must
// not see the later write of their own session (R29).
func (p *Replica) Before(c *Conn, t Ticket) {
	for !c.Close && c.pipe.SkipBarrier(t.Seq) {
		p.drain(c)
	}
}

// Settle answers a request of c that took no txn.
func (p *Replica) Settle(c *Conn, a *Answer) {
	switch {
	case c.Close:
	case a.Revalidation != nil && c.state != joining:
	case a.Revalidation != nil && a.Revalidation.Valid:
		p.limitTimeout(c, a.Revalidation.Session)
		copy(c.Password[:], a.Revalidation.Password)
		c.joined(a.Revalidation.Session, p.now)
	case a.Revalidation != nil:
		c.refused(a.Revalidation.Session)
	case a.Code == wire.SessionMoved: // its client has come back over another connection
		c.End(RefusedMoved)
	case c.state == joining: // a new session that the full disk refuses
		c.End(refusedSession.With("the disk is full"))
	case c.pipe.Answered(a.Seq): // a barrier that a later write confirmed
	default:
		c.outcomes = append(c.outcomes, outcome{seq: a.Seq, xid: a.Xid, code: a.Code, closed: a.Closed})
		p.drain(c)
	}
}

// drain answers what waited behind the request that was answered last, up to the next open one. Where there is none it
// leaves off when the client has enough to read.
func (p *Replica) drain(c *Conn) {
	for !c.Close {
		if n := c.Sending + c.Unread(); n > c.outLimit() && !c.pipe.Open() {
			return
		} else if n > forcedBytes {
			c.Out = nil
			c.End(refusedReads)
			return
		}
		if frame, ok := c.pipe.NextRead(); ok {
			p.read(c, frame)
			continue
		}
		seq, ok := c.pipe.Head()
		i := slices.IndexFunc(c.outcomes, func(s outcome) bool { return s.seq == seq })
		if !ok || i < 0 {
			return
		}
		s := c.outcomes[i]
		switch {
		case s.closed || s.code == wire.EphemeralOnLocalSession: // the ensemble has no part in it, so its zxid says nothing
			c.answer(s.xid, 0, s.code)
		case s.code != wire.OK:
			c.answer(s.xid, int64(p.tree.Applied()), s.code)
		}
		if i == 0 {
			c.outcomes = c.outcomes[1:] // nearly always
		} else {
			c.outcomes = slices.Delete(c.outcomes, i, i+1)
		}
		c.pipe.Complete(seq)
		if c.state == ending && c.pipe.Len() == 0 { // a closeSession that was refused ends the connection all the same
			if !s.closed {
				c.NoteRefusal(refusedClosing)
			}
			c.finish()
		}
	}
}

// Event appends a watch event, unless the connection may not read what it tells of. A client that
// has asked for the end is told of what comes before it.
func (p *Replica) Event(c *Conn, e wire.EventType, path []byte, z zab.Zxid, acl []wire.ACL) {
	if c.state < open || c.Close || !p.rules.Check(acl, wire.PermRead, c.Auth) {
		return
	}
	c.event(e, path, int64(z))
}

// eventBytes is the frame of an event without its path.
const eventBytes = wire.LengthSize + 16 + 3*4

func (c *Conn) event(e wire.EventType, path []byte, z int64) {
	if c.withheld != nil {
		c.forgetWithheld(string(path), firedBy(e))
	}
	c.Frames++
	c.unreadEvents += eventBytes + len(path)
	c.Out = slices.Grow(c.Out, eventBytes+len(path)) // one allocation for each of the many who are told
	c.Out = wire.AppendEvent(c.Out, z, &wire.WatcherEvent{Type: e, State: wire.StateSyncConnected, Path: path})
}

// Drop forgets the watches of a connection that is gone.
func (p *Replica) Drop(c *Conn) {
	c.finish() // later answers have no client any more
	p.watches.RemoveConn(c.ID)
	rest := p.Take(c, nil)
	rest.Drop()
}

// begin appends the header of a reply, its length still open; end closes it.
func (c *Conn) begin(xid zab.Xid, z zab.Zxid, code wire.Code) (start int) {
	start = len(c.Out)
	c.frame = start
	c.LastZxid = max(c.LastZxid, z)
	c.Out = wire.ReplyHeader{Xid: xid, Zxid: int64(z), Code: code}.Append(wire.BeginFrame(c.Out))
	return start
}

func (c *Conn) end(start int) {
	c.Frames++
	c.Out = wire.EndFrame(c.Out, start)
}

// answer appends a reply without a body.
func (c *Conn) answer(xid zab.Xid, z int64, code wire.Code) {
	c.Frames++
	c.Out = wire.AppendReply(c.Out, wire.ReplyHeader{Xid: xid, Zxid: z, Code: code})
}

// WaitingReads returns how many requests wait behind a write of the same connection, to be answered from the tree.
func (c *Conn) WaitingReads() int { return c.pipe.Reads() }

// Pending returns how many requests of the client have no answer yet.
func (c *Conn) Pending() int { return c.pipe.Len() }
