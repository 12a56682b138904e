package sim

import (
	"quoll/jepsen/history"
	"quoll/transport/wire"
	"quoll/zab"
)

// A healed core must do more than respond to each request: a slow server that it does not need must
// not slow it down (L-FLOW), and it must free what it no longer needs (L-MEM).

const (
	flowWrites  = 10      // writes over which the pace is measured
	flowSlow    = 40      // factor by which one voter's disk is slowed down
	flowFactor  = 4       // factor by which that may slow down the core, since latencies are random
	flowGraceUs = 200_000 // plus this, for a pause that the core did not cause
)

// checkPace compares a client's write rate with healthy disks and with a slow disk on a voter that
// the quorum does not need.
func (w *World) checkPace() bool {
	slow, c := w.spareVoter()
	if slow == nil {
		return true
	}
	w.cover.Add("pace measured with a slow voter")
	since := w.now
	well, ok := w.timeWrites(c)
	if !ok {
		return w.violation == nil
	}
	slow.faults.slowDisk = flowSlow
	with, ok := w.timeWrites(c)
	for epoch, r := range w.terms { // an epoch may have ended meanwhile
		r.slowDisk = r.slowDisk || (r.leader == slow && r.at >= since)
		w.terms[epoch] = r
	}
	slow.faults.slowDisk = 0
	slow.disk.startSync()
	w.checkCounts["L-FLOW"]++
	if most := well*flowFactor + flowGraceUs; ok && with > most {
		w.fail("L-FLOW", slow.id, "%d writes take %d ms with a slow disk on a server outside the "+
			"quorum, but %d ms without",
			flowWrites, with/1000, well/1000)
	}
	return w.violation == nil
}

// spareVoter returns a voter that the quorum of the core does not need, and a client to time.
func (w *World) spareVoter() (*server, *client) {
	// A slow disk is hidden even from its own clients (R16), unless the backlog is tiny, the epochs
	// are short or an fsync comes near syncLimit.
	p := &w.plan
	hidden := !p.ApplyWhenDurable && p.TxnBytes == 0 && p.MaxCounter == 0 &&
		2*flowSlow*p.FsyncUs[1] < int64(p.SyncTicks)*p.TickUs
	for _, s := range w.servers {
		var rest zab.Set
		for _, o := range w.servers {
			if o != s && w.core.Has(o.id) && o.peer.Zab().Role() != zab.Observing { // a voter that lost its disk does not vote yet
				rest.Add(o.id)
			}
		}
		if (s == w.leader() && !hidden) || !w.core.Has(s.id) || !w.members().IsVoter(s.id) || !w.members().Quorum(rest) {
			continue
		}
		for _, c := range w.clients {
			if c.joined && (c.conn.s == s) == hidden && w.core.Has(c.conn.s.id) {
				return s, c
			}
		}
	}
	return nil, nil
}

// timeWrites returns how long a client takes to write so many times, one after the other; false when its
// connection ends meanwhile.
func (w *World) timeWrites(c *client) (us int64, ok bool) {
	begin := w.now
	for range flowWrites {
		conn := c.conn
		if conn == nil || !c.joined {
			return 0, false
		}
		n := c.submit(history.Op{Kind: wire.OpCreate, Path: "/flow", ACL: wire.OpenACL})
		known := func() bool { return w.record.Ops[n].Known() || c.conn != conn }
		if !w.await(electUs, "L-OPS", "a write to the healed core is answered", known) || !w.record.Ops[n].Known() {
			return 0, false
		}
		us = w.record.Ops[n].Return.At - begin
	}
	return us, true
}

// checkEmptyQueues checks that all queues of the core are empty once every request has completed
// (L-MEM).
func (w *World) checkEmptyQueues() bool {
	return w.await(settleUs, "L-MEM", "all queues in the core are empty", func() bool {
		for _, s := range w.servers {
			if w.core.Has(s.id) && !s.queuesEmpty() {
				return false
			}
		}
		return true
	})
}

func (s *server) queuesEmpty() bool {
	if !s.up {
		return false
	}
	bytes, asks := s.peer.Backlog()
	proposed, _ := s.peer.Zab().Outstanding()
	held := bytes + asks + s.peer.Open() + proposed + len(s.writes) + len(s.staged) + len(s.dirty)
	held += s.pool.references
	if views := s.views.held; views > 1 || !s.snaps.busy { // a snapshot may hold one
		held += views
	}
	for _, c := range s.conns {
		held += c.Waiting() + c.Unread() + len(c.frames)
	}
	return held == 0
}
