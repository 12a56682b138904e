package sim

import (
	"slices"

	"quoll/jepsen/model"
	"quoll/log"
	"quoll/replica"
	"quoll/zab"
)

// A server's disk can be copied to a second machine, which has the same ID and its own address. The
// copy may run beside the original, change places with it, or replace it. That is within the fault
// budget whenever the guarantee of the watermarks covers it (N22, N36).

// copies is the second machine of a run. There is one at a time.
type copies struct {
	twin    *server // nil if there is none
	started bool    // the image has been put to use
	routed  zab.Set // the servers that reach the twin under its ID, and not the original

	everStored map[zab.ServerID]zab.Watermarks // by the server that stored them; see checkFence
}

// copyRetryUs is how often an image is checked for whether it may be used, and copyRetries how long.
const copyRetryUs, copyRetries = 10_000, 300

// twinAddress is the address of the second machine. The others have their IDs as addresses.
func (w *World) twinAddress() zab.ServerID { return zab.ServerID(len(w.servers) + 1) }

// machine returns the machine at an address, or nil.
func (w *World) machine(address zab.ServerID) *server {
	if address == w.twinAddress() {
		return w.copies.twin
	}
	return w.server(address)
}

// machines returns the servers and the twin.
func (w *World) machines() []*server {
	if w.copies.twin == nil {
		return w.servers
	}
	return append(slices.Clone(w.servers), w.copies.twin)
}

// hasData reports whether a server has joined an epoch, on whichever of its disks it runs next.
func (w *World) hasData(id zab.ServerID) bool {
	return !slices.ContainsFunc(w.machines(), func(s *server) bool { return s.id == id && !s.hasJoinedEpoch() })
}

// resolve returns the machine that s reaches under an ID.
func (s *server) resolve(id zab.ServerID) *server {
	if c := &s.w.copies; c.twin != nil && c.twin.id == id && c.routed.Has(s.id) {
		return c.twin
	}
	return s.w.server(id)
}

// takeImage copies the disk of s, running or not, to a twin that stays down. It reports false if
// there is a twin already, or if s has nothing settled to copy.
func (w *World) takeImage(s *server) bool {
	if w.copies.twin != nil || !s.hasJoinedEpoch() || s.lostDisk() || s.config.list == nil {
		return false
	}
	twin := newServer(w, s.id)
	twin.address = w.twinAddress()
	twin.mem = s.mem.PowerLoss(w.rnd.Uint64())
	twin.neverUsed = false
	twin.faults.keepDown = 1
	l, rec, err := log.Open(s.logOptions(twin.mem.Kill()))
	if err != nil {
		return false
	}
	_ = l.Close() // a copy in memory

	// A record that only the image has would count as this server's copy, although it could lose it.
	w.checker.Copy(s.subject, twin.subject)
	if w.checker.RecoverableAs(twin.subject, &rec.State) != nil {
		w.checker.Discard(twin.subject)
		return false
	}
	w.withModel(func(m *model.Zab) { m.Copy(s.address, twin.address) })
	w.copies.twin = twin
	w.cover.Add(map[bool]string{true: "image of a running server", false: "image of a stopped server"}[s.up])
	return true
}

// useImage records that the image is about to run, on either machine.
func (w *World) useImage() {
	c := &w.copies
	c.started = true
	w.server(c.twin.id).duplicated = true
	w.checker.Duplicated(c.twin.subject)
}

// swapDisks stops both machines, and gives each the disk of the other.
func (w *World) swapDisks() {
	twin := w.copies.twin
	home := w.server(twin.id)
	home.crash(w.chance(500))
	twin.crash(w.chance(500))
	home.volume, twin.volume = twin.volume, home.volume
	home.faults.corrupted, twin.faults.corrupted = twin.faults.corrupted, home.faults.corrupted
	home.bad, twin.bad = badFiles{}, badFiles{}
	home.subject.Spare, twin.subject.Spare = false, true
	w.withModel(func(m *model.Zab) { m.Swap(home.address, twin.address) })
}

