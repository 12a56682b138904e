package sim

import (
	"fmt"
	"io/fs"
	"math"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"quoll/zab"
	"quoll/zab/zabtest"
)

func measured(t *testing.T, script string) map[string]float64 {
	t.Helper()
	metrics, err := Measure(script)
	require.NoError(t, err, script)
	byName := map[string]float64{}
	for _, m := range metrics {
		byName[m.Name] = m.Value
	}
	return byName
}

// A write commits when the slowest server of the fastest quorum has acknowledged it: after that
// server's round trip plus its fsync. Its client also waits for the leader's own fsync, and for
// the 0.2 ms to and from its server.
func TestCommitLatencyIsArithmetic(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 1))
	for range 12 {
		voters := 1 + r.IntN(7)
		commit, option := voters/2+1, ""
		if r.IntN(2) == 0 {
			commit = 1 + r.IntN(voters)
			option = fmt.Sprint(" commit=", commit)
		}
		script := fmt.Sprintf("ensemble voters=%d observers=%d tick=1000%s\nfsync A 1ms\n", voters, r.IntN(2), option)
		acks := []int{1}
		for id := 2; id <= voters; id++ {
			there, back, fsync := 2+r.IntN(40), 2+r.IntN(40), 1+r.IntN(2)
			script += fmt.Sprintf("latency A %[1]s %[2]dms oneway\nlatency %[1]s A %[3]dms oneway\nfsync %[1]s %[4]dms\n", name(id), there, back, fsync)
			acks = append(acks, there+fsync+back)
		}
		slices.Sort(acks)
		script += "start all\nleader A\nload A rate=10\nmeasure 1s\n"
		m := measured(t, script)
		require.InDelta(t, acks[commit-1], m["commit_p50_ms"], 0.001, script)
		require.InDelta(t, float64(acks[commit-1])+0.4, m["write_p50_ms"], 0.001, script)
	}
}

func TestExperimentsAreArithmetic(t *testing.T) {
	const wide = "region near A B\nregion far C\nlatency all all 10ms\nlatency near far 30ms\nfsync all 1ms\nstart all\nleader A\n"
	for _, c := range []struct {
		script, metric string
		want, delta    float64
	}{
		{"ensemble tick=1000\n" + wide + "load far rate=5\nmeasure 2s", "write_p50_ms", 0.4 + 60 + 21, 0.001},
		{"ensemble tick=1000\n" + wide + "load far inflight=1\nmeasure 2s", "write_mean_ms_far", 0.4 + 60 + 21, 0.001},
		{"ensemble tick=1000\n" + wide + "load A inflight=1\nmeasure 2s", "writes_per_s", 1000 / 21.4, 1},
		{"ensemble tick=1000\n" + wide + "load A inflight=1\nmeasure 2s", "messages_proposal", 2 * 2000 / 21.4, 2},
		{"ensemble tick=1000 weights=3:1:1\n" + wide + "load A rate=5\nmeasure 2s", "commit_p50_ms", 1, 0.001},
		{"ensemble tick=1000 weights=1:0:1\n" + wide + "load A rate=5\nmeasure 2s", "commit_p50_ms", 61, 0.001},
		// A sync takes a round trip to the leader, and one from there to a quorum, but no fsync.
		{"ensemble tick=1000\n" + wide + "load far inflight=1 sync\nmeasure 2s", "read_p50_ms", 0.4 + 60 + 20, 0.001},
		{"ensemble tick=1000\n" + wide + "load A inflight=1 sync\nmeasure 2s", "reads_per_s", 1000 / 20.4, 1},
		// Each write of 10 kB crosses the limit twice, once for each follower: 160 kbit.
		{"ensemble\nbandwidth A 8Mbit\nstart all\nleader A\nload A inflight=2 size=10000\nmeasure 2s", "writes_per_s", 50, 2},
		{"ensemble\nregion r B C\nbandwidth A r 8Mbit\nstart all\nleader A\nload A inflight=2 size=10000\nmeasure 2s", "writes_per_s", 50, 2},
		// The followers notice silence after syncLimit, 500 ms from the last ping.
		{"ensemble\nstart all\nleader A\nfailover isolate", "failover_ms", 500, 50},
	} {
		require.InDelta(t, c.want, measured(t, c.script)[c.metric], c.delta, "%s of\n%s", c.metric, c.script)
	}
}

