package explore

import (
	"context"
	"flag"
	"io"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"quoll/internal/dev/texttest"
	"quoll/internal/study/search"
	"quoll/internal/textfile"
)

var all = flag.Bool("all", false, "also run the profiles that are not quick")

// Each profile gives its expected verdict, and is large enough to make progress after its faults.
func TestProfiles(t *testing.T) {
	for _, p := range Profiles() {
		t.Run(p.Name, func(t *testing.T) {
			if !*all && (!p.Quick || testing.Short()) {
				_, err := p.start()
				require.NoError(t, err)
				return
			}
			r, err := runSearch(t.Context(), p, options{})
			require.NoError(t, err)
			t.Logf("%d states, %d replays, depth %d", r.States, r.Replays, r.Depth)
			if c := r.Counterexample; c != nil && !p.Unsafe {
				t.Fatalf("violation: %v\n%s", c.Broken, c.script())
			}
			require.Equal(t, p.Unsafe, r.Verdict == Violation)
			require.NotEqual(t, Inconclusive, r.Verdict)
			require.Empty(t, r.unused)
			require.True(t, p.Unsafe || r.Progress > 0, "no run makes progress after its faults")
		})
	}
}

func run(ctx context.Context, text string, o options) (*result, error) {
	p, err := Parse("test", []byte(text))
	if err != nil {
		return nil, err
	}
	return runSearch(ctx, p, o)
}

const unsafeQuorums = "ensemble list=ABC election=2 commit=1\nfsync instant\nestablish A B C\n"

func TestCounterexampleIsShortestAndReplays(t *testing.T) {
	r, err := run(t.Context(), unsafeQuorums+"explore outcomes elections=1 writes=1 timeouts=2", options{})
	require.NoError(t, err)
	// The write, two lost links, an election, a follower and the three messages of discovery.
	require.Equal(t, 8, r.Depth)
	found := r.Counterexample
	require.Regexp(t, `^lost write: . serves as the leader of epoch 2 without 1:2 "a"`, found.Broken.Error())

	r, err = run(t.Context(), "\ufeff"+strings.ReplaceAll(found.script(), "\n", "\r\n"), options{})
	require.NoError(t, err)
	require.Equal(t, Violation, r.Verdict)
	require.Equal(t, found.Steps, r.Counterexample.Steps)
	require.Equal(t, "I-LC", r.Counterexample.Broken.Name)

	var text strings.Builder
	found.explain(&text)
	found.diagram(&text)
	require.Contains(t, text.String(), "B has a quorum of promises for epoch 2.")
	require.Contains(t, text.String(), "│   ○───▶  B→C LeaderInfo epoch=2")
}

func TestGuarantees(t *testing.T) {
	for name, script := range map[string]string{
		"two leaders": "ensemble election=1 commit=3\nstart A B C\nexplore outcomes elections=2",
		"stale sync":  unsafeQuorums + "hold A B\nhold A C\nestablish B C\npropose B x\nexplore outcomes syncs=1",
		"lost write":  unsafeQuorums + "establish B C\npropose B x\nexplore outcomes writes=1",
	} {
		r, err := run(t.Context(), script, options{})
		require.NoError(t, err)
		require.Equal(t, name, r.Counterexample.Broken.Name)
	}
}

func TestLimits(t *testing.T) {
	const huge = "ensemble list=ABC\nestablish A B C\nexplore elections=9 writes=9 crashes=9"
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	r, err := run(ctx, huge, options{Progress: func(r *result) {
		if r.Depth > 0 {
			cancel()
		}
	}})
	require.NoError(t, err)
	require.Equal(t, Incomplete, r.Verdict)
	require.Positive(t, r.Depth)

	r, err = run(t.Context(), huge, options{Memory: 1 << 20})
	require.NoError(t, err)
	require.Equal(t, Incomplete, r.Verdict)
	require.Equal(t, search.ErrMemory, r.Stopped)
}

// A mistake in a script is an error with its line, and never a verdict.
func TestInvalidScripts(t *testing.T) {
	for script, want := range map[string]string{
		"":                                       "has no commands",
		"start A":                                "test:1: a script must begin",
		"ensemble":                               "no server is running",
		"ensemble\nestablish A B\npropose B x":   "B does not lead",
		"ensemble\nestablish A B\npropose D x":   `"D" is neither a server`,
		"ensemble voters=x":                      "voters needs a number",
		"ensemble groups=AB":                     "must name each of the voters ABC once",
		"ensemble groups=AB:BC":                  "must name each of the voters ABC once",
		"ensemble weights=1:2":                   "one number for each",
		"ensemble weights=1:-2:1":                "a weight is a number",
		"ensemble weights=0:0:0":                 "no quorum is possible",
		"ensemble weights=0:0:1 list=AB":         "no quorum is possible",
		"ensemble weights=1:2:1 commit=2":        "either quorum sizes",
		"ensemble list=ABD":                      "not a list of voters",
		"ensemble voters=8\nstart A":             "at most 7",
		"ensemble\nlead A":                       "test:2: A is down",
		"ensemble\nstart D":                      `"D" is neither a server`,
		"ensemble\nstart A\nfollow A":            "needs 2",
		"ensemble\n----\nstart A":                "test:3: this command is inside a transcript",
		"ensemble observers=1\nestablish D A":    "may not lead",
		"ensemble\nexplore write=1":              `test:2: unknown bound "write"`,
		"ensemble\nstart A\nexplore reconfig=AB": "the membership is fixed",
		"election\nexplore writes=1":             "only the bounds",
		"election\ndeliver A B\ndeliver A B":     "test:3",
	} {
		_, err := run(t.Context(), script, options{})
		require.ErrorContains(t, err, want, script)
	}
}

func FuzzScript(f *testing.F) {
	for _, p := range Profiles() {
		f.Add(strings.Join(p.followedBy(nil), "\n"))
	}
	stopped, stop := context.WithCancel(f.Context())
	stop()
	f.Fuzz(func(t *testing.T, script string) {
		if r, err := run(stopped, script, options{}); err == nil && r.Verdict == Violation {
			require.NotEqual(t, "panic", r.Counterexample.Broken.Name, r.Counterexample.Broken)
			r.Counterexample.explain(io.Discard)
			r.Counterexample.diagram(io.Discard)
		}
	})
}

func TestAnOutdatedTranscriptIsNoticed(t *testing.T) {
	for epoch, line := range map[string]int{"1": 0, "2": 2} {
		p, err := Parse("t", []byte("ensemble\nestablish A B\n----\nA leads epoch "+epoch+", with it: B\n"))
		require.NoError(t, err)
		require.Equal(t, line, p.deviation())
	}
}

func TestProfileInTheWrongEncoding(t *testing.T) {
	const script = "ensemble voters=3 list=ABC\n"
	for _, before := range []string{script, script + "----\nok\n"} {
		for _, file := range texttest.Appended(before, "\nexplore crashes=1") {
			_, err := Parse("p", []byte(file))
			require.ErrorIs(t, err, textfile.ErrStrayLine)
		}
	}
	for _, file := range texttest.Unmarked(script) {
		_, err := Parse("p", []byte(file))
		require.ErrorIs(t, err, textfile.ErrBinary)
	}
}
