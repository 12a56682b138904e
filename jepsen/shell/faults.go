package shell

import (
	"maps"
	"slices"
	"time"

	"quoll/log/vfs"
)

// kind is a kind of fault. do injects it and returns the function that undoes it, or nil.
type kind struct {
	name string
	do   func(w *world, a *Act, m, other *machine) (undo func())
}

// kinds lists all faults. Add new ones at the end, so that seeds keep their meaning.
var kinds = []kind{
	{"kill", func(_ *world, _ *Act, m, _ *machine) func() {
		m.stop((*vfs.Mem).Kill)
		return m.restart
	}},
	{"power loss", func(w *world, a *Act, m, _ *machine) func() {
		m.stop(w.powerLoss(a.N))
		return m.restart
	}},
	{"isolate", func(w *world, _ *Act, m, _ *machine) func() {
		return w.block(func(from, to string) bool {
			return (from == m.host || to == m.host) && !isClient(from) && !isClient(to)
		})
	}},
	{"one way", func(w *world, _ *Act, m, other *machine) func() {
		return w.block(func(from, to string) bool { return from == m.host && to == other.host })
	}},
	{"break link", func(w *world, _ *Act, m, other *machine) func() {
		w.net.Break(m.host, other.host)
		return nil
	}},
	{"break in a frame", func(w *world, a *Act, m, other *machine) func() {
		w.net.BreakAfter(m.host, other.host, a.N)
		return nil
	}},
	{"slow disk", func(_ *world, a *Act, m, _ *machine) func() {
		m.slow.Store(int64(a.N) * 20)
		return func() { m.slow.Store(0) }
	}},
	{"full disk", func(_ *world, _ *Act, m, _ *machine) func() {
		m.full.Store(true)
		return func() { m.full.Store(false) }
	}},
	{"snapshot fails", func(_ *world, a *Act, m, _ *machine) func() {
		m.failOnce([]vfs.OpKind{vfs.OpCreate, vfs.OpWrite, vfs.OpRename}[a.N%3], "snapshot.")
		return nil
	}},
	{"purge fails", func(_ *world, a *Act, m, _ *machine) func() {
		m.failOnce(vfs.OpRemove, []string{"snapshot.", "log."}[a.N%2])
		return nil
	}},
	{"accept fails", func(_ *world, a *Act, m, _ *machine) func() {
		m.refuses.Store(int64(1 + a.N%5))
		return nil
	}},
	{"stand still", func(w *world, a *Act, m, _ *machine) func() {
		m.stalls.Store(w.now() + int64(a.ForMs))
		w.late(m.address(), time.Duration(a.ForMs)*time.Millisecond, false)
		undo := w.block(func(from, to string) bool { return from == m.host || to == m.host })
		return func() {
			m.stalls.Store(0)
			undo()
		}
	}},
	{"all down", func(w *world, a *Act, _, _ *machine) func() {
		w.allDown(func(i int) func(*vfs.Mem) *vfs.Mem {
			if a.N%2 == 0 && (a.N>>i)%4 != 0 {
				return (*vfs.Mem).Kill
			}
			return w.powerLoss(a.N + i)
		})
		return func() {
			for _, m := range w.machines {
				m.restart()
			}
		}
	}},
	{"client links break", func(w *world, _ *Act, m, _ *machine) func() {
		for i := range clientHosts {
			w.net.Break(clientHost(i), m.host)
		}
		return nil
	}},
	{"leader comes last", func(w *world, a *Act, _, _ *machine) func() { // what only its disk held was never acknowledged
		leader := w.machine(leader)
		w.allDown(func(i int) func(*vfs.Mem) *vfs.Mem { return w.powerLoss(a.N + i) })
		for _, m := range w.machines {
			if m != leader {
				m.restart()
			}
		}
		return leader.restart
	}},
	{plannedStop, func(_ *world, _ *Act, m, _ *machine) func() {
		m.beginStop()
		return m.endStop
	}},
}

// powerLoss returns a function that gives a disk's contents after a power loss.
func (w *world) powerLoss(n int) func(*vfs.Mem) *vfs.Mem {
	return func(d *vfs.Mem) *vfs.Mem { return d.PowerLoss(w.plan.Seed<<16 + uint64(n)) }
}

// allDown kills all servers at once.
func (w *world) allDown(left func(i int) func(*vfs.Mem) *vfs.Mem) {
	for i, m := range w.machines {
		m.cut(left(i))
	}
	for _, m := range w.machines {
		m.bury()
	}
}

// restart starts the process if it is down.
func (m *machine) restart() {
	if m.server == nil {
		m.start()
	}
}

// way is one direction between two hosts.
type way struct{ from, to string }

// block drops all traffic in some directions until undone. Blocks may overlap.
func (w *world) block(which func(from, to string) bool) (undo func()) {
	id := len(w.blocks) + 1
	for w.blocks[id] != nil {
		id++
	}
	ways := map[way]bool{}
	var hosts []string
	for _, m := range w.machines {
		hosts = append(hosts, m.host)
	}
	for i := range clientHosts {
		hosts = append(hosts, clientHost(i))
	}
	for _, from := range hosts {
		for _, to := range hosts {
			if from != to && which(from, to) {
				ways[way{from, to}] = true
				w.net.Block(from, to)
			}
		}
	}
	w.blocks[id] = ways
	return func() {
		delete(w.blocks, id)
		for v := range ways {
			w.net.Unblock(v.from, v.to)
		}
		w.healAgain()
	}
}

// healAgain restores the blocks that are still in effect after the network was healed.
func (w *world) healAgain() {
	for _, id := range slices.Sorted(maps.Keys(w.blocks)) {
		for v := range w.blocks[id] {
			w.net.Block(v.from, v.to)
		}
	}
}

// play injects the faults of the plan on schedule, and undoes them.
func (w *world) play() {
	type step struct {
		at int64
		do func()
	}
	var later []step
	next := func(until int64) { // undoes the faults that end before until
		for {
			i := -1
			for j := range later {
				if later[j].at <= until && (i < 0 || later[j].at < later[i].at) {
					i = j
				}
			}
			if i < 0 {
				return
			}
			s := later[i]
			later = slices.Delete(later, i, i+1)
			w.sleepUntil(s.at)
			s.do()
		}
	}
	for i := range w.plan.Acts {
		a := &w.plan.Acts[i]
		next(int64(a.AtMs))
		w.sleepUntil(int64(a.AtMs))
		m, other := w.machine(a.Server), w.machine(a.Other)
		if other == m {
			other = w.machines[int(m.id)%len(w.machines)]
		}
		j := slices.IndexFunc(kinds, func(k kind) bool { return k.name == a.Kind })
		w.tracef("***     %s server %d, other %d, for %d ms, %d", a.Kind, m.id, other.id, a.ForMs, a.N)
		if undo := kinds[j].do(w, a, m, other); undo != nil {
			later = append(later, step{int64(a.AtMs + a.ForMs), func() {
				w.tracef("***     %s of server %d is over", a.Kind, m.id)
				undo()
			}})
		}
	}
	next(int64(w.plan.ForMs))
	w.sleepUntil(int64(w.plan.ForMs))
	for _, s := range later {
		s.do()
	}
	for _, m := range w.machines {
		m.heal()
		m.awaitStop()
		m.restart()
	}
}

// sleepUntil waits for a time of the run.
func (w *world) sleepUntil(ms int64) {
	time.Sleep(time.Duration(ms-w.now()) * time.Millisecond)
}
