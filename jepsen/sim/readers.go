package sim

import (
	"math/rand/v2"

	"quoll/replica"
	"quoll/session"
	"quoll/transport/wire"
	"quoll/tree"
	"quoll/zab"
)

// Slow readers run concurrently with the clients if the plan scales the thresholds down. They crowd
// one server, with or without a leader, and take their responses one piece at a time, so their views
// outlive transactions and compactions. A response must show the tree as it was when the server
// handled the request (C-READ). They have no network, and their own random numbers.

const (
	numReaders      = 4
	firstReaderConn = session.ConnID(2) << 40
)

// readers are the slow readers of a run.
type readers struct {
	w      *World
	rnd    *rand.Rand
	all    []*reader
	conns  session.ConnID // opened so far
	target *server        // of new connections
}

// reader is one of them. It has one connection for each request.
type reader struct {
	*readers
	s       *server // nil without a connection
	process int
	conn    *replica.Conn

	request  readRequest
	expected string
	out      *replica.Outgoing // nil until the response has been taken
	received []byte
}

func (r *readers) start(w *World) {
	if w.plan.ScaleDown == 0 {
		return
	}
	r.w, r.rnd = w, rand.New(rand.NewPCG(w.plan.Seed, 301))
	for range numReaders {
		r.all = append(r.all, &reader{readers: r})
	}
}

// step lets some reader act, now and then.
func (r *readers) step() {
	if len(r.all) == 0 || r.w.faultsOver {
		return
	}
	if i := r.rnd.IntN(6 * len(r.all)); i < len(r.all) {
		r.all[i].act()
	}
}

// finish ends the readers.
func (r *readers) finish() {
	for _, d := range r.all {
		d.disconnect()
	}
	r.all = nil
}

func (d *reader) connected() bool { return d.s != nil && d.s.up && d.s.process == d.process }

func (d *reader) act() {
	switch {
	case !d.connected():
		d.disconnect()
		d.connect()
	case d.rnd.IntN(100) == 0:
		d.evict()
	case d.conn.Paused():
		d.expected = d.request.expect(d.s.peer, d.conn.Session)
		d.s.peer.Resume(d.conn)
	case d.out == nil:
		out := d.s.peer.Take(d.conn, nil)
		d.out = &out
		if out.Streaming() > 0 {
			d.w.cover.Add(d.request.streamed())
		}
	default:
		d.read()
	}
}

// connect opens a connection and sends a request. The reader borrows a session, which gives it
// ephemerals to list, without telling the leader.
func (d *reader) connect() {
	if d.target == nil || !d.target.up || d.rnd.IntN(50) == 0 {
		d.target = d.w.servers[d.rnd.IntN(len(d.w.servers))]
	}
	s := d.target
	if !s.up {
		return
	}
	id := largestSession(s.peer.Tree())
	if id == 0 {
		return
	}
	d.conns++
	d.s, d.process = s, s.process
	d.conn = &replica.Conn{ID: firstReaderConn + d.conns, Account: &account{pool: s.pool}}
	hello := wire.ConnectRequest{SessionID: id, Password: make([]byte, wire.PasswordSize)}
	h := s.peer.Handle(d.conn, hello.Append(nil))
	h.Revalidation.Valid = true
	s.peer.Settle(d.conn, &replica.Response{Ticket: h.Ticket, Revalidation: &h.Revalidation})
	if d.w.plan.KeeperExtensions && !s.pool.short() {
		flags := wire.PathWatchRequest{Path: []byte("/keeper/feature_flags")}
		d.send(wire.OpGetData, flags.Append)
	}
	d.conn.Discard() // those responses

	d.request = newReadRequest(d.rnd, s.peer.Tree(), d.conn.KeeperClient())
	d.expected = d.request.expect(s.peer, id)
	d.send(d.request.op, d.request.append)
}

// largestSession returns the session with the longest list of ephemerals, or 0 if there is none.
func largestSession(t *tree.Tree) (id zab.SessionID) {
	most := -1
	t.EachSession(func(s *tree.Session) bool {
		if s.EphemeralBytes > most {
			id, most = s.ID, s.EphemeralBytes
		}
		return true
	})
	return id
}

func (d *reader) send(op wire.Op, body func([]byte) []byte) {
	d.s.peer.Handle(d.conn, wire.AppendRequest(nil, 1, op, body)[wire.LengthSize:])
}

// read takes a few pieces of the response, and checks it at its end.
func (d *reader) read() {
	for range 1 + d.rnd.IntN(8) {
		piece := d.out.Next()
		d.received = append(d.received, piece...)
		if len(piece) > 0 {
			continue
		}
		if got := d.request.describe(d.received); got != d.expected {
			d.w.fail("C-READ", d.s.id, "a slow reader's %v returned\n%s\nbut the tree had\n%s",
				d.request.op, short(firstDifference(got, d.expected)), short(firstDifference(d.expected, got)))
		}
		d.disconnect()
		return
	}
}

func (d *reader) evict() {
	if d.out != nil && d.out.Streaming() > 0 {
		d.w.cover.Add("reader evicted during a stream")
	}
	d.conn.End(refusedEvicted)
	d.conn.Discard()
	d.disconnect()
}

func (d *reader) disconnect() {
	if d.connected() {
		d.s.peer.Drop(d.conn)
		if d.out != nil {
			d.out.Drop()
		}
	}
	d.s, d.out = nil, nil
	d.received = d.received[:0]
}
