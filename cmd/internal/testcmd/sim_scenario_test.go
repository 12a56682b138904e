package testcmd

import (
	"encoding/csv"
	"encoding/xml"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"quoll/cmd/internal/cli"
	"quoll/jepsen/sim"
)

func scenarioFile(t *testing.T, script string) string {
	path := filepath.Join(t.TempDir(), "test.scenario")
	require.NoError(t, os.WriteFile(path, []byte(script), 0o644))
	return path
}

func TestSimScenario(t *testing.T) {
	dir := t.TempDir()
	file := scenarioFile(t, "param data=old\nensemble\nstart all\nrun 1s\nclient c at A\nc create /a $data\nconverge\n")
	code, out, errs := doLong(t, "sim", file, "--set", "data=new", "--trace", "--out", dir)
	require.Zero(t, code, errs)
	require.Contains(t, out, `A  append 1:3 create /a "new"`)
	require.Contains(t, out, "A  fsync begins")
	require.Contains(t, out, "\n  c: create /a: ok at 1:3\n")
	require.FileExists(t, filepath.Join(dir, "test.jsonl"))

	file = scenarioFile(t, "# a comment\nensemble servers=5 quorum=2 latency=40\nconverge\n")
	code, out, errs = doLong(t, "sim", file)
	require.Equal(t, cli.ExitFailure, code)
	require.Empty(t, out)
	require.Contains(t, errs, file+": line 2: ")
	require.Contains(t, errs, `unknown option "servers"`)
}

func TestTraceOfTheReadme(t *testing.T) {
	code, out, errs := doLong(t, "sim", "../../../examples/failover.scenario", "--trace", "--out", t.TempDir())
	require.Zero(t, code, errs)
	require.Regexp(t, `(?s)leads epoch 2.*get /greeting: "hello"`, out)
	require.Less(t, strings.Count(out, "\n"), 500)
}

func TestSimSweep(t *testing.T) {
	dir := t.TempDir()
	file := scenarioFile(t, "param ms=1\nparam commit=2\nparam note=x\nensemble commit=$commit\nlatency all all ${ms}ms\nfsync all 1ms\n"+
		"start all\nleader A\nload A inflight=1\nmeasure 50ms\nclient c at A\nc create /a $note\n")
	code, out, errs := doLong(t, "sim", file, "--sweep", "ms=2,5", "--sweep", "commit=1..2", "--sweep", "note=<b>", "--out", dir)
	require.Zero(t, code, errs)
	require.Regexp(t, `(?m)^5 +2 +<b> +11 `, out)
	table, err := os.ReadFile(filepath.Join(dir, "test.csv"))
	require.NoError(t, err)
	records, err := csv.NewReader(strings.NewReader(string(table))).ReadAll()
	require.NoError(t, err)
	var got []string
	for _, r := range records {
		got = append(got, r[0]+" "+r[1]+" "+r[4])
	}
	require.Equal(t, []string{"ms commit commit_p50_ms", "2 1 1", "2 2 5", "5 1 1", "5 2 11"}, got)
	plot, err := os.ReadFile(filepath.Join(dir, "test.svg"))
	require.NoError(t, err)
	var svg struct {
		Bars []string `xml:"g>rect>title"`
	}
	require.NoError(t, xml.Unmarshal(plot, &svg))
	require.Contains(t, svg.Bars, "ms=5 commit=2 note=<b>: 11")

	for want, args := range map[string][]string{
		"no parameter rate":     {"--sweep", "rate=1,2"},
		"with ms=x: line 5":     {"--sweep", "ms=x"},
		"unknown column":        {"--sweep", "ms=1", "--plot", "speed"},
		"expected a name":       {"--sweep", "ms=3..1"},
		"more than 1000":        {"--sweep", "ms=1..2000000000"},
		"listed twice":          {"--sweep", "ms=1,1"},
		"cannot be combined":    {"--sweep", "ms=1", "--trace"},
		"require --seeds":       {"--shrink"},
		"do not apply":          {"--servers", "5"},
		"a value without space": {"--set", "ms"},
	} {
		code, _, errs = doLong(t, append([]string{"sim", file, "--out", dir}, args...)...)
		require.NotZero(t, code, args)
		require.Contains(t, errs, want)
	}
}

// A batch writes its shrunken failure as a scenario that fails in the same way.
func TestSimScenarioSeeds(t *testing.T) {
	dir := t.TempDir()
	file := scenarioFile(t, "ensemble voters=3 election=2 commit=1\nstart all\nrun 1s\n")
	code, out, _ := doLong(t, "sim", file, "--seeds", "1-200", "--stop", "--shrink", "--out", dir)
	require.Equal(t, cli.ExitFailure, code)
	require.Contains(t, out, ", 1 failed\n")
	small, err := filepath.Glob(filepath.Join(dir, "test-seed-*.scenario"))
	require.NoError(t, err)
	require.Len(t, small, 1)
	code, out, _ = doLong(t, "sim", small[0])
	require.Equal(t, cli.ExitFailure, code)
	require.Contains(t, out, "\n  FAILED: ")
}

// The real quoll-switches is the lab's engine, which the browser tests cover.
func TestSimPassesDisableToTheSwitches(t *testing.T) {
	dir := t.TempDir()
	t.Setenv("PATH", dir)
	file := scenarioFile(t, "ensemble\ndisable fsync\nexpect lost write\n")
	code, _, errs := doLong(t, "sim", file)
	require.Equal(t, cli.ExitFailure, code)
	require.Contains(t, errs, "make switches")

	for failure, want := range map[string]int{"": 0, "it does not hold": cli.ExitFailure} {
		program := "#!/bin/sh\necho '{\"transcript\": \"played\", \"error\": \"" + failure + "\"}'\n"
		require.NoError(t, os.WriteFile(filepath.Join(dir, switchesProgram), []byte(program), 0o755))
		var out string
		code, out, errs = doLong(t, "sim", file)
		require.Equal(t, want, code, errs)
		require.Equal(t, "played", out)
		require.Contains(t, errs, failure)
	}
}

func TestSimTurnsOffACheck(t *testing.T) {
	const loses = "ensemble election=2 commit=1\nstart all\nleader C\nclient c1 at C\nisolate C\nc1 create /x 1\nrun 2s\n"
	file := scenarioFile(t, loses)
	_, out, _ := doLong(t, "sim", file)
	require.Contains(t, out, "\n  I-LC on server B")

	code, out, _ := doLong(t, "sim", file, "--checks", "-I-LC")
	require.Equal(t, cli.ExitFailure, code, "the other checks remain")
	require.NotContains(t, out, "\n  I-LC")
	require.Contains(t, out, "ensemble election=2 commit=1 checks=-I-LC\n", "the transcript replays without the flag")
}

func TestSimSeedsAndPlansTurnOffACheck(t *testing.T) {
	var plan strings.Builder
	require.NoError(t, sim.WritePlan(&plan, new(sim.Draw(1, sim.Limits{FaultUs: 100_000}))))
	for _, run := range [][]string{{"--seed", "1", "--servers", "1"}, {"--plan", scenarioFile(t, plan.String())}} {
		code, out, errs := doLong(t, append([]string{"sim", "--json", "--checks", "-REFINE,-I-LC"}, run...)...)
		require.Zero(t, code, errs)
		require.Contains(t, out, "judged by I-ACK")
		require.NotContains(t, out, "judged by REFINE")
		require.NotContains(t, out, "judged by I-LC")
	}
}
