package sim

import (
	"encoding/binary"
	"math/rand/v2"

	"quoll/jepsen/history"
	"quoll/replica"
	"quoll/session"
	"quoll/transport/jute"
	"quoll/transport/wire"
	"quoll/transport/wire/replay"
	"quoll/zab"
)

// Watchers that resume (package replay) run concurrently with the clients. They read slowly, leave
// servers between any two frames, and record what they get as a history.Stream. They have read-only
// sessions, no network and their own random numbers, so that they do not change the course of a
// run.

// firstResumerConn is above the IDs of the clients' connections.
const firstResumerConn = session.ConnID(1) << 40

// fullHistory is a Config.WatchHistory that no run exceeds.
const fullHistory = 100_000

// watchHistory returns this process's Config.WatchHistory, which may be small or 0.
func (s *server) watchHistory() int {
	return [...]int{0, 12, fullHistory, fullHistory, fullHistory}[(s.w.plan.Seed+s.bootID>>32)%5]
}

// resumers are the resuming watchers of a run.
type resumers struct {
	w     *World
	rnd   *rand.Rand
	all   []*resumer
	conns session.ConnID // opened so far
}

// resumer is one of them.
type resumer struct {
	*resumers
	stream  history.Stream // its events so far, if tracked
	cursor  replay.Cursor
	tracked bool

	s       *server // nil without a connection
	process int
	conn    *replica.Conn
	unread  []byte
	live    bool // its watch is set
	paged   bool // pings may pass between the pages of its replay
}

func (r *resumers) start(w *World) {
	r.w, r.rnd = w, rand.New(rand.NewPCG(w.plan.Seed, 300))
	for i, watch := range []history.Stream{{Path: "/", Recursive: true}, {Path: "/w/a", Recursive: true}, {Path: "/w"}} {
		watch.Client = len(w.clients) + i
		r.all = append(r.all, &resumer{resumers: r, stream: watch})
	}
}

// step lets some watcher act, now and then.
func (r *resumers) step() {
	if len(r.all) == 0 {
		return
	}
	if i := r.rnd.IntN(12 * len(r.all)); i < len(r.all) {
		r.all[i].act()
	}
}

// finish records the streams and ends the watchers.
func (r *resumers) finish() {
	for _, f := range r.all {
		f.endStream()
		f.disconnect()
	}
	r.all = nil
}

// conn returns the connection with this ID if it is a watcher's, and otherwise nil.
func (r *resumers) conn(id session.ConnID) *replica.Conn {
	for _, f := range r.all {
		if f.s != nil && f.conn.ID == id {
			return f.conn
		}
	}
	return nil
}

// leave disconnects the watchers of a server that is about to install a snapshot.
func (r *resumers) leave(s *server) {
	for _, f := range r.all {
		if f.s == s {
			f.disconnect()
		}
	}
}

func (f *resumer) connected() bool { return f.s != nil && f.s.up && f.s.process == f.process }

func (f *resumer) disconnect() {
	if f.connected() {
		f.s.peer.Drop(f.conn)
	}
	f.s = nil
	f.unread = nil
	f.live = false
}

func (f *resumer) act() {
	switch n := f.rnd.IntN(20); {
	case !f.connected():
		f.disconnect()
		if n < 4 {
			f.connect(f.w.servers[f.rnd.IntN(len(f.w.servers))])
		}
	case n == 0:
		f.disconnect()
	case n == 1:
		f.send(wire.XidPing, wire.OpPing, nil)
	default:
		f.read(1 + f.rnd.IntN(40))
	}
}

// connect opens a connection if s serves and, as after a sync, has caught up with the watcher.
func (f *resumer) connect(s *server) {
	if !s.up || !s.gate || (f.tracked && int64(s.peer.Tree().Applied()) < f.cursor.Zxid) {
		return
	}
	f.conns++
	f.s, f.process = s, s.process
	f.conn = &replica.Conn{ID: firstResumerConn + f.conns, ReadOnly: true, OutLimit: 1 + f.rnd.IntN(400)}
	f.conn.Account = &account{pool: s.pool, watchLimit: ampleBytes}
	hello := wire.ConnectRequest{Password: make([]byte, wire.PasswordSize), ReadOnly: true, HasReadOnly: true}
	s.peer.Handle(f.conn, hello.Append(nil))
	f.conn.Discard() // the response
	if !f.tracked {
		f.cursor = replay.Cursor{Zxid: int64(s.peer.Tree().Applied())}
		f.stream.After = f.cursor.Zxid
		f.stream.Through = f.cursor.Zxid
		f.stream.Events = nil
		f.tracked = true
	}
	if f.cursor.Index > 0 {
		f.w.cover.Add("watch resumes inside a transaction")
	}
	f.paged = f.conns%2 == 0
	f.requestReplay()
}

