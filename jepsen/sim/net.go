package sim

import (
	"slices"

	"quoll/election"
	"quoll/internal/server/storage"
	"quoll/replica"
	"quoll/zab"
)

// network connects the servers. It has links for Zab, with the guarantees of package transport, and
// the election's mesh, which guarantees nothing.
type network struct {
	w          *World
	directions [][]direction // from, to; by index
	links      []*link       // of which an end may still hear something
}

// direction is the one-way path from one server to another.
type direction struct {
	lanes      [2]lane
	delay      *delay // nil unless a scenario sets it
	pipe       *pipe  // the same
	refused    bool   // new links cannot be dialed in this direction, as with a closed port
	dropsVotes int    // notifications are lost, links live
	slow       int64  // µs more than usual
	slowTo     int64  // until
	lateUntil  int64  // until when a fault has held something up on the links
	connected  bool   // the receiver takes the sender for connected
	meshDue    bool
	stale      bool                   // of a process that is gone
	last       *election.Notification // sent again on a new connection
	next       *election.Notification // newest wins: what has not left yet
	lastVote   int64                  // when the last notification arrives: they keep their order
}

// lane is the part of a direction that carries either links or the election mesh.
type lane struct {
	blocked int      // number of faults blocking it; bytes wait, and neither side is notified
	parked  []func() // what arrived meanwhile
}

// The lanes of a way.
const (
	linkLane = iota
	meshLane
)

// link is a connection between two processes. End 0 dialed.
type link struct {
	ends [2]end
}

// end is one side of a link.
type end struct {
	link    *link
	side    int
	s       *server
	process int
	id      zab.LinkID
	open    bool // this side has neither closed it nor heard that it is down
	down    bool // this side has been notified that nothing more will arrive
	queue   []item
	busy    bool  // an item is being written
	lastAt  int64 // when the last byte so far arrives
}

// unnoticedCut is a link to a leader that has been reset without the learner's knowledge.
type unnoticedCut struct {
	incarnation uint64 // of the learner
	until       int64
}

// item is what waits to be written: a message, or a stream from the log or a snapshot.
type item struct {
	msg     *zab.Message
	history zab.Range
	number  int64
}

func (n *network) init(w *World) {
	n.w = w
	count := len(w.ensemble.Members()) + 1 // with the twin
	n.directions = make([][]direction, count)
	for i := range n.directions {
		n.directions[i] = make([]direction, count)
	}
}

func (n *network) direction(from, to zab.ServerID) *direction { return &n.directions[from-1][to-1] }

func (v *direction) late(until int64) { v.lateUntil = max(v.lateUntil, until) }

// recordOutage records that a link delivers nothing until the given time, possibly undetected.
func (n *network) recordOutage(l *link, until int64) {
	a, b := l.ends[0].s.address, l.ends[1].s.address
	n.direction(a, b).late(until)
	n.direction(b, a).late(until)
}

// latency samples the delay of a message.
func (n *network) latency(from, to zab.ServerID) int64 {
	w := n.w
	us := w.between(w.plan.LatencyUs[0], w.plan.LatencyUs[1])
	if d := n.direction(from, to).delay; d != nil {
		us = d.sample(w)
	}
	if w.chance(w.plan.Hiccups) {
		us += w.between(0, 50*w.plan.LatencyUs[1])
		n.direction(from, to).late(w.now + us)
	}
	if p := n.direction(from, to); p.slowTo > w.now {
		us += w.between(0, p.slow)
	}
	return us
}

// arrive calls do at a time, or when the lane is open again if that is later.
func (n *network) arrive(which int, from, to zab.ServerID, at int64, do func()) {
	n.w.queue.push(at, func() {
		if l := &n.direction(from, to).lanes[which]; l.blocked > 0 {
			l.parked = append(l.parked, do)
			return
		}
		do()
	})
}

// block holds back everything on a lane from one server to another, until as many unblocks.
func (n *network) block(which int, from, to zab.ServerID) {
	if from != to {
		n.direction(from, to).lanes[which].blocked++
	}
}

func (n *network) unblock(which int, from, to zab.ServerID) {
	if from == to {
		return
	}
	l := &n.direction(from, to).lanes[which]
	l.blocked = max(0, l.blocked-1)
	if l.blocked > 0 {
		return
	}
	n.direction(from, to).late(n.w.now)
	parked := l.parked
	l.parked = nil
	for _, do := range parked {
		do()
	}
}

