package zabtest

import (
	"fmt"
	"slices"

	"quoll/zab"
)

// Run performs pending events until none are left, except on blocked disks and held links. It does
// not advance the clock.
func (e *Env) Run() {
	for e.Err() == nil && e.round() {
	}
}

// round lets each pending event happen once and reports whether there was any.
func (e *Env) round() bool {
	some := false
	for _, s := range e.servers {
		some = e.Connect(s) || some
	}
	for _, l := range slices.Clone(e.links) {
		for i := range l.ends {
			if e.hold[[2]zab.ServerID{l.ends[1-i].server.ID, l.ends[i].server.ID}] {
				continue
			}
			for range len(l.ends[i].inbox) {
				e.Deliver(l, i)
				some = true
			}
			if l.pending(i) {
				some = e.Deliver(l, i) || some
			}
		}
	}
	for _, s := range e.servers {
		if !s.Blocked {
			some = e.StoreWatermarks(s) || some
			some = e.Sync(s, len(s.records)) || some
		}
		some = e.Report(s) || some
	}
	return some
}

// Elect holds a correct election, if possible. Looking servers follow a leader that a quorum can
// reach. If there is none, the most recent of them leads, provided that a quorum of them can reach
// it. A partitioned leader is not notified.
func (e *Env) Elect() {
	leader := e.reachableLeader()
	if leader == nil {
		var looking zab.Set
		for _, s := range e.servers {
			if s.Peer != nil && s.Peer.Role() == zab.Looking {
				leader = better(leader, s)
			}
		}
		for _, s := range e.servers {
			if leader != nil && s.Peer != nil && s.Peer.Role() == zab.Looking && !e.IsCut(s, leader) {
				looking.Add(s.ID)
			}
		}
		if leader == nil || !leader.Peer.Ensemble().Quorum(looking) {
			return
		}
		e.Lead(leader)
	}
	for _, s := range e.servers {
		if s.ID != leader.ID && s.Peer != nil && s.Peer.Role() == zab.Looking && !e.IsCut(s, leader) {
			e.Follow(s, leader)
		}
	}
}

func (e *Env) reachableLeader() *Server {
	for _, l := range e.servers {
		if l.Peer == nil || l.Peer.Role() != zab.Leading {
			continue
		}
		var near zab.Set
		for _, s := range e.servers {
			if s.Peer != nil && !e.IsCut(s, l) {
				near.Add(s.ID)
			}
		}
		if l.Peer.Ensemble().Quorum(near) {
			return l
		}
	}
	return nil
}

// better returns the one of two Looking servers with the higher vote; a may be nil.
func better(a, b *Server) *Server {
	if !b.Peer.MayLead() {
		return a
	}
	if a == nil {
		return b
	}
	p, q := a.Peer, b.Peer
	switch {
	case p.CurrentEpoch() != q.CurrentEpoch():
		if p.CurrentEpoch() > q.CurrentEpoch() {
			return a
		}
		return b
	case p.LastDurable() > q.LastDurable():
		return a
	}
	return b
}

// Converge heals all faults, restarts the servers that are down, and checks that all servers reach
// the same state within a bounded number of ticks: one leader, every server in broadcast, and
// identical histories and trees.
func (e *Env) Converge() error {
	if twin := e.twin(); twin != nil { // two copies would keep displacing each other
		if original := &e.servers[twin.ID-1]; (*original).Peer == nil {
			*original = twin
		} else {
			e.Crash(twin, 0)
		}
		e.servers = e.servers[:len(e.servers)-1]
	}
	clear(e.cut)
	clear(e.hold)
	for _, s := range e.servers {
		s.Blocked = false
		if s.Peer == nil {
			e.Start(s, false)
		}
	}
	for range 8 * (e.setup.Init + e.setup.Sync) {
		e.Run()
		if e.Err() != nil {
			return e.Err()
		}
		if e.converged() == nil {
			return e.checkTreesEqual()
		}
		e.Elect()
		e.Run()
		for _, s := range e.servers {
			e.Tick(s)
		}
	}
	return fmt.Errorf("L-JOIN: no convergence: %w", e.converged())
}

// checkTreesEqual checks what holds after convergence: the same tree everywhere.
func (e *Env) checkTreesEqual() error {
	for _, s := range e.servers {
		if n := e.checker.Applied(&s.Subject); e.Err() == nil && n != len(e.checker.Canon()) {
			e.fail(s, "L-CONV", "applied %d of %d transactions", n, len(e.checker.Canon()))
		}
	}
	return e.Err()
}

// converged returns what is still missing, nil if nothing is.
func (e *Env) converged() error {
	first := e.servers[0].Peer
	for _, s := range e.servers {
		p := s.Peer
		switch {
		case p.Phase() != zab.Broadcast:
			return fmt.Errorf("%s is %v/%v", s.name(), p.Role(), p.Phase())
		case p.Epoch() != first.Epoch() || p.Leader() != first.Leader():
			return fmt.Errorf("%s and A are in different epochs", s.name())
		case p.Delivered() != p.LastLogged() || p.Delivered() != first.Delivered():
			return fmt.Errorf("%s delivered %s of %s, A %s", s.name(), Z(p.Delivered()),
				Z(p.LastLogged()), Z(first.Delivered()))
		}
	}
	return nil
}
