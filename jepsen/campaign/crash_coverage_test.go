package campaign

import (
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"quoll/jepsen/nemesis"
	"quoll/jepsen/nemesis/crashes"
)

func TestStepDoubts(t *testing.T) {
	some := []nemesis.Coverage{{Reached: []string{"fsync log"}, Missed: []string{"rename a", "rename b"}}}
	none := []nemesis.Coverage{{Missed: []string{"fsync log"}}}
	cutShort := nemesis.Gaps{Needs: 18 * time.Minute}
	for name, c := range map[string]struct {
		steps    []nemesis.Coverage
		gaps     nemesis.Gaps
		explicit bool // --for
		want     string
	}{
		"steps that never came": {some, nemesis.Gaps{}, false, "^$"},
		"no step came":          {none, nemesis.Gaps{}, false, "^crashed after 0 of 1 steps: none of them came again$"},
		"default limit": {
			some, cutShort, false, "^crashed after 1 of 3 steps before the time limit: --for 21m should suffice$",
		},
		"explicit limit":         {some, cutShort, true, "^$"},
		"explicit limit, no hit": {none, cutShort, true, "^crashed after 0 of 1 steps before the time limit"},
		"still counting":         {nil, cutShort, true, "^counted no step before the time limit"},
		"only missed":            {some, nemesis.Gaps{Missed: 1}, true, "^crashed after 1 of 3 steps, and missed 1 in"},
		"not counted":            {some, nemesis.Gaps{Uncounted: []string{"x: y"}}, true, "counted in x: y$"},
		"stateless":              {nil, nemesis.Gaps{}, false, "^crashed after no step: .* --nemesis power-loss-all"},
	} {
		r := &Result{steps: c.steps, gaps: c.gaps}
		r.Options = Options{Nemesis: []string{crashPoints}, For: CrashPointsDuration, StopEarly: !c.explicit}
		require.Regexp(t, c.want, strings.Join(r.stepDoubts(), "; "), name)
	}
	require.Empty(t, new(Result).stepDoubts(), "a run without crash points")
}

func TestUntestedStepsAreShort(t *testing.T) {
	r := &Result{steps: []nemesis.Coverage{{What: "kill", Missed: strings.Fields("a b a c d e f g h a")}}}
	r.Options.Nemesis = []string{crashes.All}
	_, untested := r.stepCoverage()
	require.Len(t, untested, 2)
	require.Equal(t, "kill after a (3 times), b, c, d, e, f and 2 more", untested[0])
	require.Contains(t, untested[1], "try --nemesis power-loss-all")

	r.steps[0].Reached = []string{"fsync log"}
	_, untested = r.stepCoverage()
	require.Len(t, untested, 1)

	r.Options.Nemesis = []string{crashPoints}
	_, untested = r.stepCoverage()
	require.Len(t, untested, 2)
	require.Contains(t, untested[1], crashes.All)
}

// A longer run does not help a fault that has no steps to try.
func TestFaultWithoutSteps(t *testing.T) {
	r := &Result{Kinds: []string{crashes.Start}, Options: Options{Nemesis: []string{crashes.Start}}}
	require.Regexp(t, "^the fault crash-start never took effect: the server made no fsync", r.unconfirmed()[0])
	r.gaps.Uncounted = []string{"count-start: the start did not finish"}
	require.Regexp(t, "could not be counted$", r.unconfirmed()[0])
	r.gaps.Needs = time.Minute
	require.Regexp(t, "the run was too short$", r.unconfirmed()[0])
}

// What --steps leaves out is listed as not tested, and does not make the run inconclusive.
func TestStepsLeftOut(t *testing.T) {
	kinds := []string{crashes.Start, crashes.CutLeader}
	r := &Result{
		Options: Options{Nemesis: kinds, Steps: regexp.MustCompile("cut")}, Kinds: kinds,
		Faults: []nemesis.Fault{{Kind: crashes.CutLeader}},
		steps:  []nemesis.Coverage{{What: "kill", Missed: []string{"fsync log"}}},
		plan:   []crashes.Round{{Fault: crashes.Start, Crashes: true}, {Fault: crashes.CutLeader, Selected: true}},
	}
	require.Empty(t, slices.Concat(r.stepDoubts(), r.unconfirmed(), r.NeverDone()))
	_, untested := r.stepCoverage()
	require.Equal(t, []string{"crash-start: --steps selects no round", "kill after fsync log"}, untested)

	r.plan[0].Selected = true
	require.Equal(t, []string{"crashed after 0 of 1 steps: none of them came again"}, r.stepDoubts())
}

func TestStuckMajorityIsNamed(t *testing.T) {
	r := &Result{
		steps: []nemesis.Coverage{{Reached: []string{"a", "b"}}},
		rounds: []crashes.Attempt{
			{},
			{Step: "kill after a", Hit: true},
			{Step: "kill after b", Stuck: true},
			{Step: "kill after b", Hit: true},
			{Step: "kill after b"},
		},
	}
	require.Len(t, r.stepDoubts(), 1)
	require.Regexp(t, `committed no writes, .*: kill after b \(in 1 of 2 attempts\)$`, r.stepDoubts()[0])
}

func TestFaultWithoutRound(t *testing.T) {
	r := &Result{
		Options: Options{Nemesis: []string{crashes.All}, For: time.Minute},
		Kinds:   []string{crashLoad, crashes.Deposed, crashes.Start}, // the second has no steps
		Faults:  []nemesis.Fault{{Kind: crashLoad}, {Kind: crashes.Start, Unconfirmed: "the run ended first"}},
		steps:   []nemesis.Coverage{{Reached: []string{"fsync log"}}},
		plan:    []crashes.Round{{Fault: crashLoad, Selected: true}, {Fault: crashes.Start, Selected: true}},
		gaps:    nemesis.Gaps{Needs: 9 * time.Minute},
	}
	require.Equal(t, []string{"crash-start had no round before the time limit: --for 11m should suffice"},
		r.stepDoubts())

	r.Options.Nemesis = []string{crashPoints}
	require.Empty(t, r.stepDoubts())

	r.Options.Nemesis, r.Faults[1].Unconfirmed = []string{crashes.All}, ""
	require.Empty(t, r.stepDoubts())
}
