package sim_test

import (
	"bytes"
	"flag"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	_ "github.com/cockroachdb/datadriven" // for its flag -rewrite
	"github.com/stretchr/testify/require"

	"quoll/internal/dev/texttest"
	"quoll/internal/textfile"
	"quoll/jepsen/sim"
)

// TestScenarios replays testdata/*.scenario: what bugs of such systems were, step by step, and what
// Quoll does instead. With -rewrite the outcomes are written anew: review the difference like code.
func TestScenarios(t *testing.T) {
	rewrite := flag.Lookup("rewrite").Value.String() == "true"
	for _, path := range files(t, "testdata/*.scenario") {
		t.Run(strings.TrimSuffix(filepath.Base(path), ".scenario"), func(t *testing.T) {
			if testing.Short() && strings.HasPrefix(filepath.Base(path), "zk-") {
				t.Skip("replays a bug of ZooKeeper")
			}
			script, err := os.ReadFile(path)
			require.NoError(t, err)
			require.Contains(t, string(script), "\nconverge\n", "only converge checks the history")
			transcript, err := sim.Play(string(script), nil)
			require.NoError(t, err, "%s", transcript)
			if rewrite {
				require.NoError(t, os.WriteFile(path, []byte(transcript), 0o600))
				return
			}
			require.Equal(t, string(script), transcript)
		})
	}
}

func files(t *testing.T, pattern string) []string {
	t.Helper()
	paths, err := filepath.Glob(pattern)
	require.NoError(t, err)
	require.NotEmpty(t, paths, pattern)
	return paths
}

var (
	link   = regexp.MustCompile(`\]\(([^):]+)\)`)
	number = regexp.MustCompile(`\d+`)
	// opening is that of a file which shows a bug: its numbers, what it was, and what is instead.
	opening = regexp.MustCompile(`^ZOOKEEPER-(\d+(?:, \d+)*)[:,].+ Quoll: .+`)
)

// The table of testdata/README.md and the files say the same: each file that it names exists, each file
// that is named after a bug is in the line of that bug, and each begins with what the bug was.
func TestKnownBugsAreListed(t *testing.T) {
	const root = "../.."
	doc, err := os.ReadFile("testdata/README.md")
	require.NoError(t, err)
	_, table, ok := strings.Cut(string(doc), "\n## Known bugs of such systems\n")
	require.True(t, ok)
	table, _, _ = strings.Cut(table, "\n## ")
	listed := map[string][]string{} // numbers of the lines in which a file is named
	for line := range strings.Lines(table) {
		cells := strings.Split(line, "|")
		if len(cells) != 5 || !strings.Contains(cells[3], "](") {
			continue
		}
		for _, m := range link.FindAllStringSubmatch(cells[3], -1) {
			name := filepath.ToSlash(filepath.Join("jepsen/sim/testdata", m[1]))
			require.FileExists(t, filepath.Join(root, name), line)
			listed[name] = append(listed[name], number.FindAllString(cells[1], -1)...)
		}
	}
	require.Greater(t, len(listed), 50)

	paths := slices.Concat(files(t, "testdata/*.scenario"), files(t, root+"/zab/testdata/zk-*.trace"))
	for _, path := range paths {
		full, err := filepath.Abs(path)
		require.NoError(t, err)
		top, err := filepath.Abs(root)
		require.NoError(t, err)
		name, err := filepath.Rel(top, full)
		require.NoError(t, err)
		numbers, ok := listed[filepath.ToSlash(name)]
		require.True(t, ok, "%s is not in the table", name)
		if id := number.FindString(filepath.Base(name)); id != "" {
			require.Contains(t, numbers, id, "%s is in the line of another bug", name)
			require.Regexp(t, opening, firstParagraph(t, path), name)
		}
	}
}

// firstParagraph returns the comment with which a file begins, as one line.
func firstParagraph(t *testing.T, path string) string {
	t.Helper()
	b, err := os.ReadFile(path)
	require.NoError(t, err)
	top, _, _ := strings.Cut(string(b), "\n\n")
	var words []string
	for line := range strings.Lines(top) {
		require.True(t, strings.HasPrefix(line, "# "), "%s opens with a paragraph, not %q", path, line)
		words = append(words, strings.TrimSpace(line[2:]))
	}
	return strings.Join(words, " ")
}

