package nemesis

import (
	"context"
	"fmt"
	"math/rand/v2"
	"regexp"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"quoll/jepsen/internal/steps"
	"quoll/jepsen/nemesis/crashes"
	"quoll/jepsen/network"
)

func traceOf(text string) (all []steps.Step) {
	for i, file := range strings.Fields(text) {
		all = append(all, steps.Step{Call: "fsync", File: file, Preceding: i})
	}
	return all
}

type traces = map[string][]steps.Step

func row(name string) *crashKind { return crashKindsIn(name)[0] }

// followerRounds returns the kills of a follower whose recovery has a trace.
func followerRounds(trace []steps.Step) (*census, []round) {
	found := &census{traces: traces{crashFollower: trace}}
	return found, found.stepRounds(row(crashFollower), false)
}

// Each row belongs to a group, and gets its rounds once its counter has found something.
func TestEveryKindIsPlanned(t *testing.T) {
	found := &census{traces: traces{}, leaderLoad: traceOf("log"), stream: 1000}
	var names, counters []string
	for _, k := range crashKinds {
		names, found.traces[k.name] = append(names, k.name), traceOf("log")
		require.NotEmpty(t, planRounds([]*crashKind{k}, found, false, 3), k.name)
	}
	require.ElementsMatch(t, slices.Concat(CrashPoints(), crashes.Faults()), names)

	for _, r := range countingRounds(crashKinds) {
		counters = append(counters, r.fault())
	}
	require.Equal(t,
		strings.Fields("count-load count-recovery count-deposed count-start count-restart count-behind"), counters)
}

func TestPlan(t *testing.T) {
	found := &census{
		traces: traces{
			crashFollower: traceOf("log.1 log.1 epoch log.2 log.2 log.2"), crashLeader: traceOf("epoch"),
		},
		stream:     1000,
		leaderLoad: traceOf("log.1 log.1 snapshot.5"), followerLoad: traceOf("log.1 marker"),
	}
	count := func(kinds []string, powerLoss bool, servers int) map[string]int {
		rounds := map[string]int{}
		for _, r := range planRounds(crashKindsIn(kinds...), found, powerLoss, servers) {
			rounds[r.fault()]++
		}
		return rounds
	}
	require.Equal(t, map[string]int{crashFollower: 5, crashLeader: 1, crashLoad: 3, cutRecovery: 4, relayRecovery: 2},
		count(CrashPoints(), false, 3))
	require.Equal(t, map[string]int{crashFollower: 10, crashLoad: 6}, count([]string{crashFollower, crashLoad}, true, 3))
	require.Equal(t, map[string]int{crashLoad: 6 + triesDuring}, count([]string{crashLoad}, true, 1))

	found.traces[crashes.Deposed], found.traces[crashes.Start] = traceOf("log.1"), traceOf("a b lock")
	found.traces[crashes.Behind] = traceOf("snapshot.1 epoch")
	require.Equal(t, map[string]int{crashes.Deposed: 2, crashes.Behind: 4, crashes.Start: 6, crashes.CutLeader: 4},
		count(crashes.Faults(), true, 3))

	for _, powerLoss := range []bool{false, true} {
		rounds := found.loadRounds(row(crashLoad), powerLoss)
		require.Equal(t, []bool{powerLoss, false, true}, []bool{rounds[0].follower, rounds[1].follower, rounds[2].follower},
			"the victim has a role that takes the step")
	}

	plan := planRounds(crashKindsIn(crashFollower), found, false, 3)
	require.Equal(t, []Coverage{{
		What: "kill of a recovering follower", InRecovery: true,
		Reached: []string{"fsync epoch"}, Missed: slices.Repeat([]string{"fsync log.*"}, 4),
	}}, coverage(plan, map[crashID]outcome{plan[0].id(): missed, plan[1].id(): hit}))
}

// Each distinct step has had a kill and a power loss before the plan repeats any, and a round that
// needs another attempt does not wait for the repeats.
func TestDistinctStepsComeFirst(t *testing.T) {
	for seed := range uint64(100) {
		rnd := rand.New(rand.NewPCG(seed, 0))
		trace := func() []steps.Step {
			var files []string
			for range 1 + rnd.IntN(8) {
				files = append(files, string(rune('m'+rnd.IntN(6))))
			}
			return traceOf(strings.Join(files, " "))
		}
		found := &census{
			traces: traces{crashFollower: trace(), crashLeader: trace()}, leaderLoad: trace(), followerLoad: trace(),
		}
		plan := planRounds(crashKindsIn(crashFollower, crashLeader, crashLoad), found, true, 3)

		var crashes []string
		for _, r := range requeue(slices.Clone(plan[1:]), &plan[0]) {
			crashes = append(crashes, fmt.Sprint(r.point.class, r.powerLoss))
		}
		all := slices.Compact(slices.Sorted(slices.Values(crashes)))
		require.ElementsMatch(t, all, crashes[:len(all)], "seed %d", seed)
	}
}

