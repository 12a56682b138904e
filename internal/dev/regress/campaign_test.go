//go:build linux

package main

import (
	"context"
	"io"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"quoll/internal/dev/releases"
)

type figures = map[string]float64

// fake returns a campaign whose runs take their results from a function.
func fake(t *testing.T, run func(candidate bool, s scenario) result) *campaign {
	c := &campaign{
		candidate: build{Name: "new"}, baseline: build{Name: "old"}, maxStall: time.Second, shrinkFor: time.Hour,
		out: io.Discard, journal: filepath.Join(t.TempDir(), "journal"),
		run: func(ctx context.Context, b build, s scenario) (result, error) {
			return run(b.Name == "new", s), ctx.Err()
		},
	}
	require.NoError(t, c.load())
	return c
}

func TestGenerator(t *testing.T) {
	const seeds = 1000
	unusual, seen := map[string]int{}, map[string]int{}
	for seed := range uint64(seeds) {
		s := generate(seed)
		require.Equal(t, s, generate(seed))
		parsed, err := parseScenario(s.String())
		require.NoError(t, err)
		require.Equal(t, s, parsed)
		for name, value := range s {
			unusual[name]++
			seen[name+"="+value]++
		}
	}
	require.Subset(t, slices.Collect(maps.Keys(dimensions)), scales)
	for name, list := range dimensions {
		values := strings.Fields(list)
		if slices.Contains(scales, name) {
			require.InDelta(t, seeds/2, seen[name+"="+values[len(values)-1]], seeds/10, name)
			require.Less(t, unusual[name], seeds, "%s is never plain", name)
		} else {
			require.InDelta(t, seeds/2, unusual[name], seeds/10, name)
		}
		for _, value := range values[1:] {
			require.Positive(t, seen[name+"="+value], "%s=%s is never generated", name, value)
		}
	}
	for _, bad := range []string{"voters=3,voters=5", "", "voters", "voters=4", "colour=red", "mix=-1", "voters=5,"} {
		_, err := parseScenario(bad)
		require.Error(t, err, bad)
	}
}

func TestMargins(t *testing.T) {
	limited := scenario{"memory": "limited"}
	for _, c := range []struct {
		outcome                   string
		baseline, tolerated, over float64
	}{
		{sessionsExpired, 0, 1, 2},
		{sessionsExpired, 10, 19, 20},
		{writeGap, 0.1, 1, 1.2},
		{writeGap, 3, 5.9, 6},
		{serverCPU, 0.3, 2.2, 2.4},
		{serverCPU, 2, 5.9, 6},
		{recovery, 30, 44, recoveryTimeout.Seconds()},
		{wrongCaches, 0, 0, 1},
		{serversExited, 1, 1, 2},
		{peakMemory, 100, containerMiB, containerMiB + 1},
	} {
		of := func(n float64) result { return result{Figures: figures{c.outcome: n}} }
		require.Empty(t, worse(limited, of(c.tolerated), of(c.baseline)), c)
		require.Equal(t, []string{c.outcome}, worse(limited, of(c.over), of(c.baseline)), c)
		require.Empty(t, worse(limited, of(c.over), of(c.over)), c)
	}
	require.Empty(t, worse(scenario{}, result{Figures: figures{peakMemory: 999}}, result{}), "there is no container")
}