func TestReadLoad(t *testing.T) {
	const begin = "ensemble\nstart all\nleader A\nload A rate=100\n"
	require.NotContains(t, measured(t, begin+"measure 100ms"), "reads_per_s")

	const crash = begin + "load C rate=200 sync\nload C inflight=2 sync\nrun 50ms\ncrash C\n"
	m := measured(t, crash+"measure 1s")
	require.InDelta(t, 200, m["reads_failed"], 30)
	require.Zero(t, m["writes_failed"])

	m = measured(t, crash+"start C\nrun 1s\nmeasure 100ms\nconverge")
	require.Greater(t, m["reads_per_s"], 400.0)
	require.Zero(t, m["reads_failed"])
}

// Elections need the election quorum, while a leader lasts as long as it has a commit quorum.
func TestSeparateQuorums(t *testing.T) {
	const begin = "ensemble voters=5 election=4 commit=2\nstart all\nleader A\nload A rate=100\n"
	m := measured(t, begin+"crash C D E\nrun 1s\nmeasure 1s")
	require.Greater(t, m["writes_per_s"], 50.0)
	require.Zero(t, m["writes_failed"])
	require.Positive(t, measured(t, begin+"failover")["failover_ms"])
	require.True(t, math.IsNaN(measured(t, begin+"crash E\nfailover")["failover_ms"]), "three servers cannot elect")
}

// Seeds find the write that disjoint quorums lose, and it shrinks to a short script that loses it too.
func TestDisjointQuorumsLoseAWrite(t *testing.T) {
	if testing.Short() {
		t.Skip("plays hundreds of scenarios")
	}
	script, err := os.ReadFile("../../docs/studies/unsafe.scenario")
	require.NoError(t, err)
	for seed := range uint64(200) {
		extended, err := Explore(string(script), seed)
		if err == nil {
			continue
		}
		var v *Violation
		require.ErrorAs(t, err, &v, extended)
		if !v.LostWrite {
			continue
		}
		small := ShrinkScenario(extended, time.Hour)
		require.Less(t, strings.Count(small, "\n"), 20, small)
		transcript, err := Play(small, nil)
		require.ErrorAs(t, err, &v)
		require.Regexp(t, `^Lost write: writer. was told that create /x\d+ succeeded as \d+:\d+, but . was then elected`, v.Explanation)
		require.Contains(t, transcript, ": ok at ")
		f, err := Film(transcript, false)
		require.NoError(t, err)
		require.NotEmpty(t, f.Violations, "the lab shows the failure")
		require.Equal(t, v.Check, f.Violations[0].Check)
		return
	}
	t.Fatal("no seed lost a write")
}

// The same search finds nothing where quorums intersect.
func TestIntersectingQuorumsAreSafe(t *testing.T) {
	seeds := uint64(12)
	if testing.Short() {
		seeds = 1
	}
	for _, options := range []string{"voters=5", "voters=5 commit=2", "voters=4 commit=1", "voters=4 election=3 commit=4", "weights=2:1:1 observers=1"} {
		for seed := range seeds {
			extended, err := Explore("ensemble "+options+"\nstart all\nrun 1s\n", seed)
			require.NoError(t, err, extended)
		}
	}
}

// Ensemble's own counting agrees with the definition for all sizes.
func TestQuorumSizes(t *testing.T) {
	majority, err := zab.NewEnsemble((&Plan{Voters: 4, Observers: 1}).ensemble())
	require.NoError(t, err)
	for sizes := range 16 {
		election, commit := 1+sizes/4, 1+sizes%4
		e := majority.WithQuorumSizes(election, commit)
		var s zab.Set
		s.Add(5) // the observer
		for n := 1; n <= 4; n++ {
			s.Add(zab.ServerID(n))
			require.Equal(t, []bool{n >= election, n >= commit}, []bool{e.Elects(s), e.Quorum(s)})
			require.Equal(t, []bool{n >= election, n >= commit}, []bool{zabtest.Elects(e, s), zabtest.Quorum(e, s)})
			require.Equal(t, []bool{n > 2, n > 2}, []bool{majority.Elects(s), majority.Quorum(s)})
		}
	}
}

func TestInvalidExperiments(t *testing.T) {
	for script, want := range map[string]string{
		"ensemble commit=4":                     "cannot be larger than the 3 voters",
		"ensemble commit=2 weights=1:1:1":       "cannot be combined",
		"ensemble weights=1:1":                  "2 weights for 3 voters",
		"ensemble weights=0:0:0":                "no quorum is possible",
		"ensemble weights=2,1,1":                "such as 2:1:1",
		"ensemble commit=2\nlist A voters=AB":   "cannot change its members",
		"ensemble\nlatency A eu 1ms":            `expected a server, a region or all, not "eu"`,
		"ensemble\nlatency A B 0s":              "at least 1us",
		"ensemble\nbandwidth A 100MB":           "such as 100Mbit",
		"ensemble\nregion all A":                "is taken",
		"ensemble\nstart all\nrun 1s\nleader A": "already decided",
		"ensemble\nstart A\nleader A":           "needs a quorum",
		"ensemble\nload A rate=1":               "accepts no client",
		"ensemble\nload A":                      "either rate or inflight",
		"ensemble\nfailover":                    "no leader",
		"ensemble\nstart all":                   "no measure or failover",
		"each n=1..2\nensemble\nmeasure 1s":     "each cannot be combined",
	} {
		_, err := Measure(script)
		require.ErrorContains(t, err, want, script)
	}
}