func TestFindStep(t *testing.T) {
	found, rounds := followerRounds(traceOf("log.1 epoch log.1"))
	r := rounds[2]
	require.Equal(t, -1, r.find(found.names(nil), traceOf("log.7 epoch other")))
	require.Equal(t, 3, r.find(found.names(nil), traceOf("vote log.7 epoch log.8 log.8")), "a step is added")
	require.Equal(t, "after step 3 of 3: fsync log.8 (kill of a recovering follower)", r.describe(traceOf("log.8")[0]))

	renamed := func(file string) []steps.Step { return []steps.Step{{Call: steps.Rename, File: file, To: "vote"}} }
	found, rounds = followerRounds(renamed("vote.QwErTy"))
	r = rounds[0]
	require.Equal(t, -1, r.find(found.names(nil), renamed("vote.AsDfGh")))
	require.Equal(t, 0, r.find(found.names(renamed("vote.AsDfGh")), renamed("vote.ZxCvBn")), "the second attempt")
}

func TestLateCrash(t *testing.T) {
	at := func(ms int64) time.Time { return time.UnixMilli(ms) }
	step := steps.Step{Call: steps.Truncate, File: "journal", Began: at(900), Ended: at(1000)}
	concurrent := steps.Step{Call: steps.Fsync, File: "other", Began: at(950), Ended: at(1010)}
	open := steps.Step{Call: steps.Open, File: "state", Preceding: 1}
	next := steps.Step{Call: steps.Fsync, File: "journal", Preceding: 1, Began: at(2000), Ended: at(2300)}
	overtaking := steps.Step{Call: steps.Rename, File: "other", Preceding: 1, Began: at(1001)}
	for name, c := range map[string]struct {
		round             round
		done, interrupted []steps.Step
		sent              int64
		want              string
	}{
		"kill within the hold":           {sent: 1240},
		"kill after the hold":            {sent: 1260, want: "after its hold"},
		"longer hold after a miss":       {round: round{misses: 1}, sent: 1490},
		"concurrent step":                {done: []steps.Step{concurrent}, sent: 1100},
		"kill after the next step":       {done: []steps.Step{next}, sent: 2400, want: "after fsync journal"},
		"kill after the hold of an open": {round: round{sample: open}, sent: 1060, want: "after its hold"},

		"next step held after a miss": {round: round{misses: 1}, interrupted: []steps.Step{overtaking}, sent: 1240},
		"kill after that hold": {
			round: round{misses: 1}, interrupted: []steps.Step{overtaking}, sent: 1260, want: "during rename other",
		},

		"power loss after an open":     {round: round{powerLoss: true}, done: []steps.Step{open}, sent: 1100},
		"power loss of an idle server": {round: round{powerLoss: true}, sent: 9000},
		"power loss within the hold":   {round: round{powerLoss: true}, interrupted: []steps.Step{next}, sent: 2240},
		"power loss after the hold": {
			round: round{powerLoss: true}, interrupted: []steps.Step{next}, sent: 2260, want: "during fsync journal",
		},
	} {
		seen := &crash{done: append([]steps.Step{step}, c.done...), interrupted: c.interrupted, sent: at(c.sent)}
		require.Equal(t, c.want, c.round.late(seen), name)
	}
}

func TestAttempts(t *testing.T) {
	for _, c := range []struct {
		attempts   []outcome
		wantMissed int
	}{
		{[]outcome{hit}, 0},
		{[]outcome{absent, absent}, 0},
		{[]outcome{absent, unplayed, absent}, 0},
		{[]outcome{missed, missed, missed, hit}, 0},
		{[]outcome{missed, missed, missed, missed}, 1},
		{[]outcome{absent, missed, absent, absent}, 1},
		{[]outcome{stuck, missed, missed, missed}, 0},
	} {
		_, plan := followerRounds(traceOf("log"))
		n := &Nemesis{sweep: sweep{stage: playing, queue: slices.Clone(plan), results: map[crashID]outcome{}}}
		s := &n.sweep
		for _, o := range c.attempts {
			require.Len(t, s.queue, 1, "%v", c.attempts)
			r := s.queue[0]
			s.queue = nil
			s.settle(&r, result{outcome: o})
		}
		require.Empty(t, s.queue, "%v", c.attempts)
		require.Equal(t, c.wantMissed, n.Gaps().Missed, "%v", c.attempts)
	}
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
				want := slices.Concat([]string{recoveryCounter.name}, c.want, []string{"restart-all"})
				require.Equal(t, want, outcomes(n))
				for s := range e.Size() {
					require.Contains(t, e.done, fmt.Sprint("start ", s))
				}
			})
		})
	}
}