// discardTwin destroys the second machine, if there is one, with the disk that it has now.
func (w *World) discardTwin() {
	c := &w.copies
	if c.twin == nil {
		return
	}
	c.twin.faults.keepDown++
	c.twin.crash(false)
	w.route(zab.Set{})
	w.checker.Discard(c.twin.subject)
	c.twin, c.started = nil, false
}

// keepNewerCopy ends a time with two copies without losing anything.
func (w *World) keepNewerCopy() {
	if twin := w.copies.twin; twin != nil && w.copies.started {
		home := w.server(twin.id)
		home.crash(false)
		twin.crash(false)
		if !twin.wiped && (home.wiped || twin.subject.Position() > home.subject.Position()) {
			w.swapDisks()
		}
	}
	w.discardTwin()
}

// route sets which servers reach the twin. The connections of those that change are closed.
func (w *World) route(toTwin zab.Set) {
	id := w.copies.twin.id
	for _, s := range w.servers {
		if s.id != id && toTwin.Has(s.id) != w.copies.routed.Has(s.id) {
			w.net.dropMesh(s, s.resolve(id))
			w.net.dropMesh(s.resolve(id), s)
		}
	}
	w.copies.routed = toTwin
}

// coversImage reports whether the guarantee covers using the image now: the informed voters that have
// kept their disks are a quorum of every membership in force and of the image's own, and no uninformed
// one has an epoch that it leads.
func (w *World) coversImage() bool {
	twin := w.copies.twin
	if w.plan.MixedWatermarks || w.server(twin.id).lostDisk() {
		return false
	}
	var uninformed []*server
	var witnesses zab.Set
	for _, s := range w.servers {
		informed := s.storedWatermarks.Of(twin.id) > twin.subject.Position()
		if !informed && s.up && s.peer.Leads() && s.peer.Zab().Epoch() != 0 {
			return false
		}
		if !informed || s.id == twin.id {
			uninformed = append(uninformed, s)
		} else {
			witnesses.Add(s.id)
		}
	}
	return w.canDoWithout(uninformed...) && w.checker.IsQuorumFor(twin.subject, witnesses)
}

// checkTwinIsCovered ends a time with two copies before a membership that needs their server can
// take effect.
func (w *World) checkTwinIsCovered() {
	if c := &w.copies; c.started && !w.toleratesLoss(w.server(c.twin.id)) {
		w.cover.Add("two copies end for a change of the voters")
		w.keepNewerCopy()
	}
}

// withImage takes an image of s, and calls use after us, as soon as the guarantee covers that.
func (n *nemesis) withImage(s *server, us int64, use func()) {
	w := n.w
	if !w.takeImage(s) {
		return
	}
	var try func(left int)
	try = func(left int) {
		switch {
		case w.copies.twin == nil: // the faults have ended
		case w.coversImage():
			w.useImage()
			use()
		case left > 0:
			n.later(copyRetryUs, func() { try(left - 1) })
		default:
			w.discardTwin()
		}
	}
	n.later(us, func() { try(copyRetries) })
}

// rollBack returns a server to an image, whatever the others rely on. With Other 1, the leader is
// cut off as well, so that the image meets the servers that lag.
func rollBack(n *nemesis, a *Act, s *server) {
	w := n.w
	n.withImage(s, a.ForUs, func() {
		if l := w.leader(); l != nil && l != s && a.Other == 1 {
			isolate(n, &Act{ForUs: w.between(100_000, 2_000_000)}, l)
		}
		w.swapDisks()
		w.discardTwin()
		w.cover.Add("disk rolled back")
	})
}