// The manual has an example of every statement, and names every option.
func TestLanguageIsDocumented(t *testing.T) {
	var manual []byte
	err := filepath.WalkDir("../../docs", func(page string, _ fs.DirEntry, err error) error {
		if err != nil || filepath.Ext(page) != ".md" {
			return err
		}
		text, err := os.ReadFile(page)
		manual = append(manual, text...)
		return err
	})
	require.NoError(t, err)
	require.NotEmpty(t, manual)
	for name := range statements {
		require.True(t, strings.Contains(string(manual), "`"+name), name)
	}
	for item := range strings.FieldsSeq(statements["ensemble"].usage) {
		key, _, _ := strings.Cut(item[1:], "=")
		require.True(t, strings.Contains(string(manual), "`"+key+"`"), key)
	}
}

// No line makes the parser panic, and an accepted one has every required value.
func FuzzStatement(f *testing.F) {
	for _, line := range []string{"crash A power after=3", "latency all B 1ms jitter=2us", "rot A log all", "ensemble weights=1:2", "hold A = B"} {
		f.Add(line)
	}
	p := newScenario(nil)
	require.NoError(f, p.do("ensemble"))
	f.Fuzz(func(t *testing.T, line string) {
		words := strings.Fields(line)
		if len(words) == 0 {
			return
		}
		usage := statements[words[0]].usage
		if c, err := p.parse(words, usage); err == nil && strings.HasPrefix(usage, "SERVER") {
			require.NotEmpty(t, c.servers)
		}
	})
}

// The studies of the manual play without a violation. Readers adapt them to plan deployments, so
// they override the language's defaults where those differ from a packaged server's.
func TestStudies(t *testing.T) {
	if testing.Short() {
		t.Skip("simulates a minute")
	}
	for _, study := range []string{"leader", "quorums", "size"} {
		script, err := os.ReadFile("../../docs/studies/" + study + ".scenario")
		require.NoError(t, err)
		require.Regexp(t, `(?m)^ensemble .* tick=2000 followercommit=1$`, string(script), study)
		m := measured(t, string(script))
		require.Positive(t, m["writes_per_s"], study)
		require.Positive(t, m["failover_ms"], study)
	}
}

func TestLatencyGaps(t *testing.T) {
	const regions = "region us A\nregion eu B\nregion asia C\nlatency us eu 4ms\nlatency us asia 7ms\n"
	for setup, gap := range map[string]string{
		"ensemble\n" + regions:                                       "from B (eu) to C (asia)",
		"ensemble\n" + regions + "latency eu asia 9ms oneway":        "from C (asia) to B (eu)",
		"ensemble voters=4\n" + regions + "latency eu asia 9ms":      "from A (us) to D (no region)",
		"ensemble\n" + regions + "latency eu asia 9ms":               "",
		"ensemble\nlatency all all 200us\n" + regions:                "",
		"ensemble\nregion us A B\nlatency us C 4ms":                  "",
		"ensemble\nregion far C\nlatency A far 4ms\nlatency B C 4ms": "",
		"ensemble\nregion writers A":                                 "",
	} {
		for _, statement := range []string{"measure 1ms", "failover"} {
			_, err := Measure(setup + "\nstart all\nleader A\n" + statement)
			if gap == "" {
				require.NoError(t, err, setup)
			} else {
				require.ErrorContains(t, err, "no latency is set "+gap, setup)
			}
		}
	}
}

func TestUnusedParameter(t *testing.T) {
	for _, line := range []string{"leader A", "leader A # $at", "leader $attic"} {
		_, err := SetParam("param at=A\n"+line, "at", "B")
		require.ErrorContains(t, err, "line 1: the parameter at has no effect", line)
	}
	for _, line := range []string{"leader $at", "leader ${at}"} {
		script, err := SetParam("param at=A\n"+line, "at", "B")
		require.NoError(t, err)
		require.Equal(t, "param at=B\n"+line, script)
	}
}
