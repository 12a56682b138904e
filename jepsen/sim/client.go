package sim

import (
	"encoding/binary"
	"math/rand/v2"
	"slices"

	"quoll/jepsen/history"
	"quoll/jepsen/workload"
	"quoll/transport/jute"
	"quoll/transport/wire"
	"quoll/tree"
	"quoll/zab"
)

// client is a program that uses the service through a client library: a session, one connection at a
// time, pipelined requests, and watches that it sets again when it reconnects.
type client struct {
	w   *World
	id  int
	gen workload.Client
	rnd *rand.Rand // of the workload alone

	// The session.
	session          zab.SessionID
	password         []byte
	timeoutUs        int64 // µs; the negotiated timeout
	initialTimeoutUs int64 // the one with which it was opened
	minTimeoutUs     int64 // the least that it may have: the client requested that, and got no response
	lastZxid         int64 // last zxid
	nextXid          zab.Xid
	watches          history.Watches
	auth             []zab.AuthID

	// The connection; nil while there is none.
	conn       *conn
	joined     bool
	open       []int // outstanding operations, in order
	sentUs     int64 // when something was sent last
	receivedUs int64
	readUs     int64 // when a server saw it read last, also on a connection that it has left open: that is a sign of life

	respondedUs   int64     // when the session's last response arrived,
	respondedBy   *server   // from whom,
	respondedIn   zab.Epoch // and in which epoch that server was
	closeRejected bool      // the server could not close the session, and has closed the connection

	requestedMs int32 // the time-out that it has asked for last
	asks        *rand.Rand
	library     library
	pinged      bool // a ping is outstanding
	lateReads   int  // timeouts while the server was waiting for this client to read
	timerNumber int  // counts settings of the timer: an old timer does nothing

	dials    int          // counts attempts: the timer of an old one does nothing
	attempts int          // to connect, since the last one that succeeded
	next     *history.Op  // planned, not sent yet
	stopped  bool         // sends no operations any more
	silent   bool         // sends nothing any more: its session must expire
	extra    map[int]bool // operations that a nemesis sent in its name
	last     bool         // the workload is over: what is asked now is for liveness
	partners []zab.ServerID

	quietUntilUs int64 // until then it only syncs, once on each new connection (clientStall)
}

func (w *World) startClients() {
	gens := workload.Sized(w.plan.Workload, w.plan.Clients, w.plan.Operations, rand.New(rand.NewPCG(w.plan.Seed, 7)))
	for i, g := range gens {
		c := &client{w: w, id: i, gen: g, rnd: rand.New(rand.NewPCG(w.plan.Seed, uint64(100+i))), nextXid: 1}
		c.asks = rand.New(rand.NewPCG(w.plan.Seed, uint64(200+i)))
		c.library = library((w.plan.Seed + uint64(i)) % uint64(numLibraries))
		for _, m := range w.ensemble.Members() {
			c.partners = append(c.partners, m.ID)
		}
		w.clients = append(w.clients, c)
		w.after(w.between(0, 200_000), c.dial)
	}
}

func (w *World) clientLatency() int64 { return w.between(w.plan.LatencyUs[0], 2*w.plan.LatencyUs[1]) }

// dial connects to some server.
func (c *client) dial() {
	if c.silent || c.conn != nil || (c.stopped && c.session == 0) {
		return
	}
	c.dials++
	c.attempts++
	s := c.w.server(c.partners[c.w.rnd.IntN(len(c.partners))])
	if !s.up || s.faults.pausedUntil > c.w.now {
		c.redial()
		return
	}
	c.connect(s, 0)
}

// connect sends a handshake that reaches s at notBeforeUs or later.
func (c *client) connect(s *server, notBeforeUs int64) {
	c.chooseTimeout()
	number := c.w.record.Dial(history.Conn{
		Client: c.id, Server: s.id, Asked: c.session, SeenZxid: c.lastZxid, TimeoutMs: c.requestedMs,
		Patient: c.library != java || c.silent, // the timers of a frozen client stand still
	})
	c.conn = s.accept(c, number)
	c.joined = false
	c.receivedUs = c.w.now
	c.sentUs = c.w.now
	c.pinged, c.conn.inAt = false, notBeforeUs
	r := wire.ConnectRequest{LastZxidSeen: c.lastZxid, TimeoutMs: c.requestedMs, SessionID: c.session, Password: c.password, HasReadOnly: true}
	if r.Password == nil {
		r.Password = make([]byte, wire.PasswordSize)
	}
	c.send(r.Append(nil))
	c.setTimer()
}

