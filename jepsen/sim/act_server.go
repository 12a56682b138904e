package sim

import (
	"slices"
	"strings"

	"quoll/log/vfs"
	"quoll/zab"
	"quoll/zab/zabtest"
)

// Acts on machines, disks and processes.

// crashIn lets the process end after N more operations of its disk or its network. Other 1: with the
// power of the machine; 2: alone, but the power goes soon after the next process has begun on what
// it found in the page cache.
func crashIn(_ *nemesis, a *Act, s *server) {
	s.faults.crashIn = int(a.N)
	s.faults.crashPower = a.Other == 1
	s.faults.thenPower = a.Other == 2
}

// down keeps a server away for a time (N26).
func down(n *nemesis, a *Act, s *server) {
	s.faults.keepDown++
	s.crash(a.Other == 1)
	n.later(a.ForUs, func() {
		s.faults.keepDown--
		s.restart()
	})
}

func allDown(n *nemesis, a *Act, _ *server) {
	for _, s := range n.w.servers {
		s.crash(a.Other == 1)
	}
}

func rollingRestart(n *nemesis, a *Act, _ *server) {
	for i, s := range n.w.servers {
		n.later(int64(i)*a.ForUs, func() { s.crash(false) })
	}
}

func slowDisk(n *nemesis, a *Act, s *server) {
	s.faults.slowDisk = a.N
	n.later(a.ForUs, func() { s.faults.slowDisk = 0 })
}

// hungDisk lets no fsync end for a time.
func hungDisk(n *nemesis, a *Act, s *server) {
	s.faults.hungDisk = true
	n.later(a.ForUs, func() { s.unhang() })
}

func (s *server) unhang() {
	s.faults.hungDisk = false
	if s.up {
		s.disk.startSync()
	}
}

func fullDisk(n *nemesis, a *Act, s *server) {
	s.faults.full = true
	n.later(a.ForUs, func() { s.faults.full = false })
}

func failSync(_ *nemesis, a *Act, s *server) { s.faults.failSync = int(a.N) }

func pause(n *nemesis, a *Act, s *server) { s.pause(a.ForUs) }

func (s *server) pause(us int64) {
	s.faults.pausedUntil = s.w.now + us
	s.stalledUntil = max(s.stalledUntil, s.faults.pausedUntil)
}

// clockJump steps the clock on the wall, by hours and both ways (N21).
func clockJump(_ *nemesis, a *Act, s *server) { s.faults.wallMs += a.N }

// starve makes one task of the process wait for the processor again and again (N32).
func starve(n *nemesis, a *Act, s *server) {
	s.faults.starve, s.faults.starveUntil = task(1+a.N%int64(numTasks-1)), n.w.now+a.ForUs
}

// unauthenticated gives the server a wrong list of members for a time: the handshakes of transport compare
// digests of the membership, so all other servers refuse it (N31).
func stranger(n *nemesis, a *Act, s *server) {
	s.crash(false)
	s.faults.wrongMembers = true
	n.later(a.ForUs, func() {
		s.faults.wrongMembers = false
		s.crash(false)
	})
}

// takeSnapshot begins one now, whatever is going on (N28).
func takeSnapshot(_ *nemesis, _ *Act, s *server) {
	if s.up && !s.snaps.busy && s.peer.Tree().Applied() != 0 {
		s.snaps.begin(s)
	}
}

// wipe empties the disk of a server (N23).
func wipe(n *nemesis, _ *Act, s *server) {
	n.corruptDisk(s, n.w.canLose, func() {
		n.w.cover.Add("disk wiped")
		s.mem = vfs.NewMem()
		s.neverUsed = false
		s.reportDataLoss()
		n.interruptRecovery(s)
	})
}

// interruptRecovery may crash the next process of s at about the time of its first sync.
func (n *nemesis) interruptRecovery(s *server) {
	if !n.w.faultsOver && n.w.chance(500) {
		s.faults.crashIn, s.faults.crashPower = int(n.w.between(10, 60)), n.w.chance(500)
	}
}

