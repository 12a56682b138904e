package zabtest

import (
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// On random walks far beyond the bounds of any search, the cached and normalized steps of a Space
// leave the same disks, Peers and messages as an Env whose Peers are untouched.
func TestSpaceAgreesWithEnv(t *testing.T) {
	starts := []string{
		"ensemble list=ABC; start A B C",
		"ensemble voters=4 list=ABC window=1; establish A B C D; propose A x; deliver A B",
		"ensemble voters=5 list=ABCDE; fsync instant; establish A B C D E",
		"ensemble list=ABC observers=1 maxcounter=3; establish A B C D; follow B A",
		"ensemble list=A; list A voters=standalone; establish A; crash A; list A voters=ABC; start A B C",
	}
	seen := map[action]bool{}
	for seed := range 40 {
		var s Script
		play := func(lines []string) {
			for _, line := range lines {
				_, err := s.Run(line)
				require.NoError(t, err, "seed %d: %s", seed, line)
			}
		}
		play(strings.Split(starts[seed%len(starts)], "; "))
		sp, err := NewSpace(&s, Bounds{
			Elections: 15, Writes: 6, Crashes: 3, Timeouts: 6, LostDisks: 3, Snapshots: 3, Syncs: 3,
			Reconfig: "BC", Silent: seed%2 == 0, Early: seed%3 == 0,
		})
		require.NoError(t, err)
		rnd, state, path, played := rand.New(rand.NewPCG(uint64(seed), 0)), sp.Initial(), []Event{}, 0
		for range 200 {
			next, ok := randomTransition(sp, state, rnd)
			if !ok {
				break
			}
			require.Nil(t, next.Broken, "seed %d", seed)
			state, path = next.Next, append(path, next.Event)
			lines := sp.Commands(path)[played:]
			played += len(lines)
			a, i, _ := next.Event.parts()
			if seen[a] = true; a == doBarrier { // with the ID that the Space gives it
				s.env.checker.Heeds = func(name string) bool { return name != "C-SYNC" } // it needs unique IDs
				s.env.Barrier(s.env.servers[i], uint64(firstBarrier+s.env.checker.maxApplied))
			} else {
				play(lines)
			}
			var got globalState
			sp.decode(state, &got)
			if want := sp.capture(s.env); want.hosts != got.hosts || want.inbox != got.inbox {
				t.Fatalf("seed %d: %v, want %v after\n%s", seed, got, want, strings.Join(sp.Commands(path), "\n"))
			}
		}
	}
	require.Len(t, seen, int(doAccept))
}

// randomTransition prefers the events that make progress.
func randomTransition(sp *Space, state []byte, rnd *rand.Rand) (chosen Transition, ok bool) {
	total := 0
	sp.Expand(state, func(t *Transition) {
		weight := 60
		if a, _, _ := t.Event.parts(); a == doLead {
			weight = 5
		} else if a == doWrite || a == doReconfig {
			weight = 10
		} else if a < budgeted {
			weight = 1
		}
		if total += weight; rnd.IntN(total) < weight {
			chosen, chosen.Next = *t, slices.Clone(t.Next)
		}
	})
	return chosen, total > 0
}

func TestEveryCommandHasASyntax(t *testing.T) {
	require.ElementsMatch(t, append(slices.Collect(maps.Keys(commands)), "ensemble"), slices.Collect(maps.Keys(syntax)))
}
