package zabtest

import (
	"slices"

	"quoll/zab"
)

// host runs one Peer as a server does: it owns the disk and the tree, and performs the Actions. It
// refers to no other server, so a search can copy it. Scripts, randomized tests and the search all
// use it.
type host struct {
	id    zab.ServerID
	setup *setup
	list  string // the voters in its configuration file, as letters, or standalone
	disk  store

	isTwin bool // see twin.go

	// The process; all zero while it is down.
	peer     *zab.Peer
	running  string    // the list with which it started
	tree     []zab.Txn // all applied transactions
	held     []heldEnvelope
	dialing  zab.ServerID
	synced   int // records of this process that are durable
	reported int // and how many of them the Peer knows of
	batched  bool
	backlog  bool // this turn is DeliverBacklog, for which a server has no waiting clients
	out      zab.Actions
}

// heldEnvelope is an AfterSync message that waits until some number of records is durable.
type heldEnvelope struct {
	records int
	env     zab.Envelope
}

// frame is a message on a link, with the file if it is a snapshot.
type frame struct {
	msg  zab.Message
	file []zab.Txn
}

// hostEnv carries a host's messages and observes its turns.
type hostEnv interface {
	// beginTurn is called before the actions are performed.
	beginTurn(out *zab.Actions)
	// send transmits host.frames(env). afterSync is true if env has waited for the disk.
	send(env zab.Envelope, afterSync bool)
	// installed is called when a snapshot has replaced the tree.
	installed(z zab.Zxid)
	// endTurn is called when only Close and Barriers are left to perform.
	endTurn(out *zab.Actions)
	// logSynced is called when records have become durable, before the Peer knows.
	logSynced()
}

// wipe gives a host that is down an empty disk.
func (h *host) wipe() { h.disk = store{durable: logState{maybeWiped: h.setup.dynamic()}} }

// start starts a process and returns the state that it recovered.
func (h *host) start(silent bool) zab.State {
	st := h.disk.recover()
	st.Silent = st.Silent || silent
	h.disk.durable.silent = st.Silent
	h.tree, h.running = h.disk.snapshot(st.Snapshot), h.list
	if m := h.setup.lastMembership(h.tree); m != nil {
		st.Membership = m.Text
	}
	cfg := h.setup.config(h.id, h.list)
	h.migrate(&cfg, &st)
	// Only a standalone server's data needs the note. Omitting it elsewhere saves the search
	// states.
	if m := h.setup.lastMembership(slices.Concat(h.tree, st.Tail)); m != nil && m.Alone {
		cfg.HadPeers = h.disk.hadPeers
	}
	h.peer, h.disk.hadPeers = zab.New(cfg, st), len(cfg.Ensemble.Voters()) > 1
	h.peer.Allow(h.setup.permit())
	return st
}

// crash ends the process. The first keep unsynced records survive.
func (h *host) crash(keep int) {
	h.disk.unsynced = h.disk.unsynced[:keep]
	if h.disk.table.first {
		h.disk.table.beforeSync(keep)
	}
	h.disk.table = table{stored: h.disk.table.stored}
	*h = host{id: h.id, setup: h.setup, list: h.list, disk: h.disk, isTwin: h.isTwin}
}

// turn runs one input and performs the resulting actions.
func (h *host) turn(w hostEnv, input func(*zab.Peer, *zab.Actions)) {
	input(h.peer, &h.out)
	if h.batched {
		return
	}
	h.peer.Flush(&h.out)
	h.perform(w)
	h.backlog = h.peer.Backlogged()
	if h.backlog {
		h.peer.DeliverBacklog(&h.out)
		h.perform(w)
		h.backlog = false
	}
	if h.setup.instantSync && len(h.disk.unsynced) > 0 {
		h.sync(w, len(h.disk.unsynced))
	}
	h.advanceMembership(w)
}