// reachable reports whether a connection between two servers can be made now.
func (n *network) reachable(which int, a, b *server) bool {
	return a.up && b.up && !a.faults.wrongMembers && !b.faults.wrongMembers &&
		n.direction(a.address, b.address).lanes[which].blocked == 0 && n.direction(b.address, a.address).lanes[which].blocked == 0
}

// ---- links ----

const dialPauseUs = 20_000

// connect dials until there is a link or something else is asked for.
func (n *network) connect(s *server, leader zab.ServerID) {
	dialing := &dial{server: leader}
	s.dialing = dialing
	n.tryDial(s, dialing, n.latency(s.address, s.resolve(leader).address))
}

func (n *network) disconnect(s *server) { s.dialing = nil }

// dial is one Connect; its address is its identity.
type dial struct{ server zab.ServerID }

func (n *network) tryDial(s *server, d *dial, in int64) {
	n.w.after(in+s.schedulingDelay(linkTask), s.alive(func() {
		if s.dialing != d {
			return
		}
		if to := s.resolve(d.server); n.reachable(linkLane, s, to) && !n.direction(s.address, to.address).refused {
			s.dialing = nil
			n.linkUp(s, to)
			return
		}
		n.tryDial(s, d, n.w.between(dialPauseUs/4, dialPauseUs))
	}))
}

func (n *network) linkUp(from, to *server) {
	l := &link{}
	for i, s := range []*server{from, to} {
		n.w.lastLink++
		l.ends[i] = end{link: l, side: i, s: s, process: s.process, id: n.w.lastLink, open: true}
	}
	n.links = append(n.links, l)
	n.w.cover.Add("link made")
	from.post(input{Kind: replica.LinkIsUp, Link: l.ends[0].id, Server: to.id, Yes: true})
	at := n.w.now + n.latency(from.address, to.address)
	l.ends[0].lastAt, l.ends[1].lastAt = at, n.w.now // messages arrive after the connection does
	n.arrive(linkLane, from.address, to.address, at, func() {
		e := &l.ends[1]
		if e.alive() {
			to.post(input{Kind: replica.LinkIsUp, Link: e.id, Server: from.id})
		}
	})
}

// alive reports whether the process that had this end still has it open.
func (e *end) alive() bool { return e.open && e.s.up && e.s.process == e.process }

// receives reports whether what arrives is still handed to the process: also for a link that its Replica
// has closed a moment ago (N4).
func (e *end) receives() bool { return !e.down && e.s.up && e.s.process == e.process }

func (e *end) other() *end { return &e.link.ends[1-e.side] }

func (n *network) find(s *server, id zab.LinkID) *end {
	for _, l := range n.links {
		for i := range l.ends {
			if e := &l.ends[i]; e.id == id && e.s == s && e.process == s.process {
				return e
			}
		}
	}
	return nil
}

// send queues a message, then the history that comes with it.
func (n *network) send(s *server, env zab.Envelope) {
	e := n.find(s, env.Link)
	if e == nil || !e.open {
		return
	}
	if env.Msg != nil {
		n.w.messages++
		n.w.emit(s.id, "send", e.other().s.id, n.w.messages, func() Step { return messageStep(env.Msg, env.History) })
		n.coverSend(env)
		n.checkUnderstood(e, env.Msg)
		n.w.checkFence(e, env.Msg)
		e.queue = append(e.queue, item{msg: env.Msg, number: n.w.messages})
	}
	if env.History.To != 0 {
		n.w.cover.Add("history from the log")
		e.queue = append(e.queue, item{history: env.History})
	}
	n.write(e)
}

// write puts what is queued on the wire, in order.
func (n *network) write(e *end) {
	for !e.busy && len(e.queue) > 0 && e.alive() {
		it := e.queue[0]
		e.queue = e.queue[1:]
		switch {
		case it.msg == nil:
			n.writeHistory(e, it.history)
		case it.msg.Kind == zab.Snap:
			n.writeSnapshot(e, it)
		default:
			n.enqueueDelivery(e, it.msg, it.number)
		}
	}
}

