package sim_test

import (
	"bytes"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"quoll/internal/study/film"
	"quoll/jepsen/sim"
)

const labStart = "ensemble voters=3\nstart all\nrun 50ms\nclient c1 at A\nclient c2 at C\n"

func filmOf(t *testing.T, script string) *film.Film {
	t.Helper()
	f, err := sim.Film(script, false)
	require.NoError(t, err, script)
	return f
}

// stateOf returns what a frame shows, independent of the film that it is in.
func stateOf(f *film.Film, frame int) (state []any) {
	for _, i := range f.Frames[frame].Servers {
		state = append(state, f.Servers[i])
	}
	for _, i := range f.Frames[frame].Clients {
		state = append(state, f.Clients[i])
	}
	for _, m := range f.Messages {
		if m.Sent <= frame && (m.Ended < 0 || m.Ended > frame) {
			state = append(state, m.From+m.To+m.Text)
		}
	}
	return append(state, f.Frames[frame].At, f.Frames[frame].Blocked)
}

// The lab branches a run by cutting its script, so the cut must lead to the very same frame.
func TestFilmBranchesAtEveryFrame(t *testing.T) {
	whole := filmOf(t, labStart+"c1 lock /l\nc2 create /x 1 &\nc2 wait\nhang B\ncrash C\nawait A broadcast\nunhang B\nc2 to B\nc2 sync\n")
	require.Greater(t, len(whole.Frames), 60)
	for i, frame := range whole.Frames {
		require.False(t, frame.Fixed)
		part := filmOf(t, strings.Join(slices.Concat(whole.Script[:frame.Done], frame.Resume), "\n"))
		require.Equal(t, stateOf(whole, i), stateOf(part, len(part.Frames)-1), "frame %d", i)
	}
}

// In every role and process, a learner enters synchronization in the frame in which it sends ACKEPOCH.
func TestFilmShowsDiscoveryUntilThePromise(t *testing.T) {
	f := filmOf(t, labStart+"crash C\nawait A synchronization\nhang A\nrun 50ms\nunhang A\nrun 50ms\n"+
		"crash all\nstart all\nrun 1s\n")
	var promised, entered []string
	for _, m := range f.Messages {
		if m.Kind == "AckEpoch" {
			promised = append(promised, fmt.Sprint(m.From, m.Sent))
		}
	}
	phases := map[string]string{}
	for n, frame := range f.Frames {
		for _, i := range frame.Servers {
			s := f.Servers[i]
			if s.Role != "leading" && s.Phase == "synchronization" && phases[s.Name] == "discovery" {
				entered = append(entered, fmt.Sprint(s.Name, n))
			}
			phases[s.Name] = s.Phase
		}
	}
	require.GreaterOrEqual(t, len(promised), 5)
	require.ElementsMatch(t, promised, entered)
}

// Filming a plan does not change its run.
func TestFilmOfAPlan(t *testing.T) {
	if testing.Short() {
		t.Skip("plays long runs")
	}
	for seed := range uint64(3) {
		plan := sim.Draw(seed, sim.Limits{Voters: [2]int{3, 3}, FaultUs: 500_000})
		var file bytes.Buffer
		require.NoError(t, sim.WritePlan(&file, &plan))
		script, err := sim.ReadScenario(file.Bytes())
		require.NoError(t, err)
		f := filmOf(t, script)
		require.Empty(t, f.Violations)
		require.Equal(t, fmt.Sprintf("%016x", sim.Run(plan, nil).Hash), f.Hash)
	}
}

func TestFilmEndsAtAViolation(t *testing.T) {
	f := filmOf(t, labStart+"crash A\nremove A log\nremove A directories\nstart A\nrun 1s\n")
	require.Len(t, f.Violations, 1)
	require.Equal(t, "I-RECOVER", f.Violations[0].Check)
	require.Equal(t, len(f.Frames)-1, f.Violations[0].Frame)
	require.True(t, f.Frames[len(f.Frames)-1].Fixed)
}

func TestFilmIsLimited(t *testing.T) {
	if testing.Short() {
		t.Skip("plays long runs")
	}
	_, err := sim.Film("ensemble voters=7\nstart all\nrun 1h", true)
	require.ErrorContains(t, err, "too long for the lab")
}

// A delayed message holds up those behind it, and a dropped one takes its link along.
func TestDelayAndDrop(t *testing.T) {
	const proposed = labStart + "run 1ms\nc2 create /x &\nrun 250us\n"
	received := func(script string) (labels []string, at []int64) {
		f := filmOf(t, proposed+script+"\nrun 40ms\n")
		require.Empty(t, f.Violations)
		for _, m := range f.Messages {
			if m.From+m.To == "CB" && strings.HasSuffix(m.Label, "1:4") && !m.Lost {
				labels, at = append(labels, m.Label), append(at, f.Frames[m.Ended].At)
			}
		}
		return labels, at
	}
	labels, usual := received("")
	require.Equal(t, []string{"Proposal 1:4", "Commit 1:4"}, labels)
	labels, late := received("delay C B Proposal 20ms")
	require.Equal(t, []string{"Proposal 1:4", "Commit 1:4"}, labels)
	require.Equal(t, []int64{usual[0] + 20_000, usual[0] + 20_000}, late)
	labels, _ = received("drop C B Proposal n=4")
	require.Equal(t, []string{"Proposal 1:4", "UpToDate 1:4"}, labels, "B reconnects and is synchronized")
}

// The lock passes on in order, also when a waiter loses its server.
func TestLockStatement(t *testing.T) {
	transcript, err := sim.Play(labStart+"client c3 at B\nc2 lock /l\nc1 lock /l &\nrun 5ms\nc3 lock /l\ncrash A\nc1 to B\n"+
		"c2 unlock\nrun 100ms\nc1 away\nrun 3s\nconverge\n", nil)
	require.NoError(t, err)
	require.Regexp(t, `(?s)c2 holds the lock.*\nc2 unlock\n.*c1 holds the lock.*\nc1 away\n.*c3 holds the lock`, transcript)
	require.Equal(t, 3, strings.Count(transcript, "holds the lock"))
}

// A contender can give up at any point of the recipe, and leaves nothing in the queue.
func TestGivingUpALock(t *testing.T) {
	for us := 0; us < 5000; us += 250 {
		_, err := sim.Play(fmt.Sprintf(`ensemble
start all
run 100ms
client c1 at A
client c2 at B
c1 lock /l
c2 lock /l &
run %dus
c2 unlock
c1 unlock
run 10ms
expect not c2 locked
c1 children /l
expect c1 got children /l: []`, us), nil)
		require.NoError(t, err, "after %d µs", us)
	}
}
