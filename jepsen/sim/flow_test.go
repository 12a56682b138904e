package sim

import (
	"slices"
	"testing"

	"quoll/replica"

	"github.com/stretchr/testify/require"
)

// healed returns a world without faults in which three servers serve and clients are connected.
func healed(t *testing.T) *World {
	t.Helper()
	for seed := uint64(1); ; seed++ {
		if w := healedBy(t, seed); !slices.ContainsFunc(w.servers, func(s *server) bool { return !w.core.Has(s.id) }) {
			return w
		}
	}
}

func healedBy(t *testing.T, seed uint64) *World {
	t.Helper()
	p := Draw(seed, Limits{Voters: [2]int{3, 3}, Observers: -1, Faults: []string{}, FaultUs: 2_000_000})
	p.Clients, p.Workload, p.FsyncUs = 2, "register", [2]int64{1000, 2000}
	p.LatencyUs, p.BusyUs = [2]int64{50, 200}, 5
	p.SyncTicks = 200 // slow disks end no role here
	w := newWorld(p, nil)
	for i, s := range w.servers {
		w.after(int64(i), s.boot)
	}
	w.net.start()
	w.nemesis.start(w)
	w.until(p.FaultUs)
	w.heal()
	require.True(t, w.await(electUs, "L-JOIN", "all serve", w.oneLeader))
	for _, c := range w.clients {
		c.last, c.stopped = true, true
	}
	require.True(t, w.await(electUs, "L-OPS", "clients are connected and quiet", func() bool { return w.clientsIdle() && w.clients[0].joined }))
	return w
}

// A core that waits for its slowest voter is noticed, one that does not is not.
func TestFlow(t *testing.T) {
	w := healed(t)
	require.True(t, w.checkPace())
	require.Nil(t, w.violation)
	require.Positive(t, w.cover["pace measured with a slow voter"])

	var infect func() // whoever commits with all disks is as slow as the slowest
	infect = func() {
		slowest := int64(0)
		for _, s := range w.servers {
			slowest = max(slowest, s.faults.slowDisk)
		}
		for _, s := range w.servers {
			s.faults.slowDisk = slowest * 2
		}
		if slowest == 0 {
			w.after(100, infect)
		}
	}
	infect()
	require.False(t, w.checkPace())
	require.Equal(t, "L-FLOW", w.violation.Check, "%v", w.violation)
}

// L-CONV notices a server that has not applied a committed transaction.
func TestLaggingServer(t *testing.T) {
	w := healed(t)
	require.True(t, w.await(settleUs, "L-CONV", "all have applied", w.treesEqual))
	stuck := slices.IndexFunc(w.servers, func(s *server) bool { return s != w.leader() })
	w.servers[stuck].looping = true // its event loop never runs again
	committed := len(w.checker.Canon())
	for _, c := range w.clients {
		c.stopped = false
		c.planNext()
	}
	require.True(t, w.await(electUs, "L-OPS", "a commit", func() bool { return len(w.checker.Canon()) > committed }))
	require.False(t, w.treesEqual())
}

// A write or a question that stays in a queue is noticed.
func TestLeftovers(t *testing.T) {
	w := healed(t)
	require.True(t, w.checkEmptyQueues())
	s := w.servers[1]
	s.looping = true                    // it will not look at it
	s.stalledUntil = w.now + 2*settleUs // so its sessions may end as in any stall
	s.writes = append(s.writes, replica.Handled{Step: replica.StepGone})
	require.False(t, w.checkEmptyQueues())
	require.Equal(t, "L-MEM", w.violation.Check, "%v", w.violation)
}

// A connection of which more waits than it may is noticed, and a server that asks its leader too much.
func TestBudget(t *testing.T) {
	for name, shrink := range map[string]func(b *budget){
		"connection": func(b *budget) { b.pipe = -requestCost - b.frame - 1 },
		"questions":  func(b *budget) { b.queries = -1 },
	} {
		t.Run(name, func(t *testing.T) {
			w := healed(t)
			s := w.clients[0].conn.s
			s.checkLimits()
			require.Nil(t, w.violation)
			shrink(&w.budget)
			s.checkLimits()
			require.Equal(t, "I-BUDGET", w.violation.Check)
		})
	}
}