func (f *resumer) requestReplay() {
	f.cursor.Rewind()
	request := f.cursor.Request(replay.MinTag)
	if f.paged {
		request.Limit, request.Paged = int32(f.conn.OutLimit), true
	}
	if f.stream.Recursive {
		request.Recursive = []string{f.stream.Path}
	} else {
		request.Persistent = []string{f.stream.Path}
	}
	f.send(1, replay.Op, request.Append)
	f.send(wire.XidPing, wire.OpPing, nil)
}

func (f *resumer) send(xid zab.Xid, op wire.Op, body func([]byte) []byte) {
	f.s.peer.Handle(f.conn, wire.AppendRequest(nil, xid, op, body)[wire.LengthSize:])
}

// read handles up to n frames.
func (f *resumer) read(n int) {
	if len(f.unread) == 0 {
		if f.conn.Replaying() {
			f.w.cover.Add("replay waits for its client")
		}
		f.s.peer.Resume(f.conn)
		out := f.s.peer.Take(f.conn, nil)
		for part := out.Next(); len(part) > 0; part = out.Next() {
			f.unread = append(f.unread, part...)
		}
	}
	for ; n > 0 && len(f.unread) > 0; n-- {
		end := wire.LengthSize + int(binary.BigEndian.Uint32(f.unread))
		d := jute.NewDecoder(f.unread[wire.LengthSize:end])
		f.unread = f.unread[end:]
		f.handleFrame(&d)
	}
}

func (f *resumer) handleFrame(d *jute.Decoder) {
	var h wire.ReplyHeader
	h.Decode(d)
	switch {
	case h.Xid == wire.XidNotification:
		var e wire.WatcherEvent
		e.Decode(d)
		f.handleEvent(&e, h.Zxid)
	case h.Xid != wire.XidPing:
		f.handleResponse(d.Rest(), h.Zxid)
	case f.live:
		f.cursor.Advance(h.Zxid)
		f.stream.Through = f.cursor.Zxid
	case !f.paged:
		f.w.fail("C-WATCH1", f.s.id, "a reply at %v overtook the events of a resuming watch", zab.Zxid(h.Zxid))
	}
}

func (f *resumer) handleEvent(e *wire.WatcherEvent, zxid int64) {
	if zxid == replay.GapZxid {
		f.w.cover.Add("watch cannot resume: access revoked")
		f.startOver()
		return
	}
	before := f.cursor.Position
	switch f.cursor.Next(zxid, e.Type, string(e.Path)) {
	case replay.Deliver:
		f.stream.Events = append(f.stream.Events, history.StreamEvent{Zxid: zxid, Type: e.Type, Path: string(e.Path)})
		f.stream.Through = max(f.stream.Through, zxid-1)
	case replay.Gap: // its identities never change
		f.w.fail("C-WATCH3", f.s.id, "a replay differs from the events that the watch had received up to %v", before)
	case replay.Skip:
		if f.live || before.Index == 0 {
			f.w.fail("C-WATCH2", f.s.id, "a watch that resumed at %v received an event of %v again", before, zab.Zxid(zxid))
		}
	}
}

func (f *resumer) handleResponse(body []byte, zxid int64) {
	response, supported := replay.DecodeResponse(body)
	from := f.cursor.Position
	switch {
	case !supported: // a client would start over, but another server lets the stream go on
		f.w.cover.Add("watch cannot resume: no history")
		f.disconnect()
	case response.PageEnd != 0 && f.cursor.Resume(response, response.PageEnd):
		f.w.cover.Add("replay continues with another page")
		f.stream.Through = response.PageEnd
		f.requestReplay()
	case response.PageEnd == 0 && f.cursor.Resume(response, zxid):
		f.w.cover.Add("watch resumes")
		f.live, f.stream.Through = true, zxid
	case f.s.watchHistory() == fullHistory && from.Zxid > int64(f.s.historyBase) && from.History == response.History:
		f.w.fail("C-WATCH3", f.s.id, "calls %v too old, although it has applied everything since %v", from, f.s.historyBase)
	default:
		f.w.cover.Add("watch cannot resume: too old")
		f.startOver()
	}
}

func (f *resumer) startOver() {
	f.endStream()
	f.disconnect()
}

func (f *resumer) endStream() {
	if f.tracked {
		f.w.record.Streams = append(f.w.record.Streams, f.stream)
	}
	f.tracked = false
}
