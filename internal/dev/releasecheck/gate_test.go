//go:build linux

package main

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"quoll/jepsen/mutants"
)

const commit = "git -c user.name=test -c user.email=test@example.com commit -q --allow-empty -m test"

// repository is a clone in which the gate runs.
type repository struct {
	t    *testing.T
	root string
}

func newRepository(t *testing.T) repository {
	if _, err := exec.LookPath("git"); err != nil {
		t.Skip(err)
	}
	t.Setenv("GIT_CONFIG_GLOBAL", os.DevNull)
	r := repository{t, t.TempDir()}
	r.shell("git init -q && mkdir build && echo /build >.gitignore && git add . && " + commit)
	return r
}

func (r repository) shell(script string) string {
	cmd := exec.CommandContext(r.t.Context(), "sh", "-c", script)
	cmd.Dir = r.root
	out, err := cmd.CombinedOutput()
	require.NoError(r.t, err, "%s", out)
	return string(out)
}

func (r repository) open() (*gate, *strings.Builder) {
	out := new(strings.Builder)
	g, err := openGate(r.t.Context(), r.root, out)
	require.NoError(r.t, err)
	return g, out
}

// check runs the gate anew, and returns the names of the steps that ran, the report and its error.
func (r repository) check(steps ...step) (ran, report string, err error) {
	r.shell(": >build/ran")
	g, out := r.open()
	require.NoError(r.t, g.run(r.t.Context(), steps))
	out.Reset()
	err = g.report(steps)
	return r.shell("cat build/ran"), out.String(), err
}

func script(name, then string) step {
	return step{name, fmt.Sprintf("printf %s >>build/ran; echo 7 runs; %s", name, then), `\d+ runs`, false}
}

func TestGateResumes(t *testing.T) {
	r := newRepository(t)
	a, b, c := script("a", "true"), script("b", "test -e build/repaired"), script("c", "true")
	ran, _, err := r.check(a, b, c)
	require.Equal(t, "abc", ran)
	require.ErrorContains(t, err, "has not passed b")

	r.shell(`touch build/repaired; printf '{"Step":"b","Pas' >>` + resultsDir + "/results.jsonl")
	ran, report, err := r.check(a, b, c)
	require.Equal(t, "b", ran)
	require.NoError(t, err)
	first := r.shell("git rev-parse HEAD")[:8]
	require.Contains(t, report, "| b | "+first+" | FAILED | 7 runs |")
	require.Contains(t, report, "| b | "+first+" | passed | 7 runs |")

	r.shell(commit)
	ran, _, err = r.check(b)
	require.Equal(t, "b", ran)
	require.NoError(t, err)
	g, out := r.open()
	require.Equal(t, 1, strings.Count(out.String(), "ignoring a corrupt result"))
	require.ErrorContains(t, g.report([]step{a, b, c}), "has not passed a, c")
	require.Contains(t, out.String(), "| c | "+first+" | passed |")
	require.NotContains(t, out.String(), "FAILED")
}

// A full run stands in for a shortened one, but not the reverse, and stays in the table beside it.
func TestShortenedRuns(t *testing.T) {
	r := newRepository(t)
	full, short := script("a", "true 90m"), script("a", "true 20m")
	short.shortened = true
	ran, _, _ := r.check(full, short)
	require.Equal(t, "a", ran)
	r.shell(commit)
	_, report, err := r.check(short)
	require.NoError(t, err)
	require.Regexp(t, `passed \|.*90m.*\n.*passed, shortened.*20m`, report)
	ran, _, _ = r.check(short, full)
	require.Equal(t, "a", ran)
}

// A leak that shows after 80 minutes must not be cleared by a run of 20.
func TestShortenedRunClearsOnlyItsOwnFailure(t *testing.T) {
	for _, shortened := range []bool{false, true} {
		r := newRepository(t)
		long, short := script("a", "test -e build/repaired"), script("a", "true")
		long.shortened = shortened
		short.shortened = true
		_, _, err := r.check(long)
		require.Error(t, err)
		_, _, err = r.check(short)
		require.ErrorContains(t, err, "clears no other failure")

		r.shell("touch build/repaired")
		_, _, err = r.check(long)
		require.NoError(t, err)
		ran, _, err := r.check(short)
		require.NoError(t, err)
		require.Empty(t, ran)
	}
}

func TestOneGateAtATime(t *testing.T) {
	r := newRepository(t)
	first, _ := r.open()
	second, _ := r.open()
	require.NoError(t, first.acquire())
	require.ErrorContains(t, second.run(t.Context(), nil), "still running")
	first.release()
	require.NoError(t, second.run(t.Context(), nil))
}

func TestStepNeedsEvidence(t *testing.T) {
	_, _, err := newRepository(t).check(step{"silent", "true", `\d+ runs`, false})
	require.ErrorContains(t, err, "has not passed silent")
}