// A run that is cut short says how long it needs, and a run of that length is complete.
func TestSweepCutShort(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		needs := func(limit time.Duration) time.Duration {
			n := sweepOf(t, newEnsemble(t, 3), Options{Once: true})
			ctx, cancel := context.WithTimeout(t.Context(), limit)
			defer cancel()
			require.NoError(t, n.Run(ctx))
			return n.Gaps().Needs
		}
		for _, limit := range []time.Duration{time.Second, 20 * time.Second} { // while counting, and later
			longer := needs(limit)
			require.Greater(t, longer, limit)
			require.Zero(t, needs(longer))
		}
	})
}

func TestBypassedNetworkIsNotCounted(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := sweepOf(t, newEnsemble(t, 3), Options{Once: true})
		n.Network = network.NewMessages(3) // which carries nothing
		require.NoError(t, n.Run(t.Context()))
		require.Len(t, n.Gaps().Uncounted, 1)
		require.Contains(t, n.Gaps().Uncounted[0], "count-recovery: no traffic passed between the servers")
	})
}

// Counting waits for the writes of a snapshot however slow they are, but not for a server that
// hangs.
func TestSlowWritesAreAwaited(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for most, want := range map[int]bool{loadWrites: true, loadWrites - 1: false} {
			began := time.Now()
			writes := func() int { return min(most, int(time.Since(began)/time.Second)) }
			a := &attack{Nemesis: &Nemesis{Hold: time.Second, Writes: writes}, ctx: t.Context()}
			require.Equal(t, want, a.awaitWhileWriting(nil, a.written(loadWrites)))
		}
	})
}

// A round stops waiting for its step after many writes, or many steps that follow a few. The steps
// of a long recovery do not count.
func TestRecoveryIsOver(t *testing.T) {
	var writes, taken int
	a := &attack{Nemesis: &Nemesis{Writes: func() int { return writes }}}
	trace := func() []steps.Step { return make([]steps.Step, taken) }

	over := a.recovered(trace)
	writes, taken = phaseWrites-1, 10*recoveredSteps
	require.False(t, over())
	writes++
	require.False(t, over())
	taken += recoveredSteps - 1
	require.False(t, over())
	taken++
	require.True(t, over())

	over = a.recovered(trace)
	writes += recoveredWrites - 1
	require.False(t, over())
	writes++
	require.True(t, over())
}

// Each sort of laggard is cut off while the others commit: the leader itself, or a follower for
// long.
func TestLaggards(t *testing.T) {
	for size := 3; size <= 6; size++ {
		synctest.Test(t, func(t *testing.T) {
			e := newEnsemble(t, size)
			var hurried []int // the writes at each change of pace
			a := &attack{Nemesis: sweepOf(t, e, Options{}), ctx: t.Context()}
			a.Hurry = func(bool) { hurried = append(hurried, a.Writes()) }
			leader, err := e.Leader(t.Context())
			require.NoError(t, err)
			prepare := func(kind string, absences int) cast {
				c, ok := a.prepareRecovery(&round{absences: absences}, row(kind).laggard)
				require.True(t, ok)
				return c
			}

			require.Equal(t, leader, prepare(crashFollower, 0).pivot[0])
			require.Equal(t, leader, prepare(crashes.Deposed, 0).laggards[0])
			require.Empty(t, hurried)
			began := time.Now()
			require.Equal(t, leader, prepare(crashes.Behind, 0).pivot[0])
			first := time.Since(began)
			require.Len(t, hurried, 2)
			require.Greater(t, hurried[1]-hurried[0], 5*SnapshotWrites)

			began = time.Now()
			prepare(crashes.Behind, 1)
			require.InDelta(t, first+behindTime, time.Since(began), float64(time.Second), "the second attempt")
		})
	}
}

// The clients pause from the cut until the leader has rejoined its successor, and only then.
func TestCutLeaderPausesClients(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var pauses []bool
		opts := Options{Once: true, Kinds: []string{crashes.CutLeader}}
		opts.Pause = func(on bool) { pauses = append(pauses, on) }
		n := sweepOf(t, newEnsemble(t, 5), opts)
		require.NoError(t, n.Run(t.Context()))

		rounds := slices.DeleteFunc(outcomes(n), func(outcome string) bool { return outcome != crashes.CutLeader })
		require.Len(t, rounds, streamParts-1)
		require.Equal(t, slices.Repeat([]bool{true, false}, len(rounds)), pauses)
	})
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