// arrival samples the arrival time of a message sent now, preserving FIFO order.
func (n *network) arrival(e *end) int64 {
	return max(n.w.now+n.latency(e.s.address, e.other().s.address), e.lastAt)
}

// enqueueDelivery queues a message for in-order delivery.
func (n *network) enqueueDelivery(e *end, m *zab.Message, number int64) {
	o := e.other()
	at := n.carry(e, m.Kind, wireBytes(m))
	e.lastAt = at
	own := *m // the receiver owns it
	n.arrive(linkLane, e.s.address, o.s.address, at, n.w.traffic.onLink(e, m, at, func() {
		if !o.open {
			n.w.cover.Add("message for a link that is gone")
		}
		if o.receives() {
			if own.Kind == zab.AckEpoch {
				storage.AttachOwnTxn(o.s.log, &own)
			}
			o.s.post(input{Kind: replica.MessagesCame, Link: o.id, Server: e.s.id, Messages: []*zab.Message{&own}, number: number})
		}
	}))
}

// writeHistory reads a stretch of the log when its turn comes. A log that cannot give it ends the
// link.
func (n *network) writeHistory(e *end, r zab.Range) {
	err := e.s.log.Read(r.From, r.To, func(txns []zab.Txn) error {
		for len(txns) > 0 {
			k := int(n.w.between(1, int64(min(len(txns), 16))))
			m := &zab.Message{Kind: zab.Proposal}
			for _, t := range txns[:k] {
				m.Txns = append(m.Txns, zab.Txn{Zxid: t.Zxid, Data: slices.Clone(t.Data)})
			}
			n.enqueueDelivery(e, m, 0)
			txns = txns[k:]
		}
		return nil
	})
	if e.s.crashPoint() {
		return
	}
	if err != nil {
		n.w.cover.Add("history is not in the log any more")
		n.cut(e.link)
	}
}

// writeSnapshot sends the file in pieces that take time; both sides hear that the link is alive.
// Later messages on the link wait for it.
func (n *network) writeSnapshot(e *end, it item) {
	file, err := readSnapshot(e.s, it.msg.Zxid)
	if e.s.crashPoint() {
		return
	}
	if err != nil {
		n.w.cover.Add("snapshot to be sent is gone")
		n.cut(e.link)
		return
	}
	e.busy = true
	n.writePiece(e, it, file, int(n.w.between(0, n.w.plan.SnapPieces)))
}

func (n *network) writePiece(e *end, it item, file []byte, pieces int) {
	o := e.other()
	n.w.after(n.latency(e.s.address, o.s.address), func() {
		switch {
		case !e.alive() || !o.alive():
			if o.alive() { // what has arrived is half a snapshot: the receiver must drop it
				n.half(o, it.msg.Zxid, file)
			}
		case n.direction(e.s.address, o.s.address).lanes[linkLane].blocked > 0:
			n.writePiece(e, it, file, pieces)
		case pieces > 0:
			e.s.post(input{Kind: replica.LinkMoves, Link: e.id})
			o.s.post(input{Kind: replica.LinkMoves, Link: o.id})
			n.writePiece(e, it, file, pieces-1)
		default:
			e.busy = false
			n.snapshotArrives(e, it, file)
			n.write(e)
		}
	})
}

func (n *network) half(o *end, z zab.Zxid, file []byte) {
	n.w.cover.Add("half a snapshot received")
	n.w.checkCounts["R10"]++
	cut := n.w.rnd.IntN(len(file))
	err := o.s.receiveSnapshot(z, int64(len(file)), file[:cut])
	switch {
	case o.s.fault.Stopped():
		o.s.crash(o.s.faults.crashPower)
	case o.s.log.Err() != nil:
		o.s.fail(o.s.log.Err())
	case err == nil:
		n.w.fail("R10", o.s.id, "%d of %d bytes of the snapshot of %v were accepted as complete",
			cut, len(file), z)
	}
}