func TestResultsNameWhatWasRun(t *testing.T) {
	for change, want := range map[string]string{
		"echo >>.gitignore": "differs", "touch new.go": "differs", commit: "HEAD has moved",
	} {
		g, _ := newRepository(t).open()
		require.ErrorContains(t, g.run(t.Context(), []step{script("during", change)}), want)
		require.ErrorContains(t, g.run(t.Context(), nil), want)
		require.NoFileExists(t, g.journal())
	}
}

// A campaign that is stopped may print its counts and exit with 0, but it has not passed.
func TestStoppedStep(t *testing.T) {
	r := newRepository(t)
	endless := []step{script("a", "trap 'exit 0' TERM; echo >build/started; while :; do sleep 0.1; done")}
	r.shell("mkfifo build/started")
	ctx, interrupt := context.WithCancel(t.Context())
	go func() {
		os.ReadFile(filepath.Join(r.root, "build/started"))
		interrupt()
	}()
	g, out := r.open()
	require.ErrorContains(t, g.run(ctx, endless), "interrupted")
	require.Empty(t, g.results)

	r.shell("rm build/started")
	g.limit = 100 * time.Millisecond
	require.NoError(t, g.run(t.Context(), endless))
	require.Contains(t, out.String(), "took longer")
	require.Error(t, g.report(endless))
}

func TestPlan(t *testing.T) {
	commands := func(only string, s scope) (all string) {
		s.seed = 1
		steps, err := choose(plan(s), strings.Split(only, ","))
		require.NoError(t, err)
		for _, chosen := range steps {
			all += chosen.command + "\n"
		}
		return all
	}
	full := scope{full: true}
	require.Regexp(t, `^.* 1-5000\n.* 5001-10000\n$`, commands("sim", scope{limit: time.Minute}))
	require.Regexp(t, `^.* 20m0s'\n.*=20m0s\n$`, commands("regress,soak", scope{}))
	require.Regexp(t, `^make stress .*=20m0s\n$`, commands("stress", scope{}))
	require.Regexp(t, `^.*30m0s -jobs 1.*zookeeper\n.*1h30m0s\n$`, commands("soak,regress/zookeeper", full))
	require.Regexp(t, `^.*30m0s.*\n.*30m0s.*\n.*=1h0m0s\n$`, commands("regress,soak", scope{full: true, limit: time.Hour}))
	for _, bad := range []string{"si", "sim,", "sim/3"} {
		_, err := choose(plan(full), strings.Split(bad, ","))
		require.Error(t, err, bad)
	}
	for _, s := range plan(scope{full: true, limit: fullRegressTime}) {
		require.Equal(t, s.name == "soak/full" || s.name == "stress/full", s.shortened, s.name)
	}
	require.NotEqual(t, firstSeed("44ad4d26"), firstSeed("1031e6f3"))

	all, ofLog := commands("mutants", full), commands("mutants", scope{changed: map[string]bool{"log": true}})
	for _, m := range mutants.All() {
		require.Regexp(t, m.ID+`\b`, all)
	}
	require.Contains(t, ofLog, "M176")
	require.NotContains(t, ofLog, "M169")
}

// If the newest Go cannot be looked up, a pass with the installed one must not count.
func TestNewestGo(t *testing.T) {
	steps, err := choose(plan(scope{}), []string{"newest-go"})
	require.NoError(t, err)
	for _, c := range []struct{ named, lookup, want string }{
		{"", "echo go1.99.0", "test with go1.99.0\n"},
		{"", "false", ""},
		{"go1.98.0", "false", "test with go1.98.0\n"},
	} {
		t.Setenv("NEWEST_GO", c.named)
		fakes := `go() { [ "$1" != list ] || ` + c.lookup + `; }; ` +
			`make() { echo "$1 with $(printenv GOTOOLCHAIN)"; }; `
		out, failed := exec.CommandContext(t.Context(), "sh", "-c", fakes+steps[0].command).Output()
		require.Equal(t, c.want, string(out))
		require.Equal(t, c.want == "", failed != nil)
	}
}

func TestChangedPackages(t *testing.T) {
	const before = `package p; var a = T{1, "x y"}`
	r, want := newRepository(t), map[string]bool{"added": true}
	var edits string
	for dir, after := range map[string]string{
		"layout":    "// A comment.\npackage p\n\nvar a = T{\n1, // one\n\"x y\",\n}",
		"string":    `package p; var a = T{1, "x  y"}`,
		"operator":  `package p; var a = T{-1, "x y"}`,
		"directive": "//go:build linux\n" + before,
	} {
		r.shell("mkdir " + dir + " && echo '" + before + "' >" + dir + "/p.go")
		edits += "echo '" + after + "' >" + dir + "/p.go && "
		want[dir] = dir != "layout"
	}
	r.shell("git add . && " + commit + " && " + edits + "cp -r layout added && git add . && " + commit)

	g, _ := r.open()
	changed, err := g.changedPackages(t.Context(), "HEAD~")
	require.NoError(t, err)
	require.Equal(t, want, changed)
}