func TestSelectedRounds(t *testing.T) {
	play := func(t *testing.T, pattern string) ([]string, *crashes.Journal, error) {
		n, journal := sweepOf(t, newEnsemble(t, 3), Options{Once: true}), &crashes.Journal{}
		journal.Select(regexp.MustCompile(pattern))
		err := n.Run(crashes.WithJournal(t.Context(), journal))
		return outcomes(n), journal, err
	}
	synctest.Test(t, func(t *testing.T) {
		played, journal, err := play(t, "^relay")
		require.NoError(t, err)
		require.Equal(t, []string{recoveryCounter.name, relayRecovery, relayRecovery, "restart-all"}, played)
		require.Equal(t, []string{cutRecovery, relayRecovery}, crashes.Steps(journal.Plan()))
		require.Equal(t, relayRecovery, journal.Attempt(1).Step)
	})
	synctest.Test(t, func(t *testing.T) {
		played, _, err := play(t, "fsync")
		require.ErrorContains(t, err, "choose among these:\n  cut-recovery\n  relay-recovery")
		require.Equal(t, []string{recoveryCounter.name}, played)
	})
}

// A majority is stuck if its writes stop, but not if they are slow or the run ends.
func TestStuckMajority(t *testing.T) {
	for name, c := range map[string]struct {
		writes int
		limit  time.Duration
		want   outcome
	}{
		"no write":     {0, time.Hour, stuck},
		"a straggler":  {1, time.Hour, stuck},
		"slow writes":  {phaseWrites, time.Hour, hit},
		"the run ends": {0, time.Second, unplayed},
	} {
		synctest.Test(t, func(t *testing.T) {
			ctx, cancel := context.WithTimeout(t.Context(), c.limit)
			defer cancel()
			a, began := &attack{Nemesis: sweepOf(t, newEnsemble(t, 3), Options{}), ctx: ctx}, time.Now()
			a.Writes = func() int { return min(c.writes, int(time.Since(began)/(a.roundLimit()/2))) }
			restart := &crashKind{play: func(a *attack, _ *round) result {
				return a.handOver(newCast([]int{0, 1, 2}), 1, result{outcome: hit, handedOver: began})
			}}
			require.Equal(t, c.want, a.play(&round{kind: restart}).outcome, name)
		})
	}
}

func TestSnapshotIsNotClaimed(t *testing.T) {
	behind := row(crashes.Behind)
	require.Equal(t, recoveryCounter.name, countingRounds([]*crashKind{behind})[0].fault(), "to compare with")

	found := &census{traces: traces{crashFollower: traceOf("vote log.1")}}
	require.Empty(t, behind.untested(found), "not counted")
	found.traces[crashes.Behind] = traceOf("log.1 log.1 log.2")
	require.Contains(t, behind.untested(found), "only the steps of an ordinary recovery")
	found.traces[crashes.Behind] = traceOf("snapshot.7 log.8")
	require.Empty(t, behind.untested(found))
	require.Equal(t, "kill of a follower that missed 600 writes after fsync snapshot.*",
		behind.rounds(found, behind, false)[0].step())

	for file, want := range map[string]bool{"vote.tmp": false, "snapshot.7.tmp": true} {
		both := []steps.Step{{Call: steps.Rename, File: file}}
		found.traces = traces{crashFollower: both, crashes.Behind: both}
		require.Equal(t, want, behind.untested(found) == "", file)
	}
}

// The crash that precedes a violation has been tried, although its round could not finish.
func TestStepOfAViolationIsTried(t *testing.T) {
	for name, c := range map[string]struct {
		violated, sulks bool
		reached         int
	}{
		"no violation":    {},
		"lost data":       {violated: true, reached: 1},
		"does not return": {sulks: true, reached: 1},
	} {
		synctest.Test(t, func(t *testing.T) {
			e, crashed := newEnsemble(t, 3), false
			n := sweepOf(t, e, Options{Once: true, Audit: func(context.Context) bool { return c.violated && crashed }})
			k := *row(crashFollower)
			k.play = func(*attack, *round) result {
				crashed, e.sulks = true, c.sulks
				return result{outcome: stuck, handedOver: time.Now()}
			}
			n.sweep.kinds, n.sweep.queue = []*crashKind{&k}, nil
			n.sweep.census.traces[k.name] = traceOf("log")
			require.Equal(t, c.sulks, n.Run(t.Context()) != nil, name)
			require.Len(t, n.Coverage()[0].Reached, c.reached, name)
		})
	}
}

// The round that counts a start restarts a server too, so its majority can be stuck.
func TestEndOfACountedStart(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		e := newEnsemble(t, 3)
		a := &attack{Nemesis: sweepOf(t, e, Options{}), ctx: t.Context()}
		end := func() outcome {
			o, _ := a.awaitStart(0)
			return o
		}
		require.Equal(t, hit, end())
		a.Writes = func() int { return 0 }
		require.Equal(t, stuck, end())
		e.Kill(0)
		require.Equal(t, missed, end())
	})
}