// secondCopy starts a second process from an image. N times, it then changes who reaches which copy,
// and may split the network accordingly, exchange the disks, or restart either process.
func secondCopy(n *nemesis, a *Act, s *server) {
	w := n.w
	n.withImage(s, a.ForUs, func() {
		twin := w.copies.twin
		twin.faults.keepDown = 0
		twin.restart()
		w.cover.Add("two processes under one ID")
		var step func(left int64)
		step = func(left int64) {
			if w.copies.twin != twin {
				return
			}
			if left == 0 {
				w.discardTwin()
				return
			}
			us := w.between(20_000, 800_000)
			n.disturbCopies(s, twin, us)
			n.later(us, func() { step(left - 1) })
		}
		step(a.N)
	})
}

func (n *nemesis) disturbCopies(home, twin *server, us int64) {
	w := n.w
	near, far := []*server{twin}, []*server{home}
	var toTwin zab.Set
	for _, o := range n.others(home) {
		if w.chance(500) {
			near = append(near, o)
			toTwin.Add(o.id)
		} else {
			far = append(far, o)
		}
	}
	w.route(toTwin)
	switch w.rnd.IntN(6) {
	case 0, 1:
		n.blockBetween(near, far, us, both...)
		n.blockBetween(far, near, us, both...)
	case 2:
		w.swapDisks()
		w.cover.Add("copies swapped")
	case 3:
		twin.faults.crashIn, twin.faults.crashPower = int(w.between(1, 60)), w.chance(500)
	case 4:
		if l := w.leader(); l != nil {
			l.crash(w.chance(500))
		}
	default: // only the routes change
	}
}

// askWatermark has s dial o, which responds with its watermark for s.
func (s *server) askWatermark(o *server) {
	table := o.storedWatermarks
	if position := table.Of(s.id); position != 0 && o.keepsWatermarks() {
		s.post(input{Kind: replica.WatermarkCame, HistoryID: table.HistoryID, Position: position})
	}
}

// keepsWatermarks is false for the processes that stand for an earlier release.
func (s *server) keepsWatermarks() bool { return !s.w.plan.MixedWatermarks || s.bootID>>32%3 != 0 }

// noteStoredWatermarks is called whenever the log of s may have stored a table.
func (s *server) noteStoredWatermarks() {
	table := s.log.Watermarks()
	if table.Equal(s.storedWatermarks) {
		return
	}
	s.storedWatermarks = table
	c := &s.w.copies
	if c.everStored == nil {
		c.everStored = map[zab.ServerID]zab.Watermarks{}
	}
	c.everStored[s.id] = c.everStored[s.id].Raised(s.storedWatermarks.Table...)
}

// checkFence checks the start of a sync. Unless it is for an epoch of all voters, an outdated disk gets
// one only after a quorum of the others has stored a watermark above every copy of it (I-FENCE).
func (w *World) checkFence(e *end, m *zab.Message) {
	learner, z := e.other().s, e.s.peer.Zab()
	startsSync := m.Kind == zab.Diff || m.Kind == zab.Trunc || m.Kind == zab.Snap
	if !startsSync || !e.other().alive() || !z.Serving() || w.plan.MixedWatermarks || w.checker.suspended {
		return
	}
	counts := slices.ContainsFunc(z.Learners(), func(l zab.LearnerStatus) bool { return l.Link == e.id && l.Ready })
	if counts || learner.subject.Position() >= z.Watermarks().Of(learner.id) {
		return
	}

	w.checkCounts["I-FENCE"]++
	w.cover.Add(map[bool]string{true: "lost disk is fenced", false: "outdated disk is readmitted"}[learner.wiped])
	var newest zab.Zxid
	for _, s := range w.machines() {
		if s.id == learner.id && s.subject.Position().Epoch() <= z.Epoch() { // otherwise this leader is deposed
			newest = max(newest, s.subject.Position())
		}
	}
	var informed zab.Set
	for id, table := range w.copies.everStored {
		if id != learner.id && table.Of(learner.id) > newest {
			informed.Add(id)
		}
	}
	if !w.checker.At(z.Committed()).Quorum(informed) && !z.Ensemble().Quorum(informed) {
		w.fail("I-FENCE", e.s.id, "syncs the outdated server %v, but no quorum has stored a watermark above its copy at %v",
			learner.id, newest)
	}
}
