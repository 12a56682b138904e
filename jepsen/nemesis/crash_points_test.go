package nemesis

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"quoll/jepsen/internal/steps"
	"quoll/jepsen/network"
)

func traceOf(text string) (all []steps.Step) {
	for i, file := range strings.Fields(text) {
		all = append(all, steps.Step{Call: "fsync", File: file, Preceding: i})
	}
	return all
}

func TestPlan(t *testing.T) {
	found := &census{
		follower: traceOf("log.1 log.1 epoch log.2 log.2 log.2"), leader: traceOf("epoch"), stream: 1000,
		leaderLoad: traceOf("log.1 log.1 snapshot.5"), followerLoad: traceOf("log.1 marker"),
	}
	count := func(kinds []string, powerLoss bool, servers int) map[string]int {
		rounds := map[string]int{}
		for _, r := range planRounds(kinds, found, powerLoss, servers) {
			rounds[r.kind]++
		}
		return rounds
	}
	require.Equal(t, map[string]int{crashFollower: 5, crashLeader: 1, crashLoad: 3, cutRecovery: 4, relayRecovery: 2},
		count(CrashPoints(), false, 3))
	require.Equal(t, map[string]int{crashFollower: 10, crashLoad: 6}, count([]string{crashFollower, crashLoad}, true, 3))
	require.Equal(t, map[string]int{crashLoad: 6 + triesDuring}, count([]string{crashLoad}, true, 1))

	for _, powerLoss := range []bool{false, true} {
		rounds := loadRounds(found, powerLoss)
		require.Equal(t, []bool{powerLoss, false, true}, []bool{rounds[0].follower, rounds[1].follower, rounds[2].follower},
			"the victim has a role that takes the step")
	}

	plan := planRounds([]string{crashFollower}, found, false, 3)
	require.Equal(t, []Coverage{{
		What: "kill of a recovering follower", InRecovery: true,
		Reached: []string{"fsync epoch"}, Missed: slices.Repeat([]string{"fsync log.*"}, 4),
	}}, coverage(plan, map[crashID]bool{plan[1].id(): true}))
}

func TestFindStep(t *testing.T) {
	r := recoveryRounds(crashFollower, traceOf("log.1 epoch log.1"), false)[2]
	require.Equal(t, -1, r.find(traceOf("log.7 epoch other")))
	require.Equal(t, 3, r.find(traceOf("vote log.7 epoch log.8 log.8")), "an extra step does not shift it")
	require.Equal(t, "after step 3 of 3: fsync log.8 (kill of a recovering follower)", r.describe(traceOf("log.8")[0]))
	r.retry = true
	require.Equal(t, 2, r.find(traceOf("log.7 epoch other")))

	trace := traceOf("a b")
	require.True(t, overshot(trace, 0))
	require.False(t, overshot(trace, 1))
	trace[1].Preceding = 0
	require.False(t, overshot(trace, 0), "another thread had begun it")
}

// Whoever crashes, it ends up in a bare majority with all the witnesses.
func TestCast(t *testing.T) {
	for size := 3; size <= 10; size++ {
		var order []int
		for s := range size {
			order = append(order, s)
		}
		c := newCast(order)
		require.Len(t, slices.Concat(c.pivot, c.laggards), size/2+1)
		require.Len(t, slices.Concat(c.pivot, c.witnesses), size/2+1)
		for _, victim := range []int{order[0], order[1], c.laggards[0]} {
			next := slices.Compact(slices.Sorted(slices.Values(c.successors(victim))))
			require.Len(t, next, size/2+1)
			require.Subset(t, next, append([]int{victim}, c.witnesses...))
		}
	}
}

// sweepOf returns a nemesis for the rounds that need no tracer, with servers that talk while they can.
func sweepOf(t *testing.T, e *ensemble, opts Options) *Nemesis {
	t.Helper()
	links, writes := network.NewMessages(e.Size()), 0
	go func() {
		for ; t.Context().Err() == nil; time.Sleep(10 * time.Millisecond) {
			for s := range e.Size() - 1 {
				links.Carry(e.Size()-1, s, 100)
			}
		}
	}()
	t.Cleanup(func() { time.Sleep(time.Second) })
	opts.Network, opts.Writes = links, func() int { writes++; return writes / 5 }
	opts.Kinds = append(opts.Kinds, cutRecovery, relayRecovery)
	n, err := New(e, opts)
	require.NoError(t, err)
	return n
}

func outcomes(n *Nemesis) (all []string) {
	for _, f := range n.Faults() {
		all = append(all, f.Kind+f.Err+f.Unconfirmed)
	}
	return all
}

func TestSweepEnds(t *testing.T) {
	pass := slices.Concat([]string{relayRecovery, relayRecovery}, slices.Repeat([]string{cutRecovery}, 4))
	for name, c := range map[string]struct {
		opts Options
		want []string
	}{
		"after every round": {Options{Once: true}, pass},
		"at a violation":    {Options{Once: true, Audit: func(context.Context) bool { return true }}, nil},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				e := newEnsemble(t, 5)
				n := sweepOf(t, e, c.opts)
				require.NoError(t, n.Run(t.Context()))
				require.Equal(t, slices.Concat([]string{countRecovery}, c.want, []string{"restart-all"}), outcomes(n))
				for s := range e.Size() {
					require.Contains(t, e.done, fmt.Sprint("start ", s))
				}
			})
		})
	}
}

func TestSweepRepeatsBetweenOtherFaults(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := sweepOf(t, newEnsemble(t, 3), Options{Kinds: []string{"kill"}})
		ctx, cancel := context.WithTimeout(t.Context(), 5*time.Minute)
		defer cancel()
		require.NoError(t, n.Run(ctx))
		all := strings.Join(outcomes(n), " ")
		require.Greater(t, strings.Count(all, relayRecovery), 2)
		require.Contains(t, all, "cut-recovery kill cut-recovery")
	})
}

func TestServeLimitGrowsWithStartup(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		e := newEnsemble(t, 3)
		e.sulks = true
		var gone *NotServingError
		require.ErrorAs(t, sweepOf(t, e, Options{Startup: 20 * time.Second}).Run(t.Context()), &gone)
		require.Equal(t, 260*time.Second, gone.After)
	})
}