func TestVerdicts(t *testing.T) {
	good, bad := result{}, result{Figures: figures{locksLost: 9}}
	other, down := result{Figures: figures{writeGap: 9}}, result{Figures: figures{notStarted: 1}}
	spoiled := result{Figures: bad.Figures, Stall: time.Minute}
	lost := result{Figures: figures{writesLost: 1}, Stall: time.Minute}
	for name, c := range map[string]struct {
		candidate []result
		baseline  result
		want      verdict
	}{
		"equal":              {[]result{bad}, bad, same},
		"better":             {[]result{good}, bad, same},
		"always worse":       {[]result{bad, bad, bad, bad, bad, bad}, good, regression},
		"worse but once":     {[]result{bad, bad, bad, bad, bad, good}, good, same},
		"worse in two ways":  {[]result{bad, other}, good, same},
		"does not start":     {[]result{down, down, down, down, down, down}, good, regression},
		"baseline is down":   {[]result{bad}, down, uninformative},
		"one spoiled run":    {[]result{bad, spoiled, bad, bad, bad, bad, bad}, good, regression},
		"overloaded machine": {[]result{spoiled, bad, spoiled}, good, inconclusive},
		"spoiled, no worse":  {[]result{{Stall: time.Minute}}, good, inconclusive},
		"baseline is stuck":  {[]result{bad}, result{Figures: figures{recovery: recoveryTimeout.Seconds()}}, uninformative},
		"both lose a write":  {[]result{lost}, lost, failure},
	} {
		left, order := c.candidate, ""
		campaign := fake(t, func(candidate bool, _ scenario) (r result) {
			if !candidate {
				order += "b"
				return c.baseline
			}
			order += "c"
			r, left = left[0], left[1:]
			return r
		})
		require.NoError(t, campaign.examine(t.Context(), 1, scenario{}))
		require.Equal(t, c.want, campaign.records[1].Verdict, name)
		require.Empty(t, left, name)
		require.True(t, strings.HasPrefix("cbbccbbccbbccb", order), "%s: the order is %s", name, order)
		require.Equal(t, c.want == same, campaign.report() == nil, name)
	}
}

// The first series is of a build against itself. Each of its pairs is beyond the margin.
func TestDifferenceWithinTheBaselinesVariation(t *testing.T) {
	for best, want := range map[float64]verdict{1.8: same, 2.3: regression} {
		series := map[bool][]float64{true: {8.8, 2.6, 4, best, 2.9, 4.1}, false: {2.2, 0.5, 0, 0, 0.4, 0}}
		c := fake(t, func(candidate bool, _ scenario) result {
			figure := series[candidate][0]
			series[candidate] = series[candidate][1:]
			return result{Figures: figures{staleness: figure}}
		})
		r, err := c.compare(t.Context(), scenario{})
		require.NoError(t, err)
		require.Equal(t, want, r.Verdict)
	}
}

// The campaign finds a planted regression that needs three dimensions, names just those, and resumes.
func TestSweep(t *testing.T) {
	ctx, stop := context.WithCancel(t.Context())
	c := fake(t, func(candidate bool, s scenario) result {
		if maps.Equal(s, generate(100)) {
			stop()
		}
		if candidate && s["tls"] == "on" && s["voters"] == "5" && s["purge"] == "off" {
			return result{Figures: figures{sessionsExpired: 7}}
		}
		return result{}
	})
	require.NoError(t, c.sweep(ctx, 1, 1))
	require.Len(t, c.records, 99, "an interrupted scenario has no verdict")

	journal, err := os.ReadFile(c.journal)
	require.NoError(t, err)
	require.NoError(t, os.WriteFile(c.journal, append(journal, `{"Seed":100,"Sce`...), 0o644))
	ctx, stop = context.WithCancel(t.Context())
	var ran []scenario
	resumed := fake(t, func(_ bool, s scenario) result {
		ran = append(ran, s)
		stop()
		return result{}
	})
	var out strings.Builder
	resumed.journal, resumed.out = c.journal, &out
	require.NoError(t, resumed.load())
	require.NoError(t, resumed.sweep(ctx, 1, 1))
	require.Equal(t, generate(100), ran[0])
	require.Error(t, resumed.report())
	commands := regexp.MustCompile(`make regress .*`).FindAllString(out.String(), -1)
	require.NotEmpty(t, commands)
	for _, command := range commands {
		require.Equal(t, "make regress CANDIDATE=new BASELINE=old REGRESS='-scenario purge=off,tls=on,voters=5'", command)
	}
}

