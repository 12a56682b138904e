package explore

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"quoll/internal/study/film"
)

func filmOf(t *testing.T, text string) *film.Film {
	t.Helper()
	require.True(t, IsTrace(text))
	p, err := Parse("test", []byte(text))
	require.NoError(t, err)
	f, err := p.Film()
	require.NoError(t, err)
	for _, m := range f.Messages {
		require.True(t, m.Ended < 0 || m.Ended > m.Sent)
	}
	return f
}

func TestACounterexampleBecomesAFilm(t *testing.T) {
	r, err := run(t.Context(), unsafeQuorums+"explore outcomes elections=1 writes=1 timeouts=2", options{})
	require.NoError(t, err)
	f := filmOf(t, r.Counterexample.script())
	last := len(f.Frames) - 1
	require.Len(t, f.Violations, 1)
	require.Equal(t, "I-LC", f.Violations[0].Check)
	for _, claim := range []string{"A has 1:2 applied a", "B is leading", "B sent C LeaderInfo epoch=2"} {
		require.True(t, film.Holds(claim, f.Facts(0, last)), claim)
	}
	fate := func(kind string) bool {
		return f.Messages[slices.IndexFunc(f.Messages, func(m film.Message) bool { return m.Kind == kind })].Lost
	}
	require.True(t, fate("Proposal"))
	require.False(t, fate("LeaderInfo"))
}

// Whatever a search can start from, the lab can show.
func TestEveryTraceBecomesAFilm(t *testing.T) {
	files, err := filepath.Glob("../../../zab/testdata/*.trace")
	require.NoError(t, err)
	profiles, err := filepath.Glob("profiles/*.trace")
	require.NoError(t, err)
	for _, file := range append(files, profiles...) {
		t.Run(filepath.Base(file), func(t *testing.T) {
			text, err := os.ReadFile(file)
			require.NoError(t, err)
			p, err := Parse(file, text)
			require.NoError(t, err)
			if _, err = p.start(); err == nil {
				f := filmOf(t, string(text))
				require.Empty(t, f.Violations)
				require.True(t, IsTrace(strings.Join(f.Script, "\n")), "its commands alone are a trace too")
			}
		})
	}
	f := filmOf(t, "election\ndeliver A B\ndeliver B A\ndeliver A C\ndeliver C A")
	require.True(t, film.Holds("A is leading", f.Facts(0, len(f.Frames)-1)))
}

func TestAFilmOfAnotherBuild(t *testing.T) {
	const stale = "ensemble\nestablish A B\n----\nA leads epoch 7, with it: B\n\n"
	require.Equal(t, "deviates", filmOf(t, stale).Frames[1].Events[2].Kind)
	p, err := Parse("test", []byte(stale+"deliver A B"))
	require.NoError(t, err)
	_, err = p.Film()
	require.ErrorContains(t, err, "build the lab from the same code")
}

func TestScenariosAreNotTraces(t *testing.T) {
	files, err := filepath.Glob("../../../jepsen/sim/testdata/*.scenario")
	require.NoError(t, err)
	require.NotEmpty(t, files)
	for _, file := range files {
		text, err := os.ReadFile(file)
		require.NoError(t, err)
		require.False(t, IsTrace(string(text)), file)
	}
	require.False(t, IsTrace(strings.Join([]string{"ensemble", "client lead at A", "lead get /"}, "\n")))
}