// What a scenario asks for in vain, and a promise that is broken, end it.
func TestScenarioFaults(t *testing.T) {
	const begin = "ensemble voters=3\nstart A B C\nrun 1s\nclient c1 at A\n"
	for script, fault := range map[string]string{
		"# nothing\n": "the scenario is empty",
		"start A":     `line 1: "start A": no ensemble has been declared`,
		"\nensemble servers=5 quorum=2 latency=40":       `line 2: "ensemble servers=5 quorum=2 latency=40": unknown option "servers"` + "\nusage: ensemble [voters=",
		"ensemble voters=0":                              `voters must be a number from 1 to 26, not "0"`,
		"ensemble voters=3 voters=5":                     "voters is given twice",
		"ensemble\n  start A":                            `line 2: "start A": remove the indentation`,
		begin + "  c1 get /a":                            "remove the indentation",
		begin + "  an outcome\nstop A":                   `line 6: "stop A": unknown statement or client "stop"`,
		"ensemble # \x1b[2J":                             "control characters",
		begin + "ensemble":                               "already declared",
		begin + "start":                                  "expected a server",
		begin + "start A":                                "A is running",
		begin + "crash D":                                `expected a server of this ensemble, not "D"`,
		begin + "crash A powr":                           `unknown word "powr"`,
		begin + "crash all\ncrash leader":                "there is no leader now",
		begin + "run":                                    "expected a duration",
		begin + "run 40":                                 `expected a duration such as 200ms, up to 1h, not "40"`,
		begin + "run -1s":                                "expected a duration",
		begin + "c1":                                     "expected an operation",
		begin + "c1 fly /a":                              "unknown operation",
		begin + "c1 get a":                               "expected a path",
		begin + "c1 create /a x ephemerl":                `unknown word "ephemerl"`,
		begin + "c1 multi set /a; get /a":                "a multi consists of",
		begin + "c1 multi set /a;":                       "expected an operation",
		begin + "c2 get /a":                              "unknown statement or client",
		begin + "client run at A":                        "the name run is taken",
		begin + "wipe A":                                 "the server is running",
		begin + "hold A":                                 "expected a server",
		begin + "await A B":                              "expected discovery or synchronization or broadcast",
		begin + "rot A log":                              "A is running",
		begin + "list A voters=ABZ":                      "voters must be a list of servers",
		begin + "converge now":                           `unknown word "now"`,
		begin + "converge\nshow":                         "converge must be the last statement",
		begin + "run $time":                              "unknown parameter $time",
		"param a=1\nparam a=2":                           "declared twice",
		"each n=3..1\n" + begin:                          "expected one ascending range",
		"each m=1..3\n" + begin:                          "expected one ascending range",
		"each n=2..4\n" + begin + "c1 create /a n=${n}x": `n=2: line 6: "c1 create /a n=${n}x": n must be a number from 1 to 100000, not "2x"`,
		// The log is gone, and with it what A had acknowledged, and the file that says so: nobody can notice
		// but who remembers.
		begin + "c1 create /a\ncrash A\nremove A log\nremove A directories\nstart A\nconverge": "I-RECOVER",
	} {
		_, err := sim.Play(script, nil)
		require.ErrorContains(t, err, fault, script)
	}
}

// What a scenario shows does not depend on who watches, and a tracer is told all of it.
func TestScenarioIsTraced(t *testing.T) {
	script, err := os.ReadFile("testdata/zk-1675.scenario")
	require.NoError(t, err)
	var steps sim.Recording
	transcript, err := sim.Play(string(script), &steps)
	require.NoError(t, err)
	require.Equal(t, string(script), transcript)
	require.NotEmpty(t, steps.Steps)
}

// Files work as editors save them, and a word that looks like a server can be data.
func TestScenarioFiles(t *testing.T) {
	const script = "param data=A\nensemble # three voters\nstart all\nrun 1s\nclient c1 at leader\nc1 create /a $data\nc1 get /a"
	for _, file := range texttest.Unmarked(script) {
		_, err := sim.ReadScenario([]byte(file))
		require.ErrorIs(t, err, textfile.ErrBinary)
	}
	for _, file := range texttest.Appended(script+"\n", "kill leader") {
		_, err := sim.ReadScenario([]byte(file))
		require.ErrorIs(t, err, textfile.ErrStrayLine)
	}
	windows := texttest.Saved(strings.ReplaceAll(script, "\n", "\r\n"))
	for _, file := range append(windows, script, strings.ReplaceAll(script, "\n", "\r")) {
		text, err := sim.ReadScenario([]byte(file))
		require.NoError(t, err)
		transcript, err := sim.Play(text, nil)
		require.NoError(t, err)
		require.Contains(t, transcript, `c1: get /a: "A"`)
	}
}

// A plan that is read as a scenario takes exactly the steps that it takes on its own.
func TestPlanAsScenario(t *testing.T) {
	plan := sim.Draw(5, sim.Limits{Voters: [2]int{3, 3}, FaultUs: 500_000, Faults: []string{"kill", "links"}})
	var file bytes.Buffer
	require.NoError(t, sim.WritePlan(&file, &plan))
	script, err := sim.ReadScenario(file.Bytes())
	require.NoError(t, err)
	var want, got sim.Recording
	sim.Run(plan, &want)
	_, err = sim.Play(script, &got)
	require.NoError(t, err)
	require.Equal(t, want.Steps, got.Steps)
}
