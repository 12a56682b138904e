package shell

import (
	"context"
	"maps"
	"math/rand/v2"
	"slices"
	"time"

	"quoll/jepsen/driver"
	"quoll/log/vfs"
)

// quorumTimeout is how long a healthy quorum may be without service.
const quorumTimeout = 5 * time.Second

// flapInterval is the time between two steps of a flapping fault.
const flapInterval = 300 * time.Millisecond

// lastingFault is a fault that stays in place while the quorum's progress is checked.
type lastingFault struct {
	begin func(w *world, m *machine) (undo func()) // may be nil
	flap  func(w *world, m *machine)               // repeated; may be nil
}

var lastingFaults = map[string]lastingFault{
	"closed peer port": {begin: func(_ *world, m *machine) func() {
		m.portClosed.Store(true)
		return func() { m.portClosed.Store(false) }
	}},
	"cannot send": {begin: func(w *world, m *machine) func() {
		return w.block(func(from, to string) bool { return from == m.host && !isClient(to) })
	}},
	"cannot receive": {begin: func(w *world, m *machine) func() {
		return w.block(func(from, to string) bool { return to == m.host && !isClient(from) })
	}},
	"reaches one peer": {begin: func(w *world, m *machine) func() {
		cut := func(a, b string) bool { return a == m.host && b != w.machines[0].host && !isClient(b) }
		return w.block(func(from, to string) bool { return cut(from, to) || cut(to, from) })
	}},
	"hung disk": {begin: func(_ *world, m *machine) func() {
		m.hung.Store(true)
		return func() { m.hung.Store(false) }
	}},
	"full disk": {begin: func(_ *world, m *machine) func() {
		m.full.Store(true)
		return func() { m.full.Store(false) }
	}},
	"flapping network": {flap: func(w *world, m *machine) {
		for _, other := range w.machines {
			w.net.Break(m.host, other.host)
		}
	}},
	"crash loop": {flap: func(_ *world, m *machine) {
		m.stop((*vfs.Mem).Kill)
		m.restart()
	}},
}

// chooseLasting returns the lasting faults for the largest minority of the voters.
func chooseLasting(r *rand.Rand, voters int) (names []string) {
	all := slices.Sorted(maps.Keys(lastingFaults))
	for range (voters - 1) / 2 {
		names = append(names, pick(r, all...))
	}
	return names
}

// checkQuorumServes breaks the voters with the highest IDs, which win the elections. The others must
// serve, also after the leader has been restarted (QUORUM). It then ends the faults.
func (w *world) checkQuorumServes(ctx context.Context, clients *driver.Run) {
	lasting := w.plan.Lasting[:min(len(w.plan.Lasting), (w.plan.Voters-1)/2)] // a shrunk plan has fewer voters
	if len(lasting) == 0 {
		return
	}
	healthy := w.plan.Voters - len(lasting)
	var undos []func()
	for i, name := range lasting {
		w.tracef("***     from now on: %s, server %d", name, healthy+i+1)
		if begin := lastingFaults[name].begin; begin != nil {
			undos = append(undos, begin(w, w.machines[healthy+i]))
		}
	}
	flapped := time.Now()
	flap := func() {
		if time.Since(flapped) < flapInterval {
			return
		}
		flapped = time.Now()
		for i, name := range lasting {
			if step := lastingFaults[name].flap; step != nil {
				step(w, w.machines[healthy+i])
			}
		}
	}
	w.keepsServing(ctx, clients, healthy, flap)
	// A killed process leaves at once, but the shutdown that stands for that here waits for its disk.
	if leader := w.machine(leader); !leader.hung.Load() {
		w.tracef("***     restart of server %d", leader.id)
		leader.stop((*vfs.Mem).Kill)
		leader.restart()
		w.keepsServing(ctx, clients, healthy, flap)
	}
	for _, undo := range undos {
		undo()
	}
	for _, m := range w.machines {
		m.restart()
	}
}

// keepsServing requires that the first servers complete a client's writes again and again.
func (w *world) keepsServing(ctx context.Context, clients *driver.Run, servers int, flap func()) {
	const writes = 5
	since := time.Now()
	for done, i := 0, 0; done < writes && !w.broken(); i = (i + 1) % servers {
		flap()
		served := w.machines[i].server.Status().Serving
		if served {
			_, err := clients.Visit(ctx, i)
			served = err == nil
		}
		if time.Since(since) > quorumTimeout {
			w.fail("QUORUM", "a healthy quorum did not serve for %v beside %q", quorumTimeout, w.plan.Lasting)
		}
		if served {
			done++
			since = time.Now()
		}
		time.Sleep(flapInterval / 3) // the bubble's clock
	}
}