// Shrinking does not end at a scenario in which the baseline is as bad as the candidate.
func TestShrinkIsConfirmed(t *testing.T) {
	c := fake(t, func(candidate bool, s scenario) result {
		if s["tls"] == "on" && (candidate || s["voters"] != "5") {
			return result{Figures: figures{sessionsExpired: 7}}
		}
		return result{}
	})
	require.NoError(t, c.examine(t.Context(), 1, scenario{"churn": "20", "purge": "off", "tls": "on", "voters": "5"}))
	require.Equal(t, &scenario{"tls": "on", "voters": "5"}, c.records[1].Shrunk)
}

func TestUnfinishedSuspectIsReported(t *testing.T) {
	ctx, interrupt := context.WithCancel(t.Context())
	defer interrupt()
	runs := 0
	c := fake(t, func(candidate bool, _ scenario) result {
		runs++
		if runs == 3 {
			interrupt()
		}
		if candidate {
			return result{Figures: figures{locksLost: 7}}
		}
		return result{}
	})
	out := new(strings.Builder)
	c.out = out
	require.NoError(t, c.examine(ctx, 1, scenario{"tls": "on"}))
	require.Error(t, c.report())
	require.Regexp(t, `inconclusive\n  locks-lost:  7.0 against 0.0\n.*-scenario tls=on'`, out.String())
}

func TestInterruptedShrinkKeepsItsProgress(t *testing.T) {
	ctx, interrupt := context.WithCancel(t.Context())
	defer interrupt()
	c := fake(t, func(candidate bool, s scenario) result {
		if !candidate && len(s) == 1 {
			interrupt()
		}
		if candidate && s["tls"] == "on" {
			return result{Figures: figures{sessionsExpired: 7}}
		}
		return result{}
	})
	require.NoError(t, c.examine(ctx, 1, scenario{"churn": "20", "tls": "on"}))
	require.NoError(t, c.load())
	out := new(strings.Builder)
	c.out = out
	require.Error(t, c.report())
	require.Regexp(t, `-scenario churn=20,tls=on'\n.*to confirm.*\n.*-scenario tls=on'`, out.String())
}

func TestDeliberateDifferences(t *testing.T) {
	shipped, err := parseDifferences(deliberateFile)
	require.NoError(t, err)
	released, err := releases.Read("../../..")
	require.NoError(t, err)
	for _, d := range shipped {
		page, _, _ := strings.Cut(d.Page, "#")
		require.FileExists(t, filepath.Join("../../../docs", page))
		require.True(t, d.Baseline == zooKeeper || released.Commits[d.Baseline] != "", d.Baseline)
	}

	const entry = "- {baseline: old, outcome: locks-lost, when: 'voters=3,tls=on', reason: why, page: LIMITS.md}"
	for _, field := range []string{"baseline", "locks", "voters", "why", "LIMITS.md"} {
		_, err = parseDifferences(strings.Replace(entry, field, "", 1))
		require.Error(t, err, field)
	}
	for _, before := range []string{"[]\n", entry + "\n---\n"} {
		_, err = parseDifferences(before + entry)
		require.Error(t, err, before)
	}
	c := fake(t, func(candidate bool, s scenario) result {
		if !candidate {
			return result{}
		}
		return result{Figures: figures{locksLost: 9, writeGap: float64(s.number("idle"))}}
	})
	c.differences, err = parseDifferences(entry)
	require.NoError(t, err)
	for text, want := range map[string]verdict{
		"tls=on": deliberate, "plain": regression, "tls=on,voters=5": regression, "tls=on,idle=500": regression,
	} {
		s, _ := parseScenario(text)
		r, _ := c.compare(t.Context(), s)
		require.Equal(t, want, r.Verdict, text)
	}
	require.False(t, c.differences[0].covers("older", locksLost, scenario{"tls": "on"}))
}

