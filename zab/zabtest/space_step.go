package zabtest

import (
	"cmp"
	"slices"

	"quoll/zab"
)

// input is what an event does to one host.
type input struct {
	action action
	other  int // index of the server at the other end
	value  int
}

// localStep is the cached effect of an input on a host state.
type localStep struct {
	next    uint32
	outputs []output
	broken  *Broken

	// What it adds to the outcome of a run.
	observable bool
	led        zab.Epoch // the host has completed discovery as the leader of this epoch
	proposed   []voterList
	barriers   []zab.BarrierDone
}

type output struct{ to, frame uint32 }

// summary has what the search needs to know of a host state, in little memory.
type summary struct {
	up, serving, mayLead, mayPropose bool

	lost     bool // it has not completed its first sync, or its recovery
	empty    bool // it has no data, and may bootstrap an ensemble
	written  bool // more than the first membership is on its disk
	role     zab.Role
	epoch    zab.Epoch
	unsynced int
	applied  int
	dialing  zab.ServerID

	position    zab.Zxid       // of its disk
	watermarks  zab.Watermarks // that it has stored
	storesTable bool           // it has another to store
}

// internHost normalizes h and returns its number.
func (sp *Space) internHost(h *host) uint32 {
	d := &h.disk.durable
	s := summary{lost: d.current == 0 || d.silent, unsynced: len(h.disk.unsynced), applied: len(h.tree)}
	s.written = d.base != 0 || len(d.txns) > 1
	s.position, s.watermarks = zab.PositionOf(d.current, d.last()), h.disk.table.stored
	s.storesTable = h.disk.table.pending != nil
	if p := h.peer; p != nil {
		p.Normalize()
		s.up = true
		s.serving = p.Serving()
		s.mayLead = p.MayLead()
		s.mayPropose = h.mayPropose()
		s.role = p.Role()
		s.epoch = p.Epoch()
		s.dialing = h.dialing
		s.empty = d.maybeWiped && p.LastLogged() == 0
	}
	for i := range h.held {
		h.held[i].records -= h.synced
	}
	slices.SortStableFunc(h.held, func(a, b heldEnvelope) int {
		return cmp.Or(cmp.Compare(a.records, b.records), cmp.Compare(a.env.Link, b.env.Link))
	})
	h.synced = 0
	h.reported = 0
	h.out = zab.Actions{}
	n := sp.hosts.Intern(h)
	if int(n) == len(sp.summaries) {
		sp.summaries = append(sp.summaries, s)
		sp.hosts.Values[n] = sp.hosts.Copy(n) // without spare capacity
	}
	return n
}

// step returns the effect of an input, and executes the Peer unless that is cached.
func (sp *Space) step(state uint32, in input) *localStep {
	key := uint64(state)<<32 | uint64(in.action)<<28 | uint64(in.other)<<25 | uint64(in.value)
	step := sp.steps[key]
	if step == nil {
		step = &localStep{next: state}
		r := recorder{sp, sp.hosts.Copy(state), step}
		r.execute(in)
		sp.steps[key], sp.transition.Fresh = step, true
	}
	return step
}

// recorder is the hostEnv while the search executes one input.
type recorder struct {
	space *Space
	host  *host
	*localStep
}

// newLink is the ID of an accepted link until Normalize renames it.
const newLink = maxServers + 1

func (r *recorder) execute(in input) {
	defer func() {
		if b := panicked(recover()); b != nil {
			r.broken = b
		}
	}()
	sp := r.space
	h := r.host
	other := sp.id(in.other)
	switch link := zab.LinkID(other); in.action {
	case doLead:
		h.turn(r, (*zab.Peer).Lead)
	case doFollow:
		h.turn(r, func(p *zab.Peer, out *zab.Actions) { p.Follow(other, out) })
	case doDial:
		h.linkUp(r, link, other, true)
	case doAccept:
		h.linkUp(r, newLink, other, false)
	case doDeliver:
		h.receive(r, link, *sp.frames.Copy(uint32(in.value)))
	case doTimeout, doHangUp:
		if other == h.id {
			h.turn(r, (*zab.Peer).Abdicate)
		} else {
			h.linkDown(r, link)
		}
	case doSync:
		if in.value == 0 {
			h.disk.table.store()
		} else {
			h.sync(r, in.value)
		}
	case doTick:
		h.idleTick(r)
	case doWrite:
		h.turn(r, func(p *zab.Peer, out *zab.Actions) {
			p.Propose([]byte(payload(h.id)), out)
			if in.value == 1 {
				requestLeaderAcks(p, sp.others(h.id))
			}
		})
	case doBarrier:
		h.turn(r, func(p *zab.Peer, out *zab.Actions) { p.Barrier(uint64(in.value), out) })
	case doReconfig:
		h.reconfigure(r, sp.bounds.Reconfig)
	case doSnapshot:
		if snapshotted := h.writeSnapshot(true); snapshotted != nil {
			h.turn(r, snapshotted)
		}
	case doCopy: // it changes no server
	case doCrash:
		h.crash(in.value)
		h.start(false)
	case doWipe:
		h.crash(0)
		h.wipe()
		h.start(sp.bounds.Silent || !h.setup.dynamic())
	}
	served := sp.summaries[r.next].serving
	r.next = sp.internHost(h)
	r.observable = r.observable || (!served && h.peer.Serving())
}

func (r *recorder) beginTurn(out *zab.Actions) {
	h := r.host
	if why := divergence(h.peer, out); why != "" {
		r.broken = &Broken{Name: lostWrite, Server: h.id, Text: InNotation(why)}
	}
	if h.peer.Role() != zab.Leading {
		return
	}
	for _, record := range out.Persist {
		if m := h.setup.InTxn(record.Data); m != nil {
			r.proposed, r.observable = append(r.proposed, voterList{m.Since, m.Ensemble}), true
		} else if record.Kind == zab.RecordCurrentEpoch {
			r.led, r.observable = record.Epoch, true
		}
	}
}

func (r *recorder) send(env zab.Envelope, _ bool) {
	for _, f := range r.host.frames(env) {
		r.output(env.Link, r.space.frames.Intern(&f))
	}
}

func (r *recorder) output(link zab.LinkID, f uint32) {
	if link == newLink {
		panic("zabtest: the search does not support a leader that uses a link in the turn that accepts it")
	}
	r.outputs = append(r.outputs, output{uint32(link - 1), f})
}

func (r *recorder) endTurn(out *zab.Actions) {
	for _, link := range out.Close {
		r.output(link, endOfStream)
	}
	r.barriers = append(r.barriers, out.Barriers...)
	r.observable = r.observable || out.Install != 0 || len(out.Deliver)+len(out.Barriers) > 0
}

func (*recorder) installed(zab.Zxid) {}
func (*recorder) logSynced()         {}