func (c *client) redial() {
	dials := c.dials
	c.w.after(c.retryUs(), func() {
		if c.dials == dials {
			c.dial()
		}
	})
}

// send queues a frame for in-order delivery.
func (c *client) send(frame []byte) {
	conn := c.conn
	c.sentUs = c.w.now
	conn.inAt = max(c.w.now+c.w.clientLatency(), conn.inAt)
	c.w.queue.push(conn.inAt, c.w.camera.clientFrames(conn, frame, false, func() { conn.arrive(frame) }))
}

// disconnect ends the connection from the client's side.
func (c *client) disconnect() {
	conn := c.conn
	c.disconnected(conn)
	c.w.after(c.w.clientLatency(), func() {
		if conn.alive() {
			conn.s.hangUp(conn)
		}
	})
}

// hangUp closes the connection after the last frame sent, without waiting for responses.
func (c *client) hangUp() {
	conn := c.conn
	conn.inAt = max(c.w.now+c.w.clientLatency(), conn.inAt)
	c.w.queue.push(conn.inAt, conn.end)
	c.disconnected(conn)
}

// disconnected is the end of a connection as the client sees it: the outcome of what is open is not
// known.
func (c *client) disconnected(conn *conn) {
	if c.conn != conn {
		return
	}
	c.w.record.Close(conn.number)
	c.w.emit(0, "client disconnected", 0, 0, func() Step { return Step{Text: c.name(), Client: c.name()} })
	c.conn, c.joined = nil, false
	open := c.open
	c.open = nil
	for _, op := range open {
		c.done(op, nil)
	}
	c.cancelNext()
	c.redial()
}

// cancelNext drops the operation that is planned.
func (c *client) cancelNext() {
	if c.next != nil {
		c.gen.Done(c.next, nil, false)
		c.next = nil
	}
}

// receive takes bytes from the server: whole frames.
func (c *client) receive(conn *conn, b []byte) {
	for len(b) > 0 && c.conn == conn {
		n := int(binary.BigEndian.Uint32(b))
		body := b[4 : 4+n]
		b = b[4+n:]
		c.receivedUs = c.w.now
		if c.joined {
			c.handleFrame(body)
		} else {
			c.handleConnectResponse(body)
		}
	}
}

// handleConnectResponse completes the handshake.
func (c *client) handleConnectResponse(body []byte) {
	d := jute.NewDecoder(body)
	var r wire.ConnectResponse
	r.Decode(&d)
	if d.Err() != nil {
		c.w.fail("C-FIFO", c.conn.s.id, "client %d cannot decode the handshake reply: %v",
			c.id, d.Err())
		return
	}
	c.w.addToHash(uint64(c.id), uint64(r.SessionID))
	c.w.record.Join(c.conn.number, r.SessionID, r.TimeoutMs)
	if r.SessionID == 0 {
		c.w.cover.Add("client learns that its session is over")
		c.expired()
		return
	}
	c.joined, c.closeRejected = true, false
	c.attempts = 0
	c.recordResponse(c.conn.s)
	if c.session != 0 {
		c.coverTimeout(int64(r.TimeoutMs) * 1000)
		c.w.cover.Add("session goes on at another connection")
	} else {
		c.w.cover.Add("session begins")
		c.initialTimeoutUs = int64(r.TimeoutMs) * 1000
	}
	c.session = r.SessionID
	c.password = slices.Clone(r.Password)
	c.timeoutUs = int64(r.TimeoutMs) * 1000
	c.minTimeoutUs = c.timeoutUs
	c.setTimer()
	c.auth = nil
	if c.w.plan.Auth && c.id%2 == 1 {
		c.authenticate()
	}
	if !c.watches.Empty() { // before anything else is asked there
		c.w.cover.Add("watches set again")
		c.submit(c.watches.Again(c.lastZxid))
	}
	if c.w.now < c.quietUntilUs {
		c.submitExtra(history.Op{Kind: wire.OpSync, Path: "/"})
	}
	c.planNext()
}

// authenticate sends credentials. The response has a reserved xid.
func (c *client) authenticate() {
	credentials := "user" + itoa(int64(c.id)) + ":secret"
	c.auth = []zab.AuthID{{Scheme: zab.SchemeDigest, ID: tree.GenerateDigest("SHA1", credentials)}}
	r := wire.AuthRequest{Scheme: zab.SchemeDigest, Auth: []byte(credentials)}
	b := binary.BigEndian.AppendUint32(nil, uint32(0xfffffffc)) // wire.XidAuth
	c.send(r.Append(binary.BigEndian.AppendUint32(b, uint32(wire.OpAuth))))
}