// corruptDisk stops a server, corrupts its disk as soon as the fault budget allows, and restarts it.
// It gives up after two seconds.
func (n *nemesis) corruptDisk(s *server, allowed func(*server) bool, corrupt func()) {
	s.faults.keepDown++
	s.crash(false)
	var try func(left int)
	try = func(left int) {
		if !s.up && allowed(s) {
			corrupt()
		} else if left > 0 && !n.w.faultsOver {
			n.later(50_000, func() { try(left - 1) })
			return
		}
		s.faults.keepDown--
		s.restart()
	}
	try(40)
}

// canLose reports whether the guarantee covers losing the disk of s now: the voters that keep
// theirs are a quorum of every membership in force.
func (w *World) canLose(s *server) bool {
	// A leader that still has a link to s could yet put a membership in force that needs it.
	linked := slices.ContainsFunc(w.machines(), func(o *server) bool { return o.up && o.peer.Zab().Linked().Has(s.id) })
	return (!linked || !w.plan.changesMembership()) && w.canDoWithout(s) && !w.holdsAllDataOfItsList(s)
}

// holdsAllDataOfItsList reports whether s has peers in its list, and all are new. With an empty disk
// it would rightly found an ensemble with them, since nothing tells that from a first start.
func (w *World) holdsAllDataOfItsList(s *server) bool {
	if s.config.list == nil {
		return false
	}
	peers := 0
	for _, o := range s.config.list.Servers {
		if o.Observer || o.ID == s.id {
			continue
		}
		if w.hasData(o.ID) {
			return false
		}
		peers++
	}
	return peers > 0
}

// canDoWithout is toleratesLoss, unless a disk has forgotten something without the others knowing.
func (w *World) canDoWithout(servers ...*server) bool {
	return !slices.ContainsFunc(w.servers, func(o *server) bool { return o.restored }) && w.toleratesLoss(servers...)
}

// toleratesLoss reports whether a quorum of every membership in force remains without these servers
// and those that have lost their disks.
func (w *World) toleratesLoss(servers ...*server) bool {
	var lost []*zabtest.Subject
	for _, o := range w.servers {
		if o.lostDisk() || slices.Contains(servers, o) {
			lost = append(lost, o.subject)
		}
	}
	return w.checker.ToleratesLoss(lost...)
}

func (p *Plan) changesMembership() bool {
	return slices.ContainsFunc(p.Acts, func(a Act) bool { return a.Do == "reconfig" || strings.Contains(a.Do, "list") })
}

// isExpendable reports whether s may lose data that no watermark records, such as its last write. The
// guarantee does not cover that, so the ensemble must not depend on s in any way.
func (w *World) isExpendable(s *server) bool {
	l := w.leader()
	if l == nil || w.copies.twin != nil || s.duplicated || l.peer.Zab().Linked().Has(s.id) || !w.checker.Expendable(s.subject) {
		return false
	}
	var rest zab.Set
	for _, o := range w.servers {
		switch {
		case w.ensemble.IsVoter(o.id) && o.lostDisk() && (o != s || s.wiped):
			return false
		case o.up && o.peer.Serving() && o.peer.Zab().Epoch() == l.peer.Zab().Epoch():
			rest.Add(o.id)
		}
	}
	return w.members().Quorum(rest) && l.peer.Zab().Ensemble().Quorum(rest)
}

// trackRecovery notes the end of a lost disk's recovery. A server that chooses another leader before the
// last record of that is durable still introduces itself as recovering. It is then fenced again, and
// counts only after that sync.
func (s *server) trackRecovery() {
	z := s.peer.Zab()
	epochIsUnsynced := z.Position().Epoch() > z.CurrentEpoch()
	s.refenced = s.refenced || (s.wiped && z.Phase() == zab.Discovery && z.CurrentEpoch() == 0 && epochIsUnsynced)
	s.wiped = s.wiped && (z.Silent() || z.MaybeWiped())
}

// lostDisk reports whether the server has lost its disk and was not synced since.
func (s *server) lostDisk() bool {
	if s.up && s.wiped && s.peer.Zab().MaybeWiped() {
		return true
	}
	switch {
	case s.restored, s.duplicated, s.refenced:
		return true
	case s.neverUsed:
		return s.wiped
	case s.faults.corrupted:
		return true
	case s.up:
		return s.peer.Zab().Silent()
	}
	return s.wiped
}