func TestTally(t *testing.T) {
	var all []observation
	for line := range strings.Lines(`1000 held 0 5
		3000 held 0 5
		2000 held 0 6
		2000 held 1 4
		2500 expired
		2600 failed ConnectionLoss
		2700 failed
		4000 read go0 1
		4500 read go0 2
		2000 wrote go0 0
		5000 wrote go0 1
		5000 large go2
		torn`) {
		all = append(all, parseObservation(line))
	}
	for _, session := range writers["wrote"][1:] {
		all = append(all, parseObservation("3500 wrote "+session+" 0"))
	}
	r := result{Figures: figures{}, Ready: time.UnixMilli(1000), Stopped: time.UnixMilli(6000)}
	r.tally(all, []tick{{time.UnixMilli(1000), 1}, {time.UnixMilli(2500), 2}, {time.UnixMilli(4600), 3}})
	r.checkWrites(all, []string{"kazoo0-0", "kazoo1-0", "java0-0", "java1-0", "go1-0", "go0-1", "go0-7"})
	require.Equal(t, figures{
		twoHolders: 1, sessionsExpired: 1, requestsFailed: 2, staleness: 1.5, writeGap: 3, largeGap: 5, writesLost: 1,
	}, r.Figures)
	require.Equal(t, []string{writesLost, twoHolders}, broken(scenario{"process": "new-disk"}, r))
	require.Empty(t, broken(scenario{"process": "new-disk", "files": "log-gone"}, r))
}

func TestSetupCountsForLossesAndGaps(t *testing.T) {
	r := result{Figures: figures{}, Ready: time.UnixMilli(9000), Stopped: time.UnixMilli(10_000)}
	r.tally([]observation{
		parseObservation("1000 wrote go0 0"), parseObservation("5000 expired"), parseObservation("8000 wrote go0 1"),
	}, nil)
	require.Equal(t, figures{sessionsExpired: 1, writeGap: 7, largeGap: 1}, r.Figures)
}

func TestAbandonedRollingRestart(t *testing.T) {
	run := func(took time.Duration) result {
		r := result{Figures: figures{}}
		require.NoError(t, r.restartInTurn(3, func(int) (time.Duration, error) {
			r.Figures[requestsFailed] += 10
			return took, nil
		}))
		return r
	}
	fast, slow := run(restartTimeout-1), run(restartTimeout)
	require.Equal(t, figures{requestsFailed: 30}, fast.Figures)
	require.Equal(t, figures{requestsFailed: 10, restartsLeft: 3}, slow.Figures)

	compare := func(candidate, baseline result) record {
		results := map[bool]result{true: candidate, false: baseline}
		r, err := fake(t, func(which bool, _ scenario) result { return results[which] }).compare(t.Context(), scenario{})
		require.NoError(t, err)
		return r
	}
	require.Equal(t, []string{restartsLeft}, compare(slow, fast).Outcomes)
	require.Equal(t, uninformative, compare(fast, slow).Verdict)
	require.Equal(t, same, compare(slow, slow).Verdict)
	require.Equal(t, regression, compare(result{Figures: figures{notStarted: 1}}, slow).Verdict)
}

// A run goes on until the last measured session has written again, but not beyond its limit.
func TestAwaitWrites(t *testing.T) {
	const limit = 15 * time.Second
	for late, want := range map[time.Duration]time.Duration{4 * time.Second: 4 * time.Second, 20 * time.Second: limit} {
		synctest.Test(t, func(t *testing.T) {
			m, began := new(member), time.Now()
			for _, session := range slices.Concat(writers["wrote"], writers["large"]) {
				m.succeeded.Store(session, began.Add(time.Millisecond))
			}
			m.succeeded.Store("java2", began.Add(-time.Millisecond))
			defer time.AfterFunc(late, func() { m.succeeded.Store("java2", time.Now()) }).Stop()
			fleet{new(member), m}.awaitWrites(began, limit)
			require.InDelta(t, want.Seconds(), time.Since(began).Seconds(), 0.15)
		})
	}
}