// snapshotArrives stores the snapshot on the receiver, outside its loop, and then notifies the
// loop.
func (n *network) snapshotArrives(e *end, it item, file []byte) {
	o := e.other()
	at := n.carry(e, zab.Snap, len(file))
	e.lastAt = at + o.s.schedulingDelay(linkTask)
	n.arrive(linkLane, e.s.address, o.s.address, at, n.w.traffic.onLink(e, it.msg, at, func() {
		if !o.receives() {
			return
		}
		err := o.s.receiveSnapshot(it.msg.Zxid, int64(len(file)), file)
		switch {
		case o.s.fault.Stopped():
			o.s.crash(o.s.faults.crashPower)
		case o.s.log.Err() != nil:
			o.s.fail(o.s.log.Err())
		case err != nil:
			n.w.cover.Add("snapshot could not be stored")
			n.cut(e.link)
			o.down = true // nothing that was sent after a gap may arrive
		default:
			own := *it.msg
			n.w.cover.Add("snapshot received")
			o.s.post(input{Kind: replica.MessagesCame, Link: o.id, Server: e.s.id, Messages: []*zab.Message{&own}, number: it.number})
		}
	}))
}

// hangUp closes a link from one side. The Replica has forgotten it already. The other side hears of the end after
// what was sent before.
func (n *network) hangUp(s *server, id zab.LinkID) {
	e := n.find(s, id)
	if e == nil || !e.open {
		return
	}
	e.shut()
	n.w.after(n.latency(s.address, s.address), e.closeDown)
	n.linkDownAt(e.other(), n.arrival(e))
	n.pruneLinks(e.link)
}

// linkDownAt has one side learn at some time that its link is down.
func (n *network) linkDownAt(e *end, at int64) {
	n.arrive(linkLane, e.other().s.address, e.s.address, at, func() {
		if e.alive() {
			e.shut()
			e.closeDown()
			n.pruneLinks(e.link)
		}
	})
}

// shut closes an end and discards its unsent messages.
func (e *end) shut() { e.open, e.queue = false, nil }

// closeDown reports to the process that a link is down.
func (e *end) closeDown() {
	if e.receives() {
		e.down = true
		e.s.post(input{Kind: replica.LinkIsDown, Link: e.id})
	}
}

// cut resets a link: each direction loses a suffix of the messages in flight, and the two ends
// detect it independently.
func (n *network) cut(l *link) {
	n.w.cover.Add("link broken")
	for i := range l.ends {
		e := &l.ends[i]
		if !e.alive() {
			continue
		}
		late := n.latency(e.s.address, e.s.address)
		if n.w.chance(n.w.plan.HalfOpen) {
			n.w.cover.Add("half-open link")
			late += n.w.between(0, n.w.plan.TickUs*int64(n.w.plan.SyncTicks)/2)
			n.recordOutage(l, n.w.now+late)
			if e.side == 0 {
				e.s.unnoticedCut = unnoticedCut{e.s.peer.Zab().Incarnation(), n.w.now + late}
			}
		}
		e.shut()
		e.down = !n.w.chance(500) // half of the time something that is in flight still arrives
		n.w.after(late, e.s.alive(func() { e.s.post(input{Kind: replica.LinkIsDown, Link: e.id}) }))
	}
	n.pruneLinks(l)
}

// pruneLinks drops links of which both ends are gone.
func (n *network) pruneLinks(l *link) {
	if l.ends[0].alive() || l.ends[1].alive() {
		return
	}
	n.links = slices.DeleteFunc(n.links, func(o *link) bool { return o == l })
}

// processGone closes the connections of a process that has ended. After a power loss, the peers
// notice only by a timeout, or when the machine is back.
func (n *network) processGone(s *server, power bool) {
	s.dialing = nil
	for _, l := range slices.Clone(n.links) {
		for i := range l.ends {
			e := &l.ends[i]
			if e.s != s || !e.open {
				continue
			}
			e.shut()
			late := n.latency(s.address, e.other().s.address)
			if power && n.w.chance(n.w.plan.HalfOpen) {
				n.w.cover.Add("silent death")
				late += n.w.between(0, 2*n.w.plan.TickUs*int64(n.w.plan.SyncTicks))
				n.recordOutage(l, n.w.now+late)
			}
			n.linkDownAt(e.other(), max(n.w.now+late, e.lastAt))
		}
		n.pruneLinks(l)
	}
	for _, o := range n.w.machines() {
		if o.id != s.id {
			way := n.direction(s.address, o.address)
			way.next = nil
			way.last = nil
			way.stale = true
			n.updateMesh(o.address, s.address, n.latency(s.address, o.address))
			n.direction(o.address, s.address).connected = false
		}
	}
}