func (h *host) perform(w hostEnv) {
	out := &h.out
	w.beginTurn(out)
	h.disk.table.queue(out, len(h.disk.unsynced))
	h.disk.unsynced = append(h.disk.unsynced, out.Persist...)
	for _, env := range out.AfterSync {
		h.held = append(h.held, heldEnvelope{h.synced + len(h.disk.unsynced), env})
	}
	h.release(w)
	for _, env := range out.Send {
		w.send(env, false)
	}
	if out.Install != 0 {
		h.tree = h.disk.snapshot(out.Install)
		w.installed(out.Install)
	}
	h.tree = append(h.tree, out.Deliver...)
	for _, link := range out.Close {
		h.dropHeld(link)
	}
	if out.Disconnect || out.Connect != 0 {
		h.dialing = out.Connect
	}
	w.endTurn(out)
	out.Reset()
}

// release sends the messages whose records are durable.
func (h *host) release(w hostEnv) {
	for len(h.held) > 0 && h.held[0].records <= h.synced {
		w.send(h.held[0].env, true)
		h.held = h.held[1:]
	}
}

func (h *host) dropHeld(link zab.LinkID) {
	h.held = slices.DeleteFunc(h.held, func(e heldEnvelope) bool { return e.env.Link == link })
}

// frames returns the message of env, followed by the transactions that it requests from the log.
func (h *host) frames(env zab.Envelope) []frame {
	frames := []frame{{msg: *env.Msg}}
	if env.Msg.Kind == zab.Snap {
		frames[0].file = h.disk.snapshot(env.Msg.Zxid)
	}
	for _, t := range h.disk.read(env.History) {
		frames = append(frames, frame{msg: zab.Message{Kind: zab.Proposal, Txns: []zab.Txn{t}}})
	}
	return frames
}

func (h *host) receive(w hostEnv, link zab.LinkID, f frame) {
	if f.file != nil {
		h.disk.save(f.msg.Zxid, f.file, false)
	}
	if f.msg.Kind == zab.AckEpoch && h.setup.TreeBytes > 0 {
		h.peer.OfferSnapshot(int64(h.setup.TreeBytes))
		f.msg.Txns = h.disk.find(f.msg.Zxid)
	}
	h.turn(w, func(p *zab.Peer, out *zab.Actions) { p.Receive(link, &f.msg, out) })
}

func (h *host) linkUp(w hostEnv, link zab.LinkID, other zab.ServerID, dialed bool) {
	if dialed {
		h.dialing = 0
	}
	h.turn(w, func(p *zab.Peer, out *zab.Actions) { p.LinkUp(link, other, dialed, out) })
}

func (h *host) linkDown(w hostEnv, link zab.LinkID) {
	h.dropHeld(link)
	h.turn(w, func(p *zab.Peer, out *zab.Actions) { p.LinkDown(link, out) })
}

// sync makes the next n records durable.
func (h *host) sync(w hostEnv, n int) {
	h.disk.sync(n)
	h.synced += n
	w.logSynced()
	if !h.setup.ReleaseBeforeDurable {
		h.report(w)
	}
	h.release(w)
}

// report passes the durable position to the Peer, and returns whether it had advanced.
func (h *host) report(w hostEnv) bool {
	if h.reported == h.synced {
		return false
	}
	h.reported = h.synced
	h.turn(w, func(p *zab.Peer, out *zab.Actions) { p.Durable(uint64(h.synced), out) })
	return true
}

// idleTick is a tick in which no timeout expires.
func (h *host) idleTick(w hostEnv) {
	h.peer.ResetTimers()
	h.turn(w, tick)
	h.peer.ResetTimers()
}

// writeSnapshot saves the tree and, if purge is set, discards the log before it. It returns the
// input that reports this to the Peer, or nil if no snapshot is possible now.
func (h *host) writeSnapshot(purge bool) func(*zab.Peer, *zab.Actions) {
	z, latest := h.peer.Delivered(), h.disk.latest()
	if z == 0 || !h.disk.durable.contains(z) || latest.installing {
		return nil
	}
	h.disk.save(z, h.tree, true)
	if purge && latest.contains(z) {
		h.disk.horizon = z
	}
	return func(p *zab.Peer, out *zab.Actions) { p.Snapshotted(z, h.disk.horizon, out) }
}

// requestLeaderAcks does what package replica does after proposing a distant follower's write.
func requestLeaderAcks(p *zab.Peer, followers zab.Set) {
	for _, l := range p.Learners() {
		if followers.Has(l.Server) {
			p.RequestLeaderAck(l.Link)
		}
	}
}