// expired starts again without a session.
func (c *client) expired() {
	c.session = 0
	c.password = nil
	c.timeoutUs = 0
	c.watches = history.Watches{}
	c.disconnected(c.conn)
	c.gen.Lost()
}

// planNext plans the next operation.
func (c *client) planNext() {
	if c.next != nil || c.stopped || c.silent || !c.joined || len(c.open) >= c.w.plan.Pipeline {
		return
	}
	op, pause, ok := c.gen.Next(c.rnd)
	if !ok {
		c.stopped = true
		return
	}
	c.next = &op
	c.w.after(max(pause*c.w.plan.PauseFactor/100, c.quietUntilUs-c.w.now), func() {
		if c.next == &op {
			c.next = nil
			c.submit(op)
			c.planNext()
		}
	})
}

// submit sends an operation and returns its index in the history.
func (c *client) submit(op history.Op) int {
	xid := c.nextXid
	c.nextXid++
	n := c.w.record.Call(history.Operation{
		Client: c.id, Conn: c.conn.number, Session: c.session, Server: c.conn.s.id, Xid: xid, Auth: c.auth, Op: op,
	})
	c.w.opIndex[request{c.session, xid}] = n
	c.open = append(c.open, n)
	c.w.emit(0, "ask", c.conn.s.id, 0, func() Step { return c.opStep(n) })
	c.send(frame(xid, &op))
	return n
}

// handleFrame handles a watch event, or the response to a ping or to the oldest pending operation.
func (c *client) handleFrame(body []byte) {
	d := jute.NewDecoder(body)
	var h wire.ReplyHeader
	h.Decode(&d)
	if h.Xid != wire.XidNotification {
		c.lastZxid = max(c.lastZxid, h.Zxid)
		c.recordResponse(c.conn.s)
	}
	switch h.Xid {
	case wire.XidNotification:
		c.event(&h, &d)
		return
	case wire.XidPing:
		c.pinged = false
		c.w.record.Heard(c.conn.number, h.Zxid)
		return
	case wire.XidAuth:
		return
	}
	if len(c.open) == 0 || c.w.record.Ops[c.open[0]].Xid != h.Xid {
		c.w.fail("C-FIFO", c.conn.s.id,
			"client %d received a reply to request %d, which is not its oldest outstanding request",
			c.id, h.Xid)
		return
	}
	n := c.open[0]
	c.open = c.open[1:]
	o := &c.w.record.Ops[n]
	res := history.Result{Code: h.Code}
	if h.Code == wire.OK {
		res = history.DecodeResult(&d, &o.Op)
		if d.Err() != nil {
			c.w.fail("C-FIFO", c.conn.s.id, "client %d cannot decode the reply to %v: %v",
				c.id, o.Op.Kind, d.Err())
			return
		}
	}
	c.w.record.Return(n, h.Zxid, res)
	c.w.addToHash(uint64(c.id)<<32|uint64(h.Xid), uint64(h.Zxid)^uint64(uint32(h.Code)))
	c.w.emit(0, "answer", c.conn.s.id, 0, func() Step { return c.opStep(n) })
	c.completed(n, &res)
}

// closing reports whether the client has asked for the end of its session. A refusal, because the disk is full, leaves the end to
// the timeout, which runs since the request; only a client that comes back counts on the session again.
func (c *client) closing() bool {
	return c.closeRejected || slices.ContainsFunc(c.open, func(n int) bool { return c.w.record.Ops[n].Op.Kind == wire.OpCloseSession })
}

// done reports an operation's result to the workload; res is nil if the result is unknown.
func (c *client) done(n int, res *history.Result) {
	if o := &c.w.record.Ops[n]; o.Op.Kind != wire.OpSetWatches2 && !c.last && !c.extra[n] { // the others were not sent by the workload
		c.gen.Done(&o.Op, res, res != nil)
	}
}

func (c *client) completed(n int, res *history.Result) {
	o := &c.w.record.Ops[n]
	c.watches.Remember(&o.Op, res)
	c.done(n, res)
	c.closeRejected = c.closeRejected || (o.Op.Kind == wire.OpCloseSession && res.Code != wire.OK)
	switch {
	case o.Op.Kind == wire.OpCloseSession && res.Code == wire.OK:
		c.expired()
	case res.Code == wire.SessionExpired:
		c.disconnect() // the next handshake will confirm it
	default:
		c.planNext()
	}
}
