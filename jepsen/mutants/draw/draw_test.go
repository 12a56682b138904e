package draw

import (
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"quoll/jepsen/mutants"
)

const root = "../../.."

func (s *Sources) find(name string) *source {
	i := slices.IndexFunc(s.packages, func(p *source) bool { return p.file(name) != nil })
	if i < 0 {
		return nil
	}
	return s.packages[i]
}

func (p *source) file(name string) *file {
	i := slices.IndexFunc(p.files, func(f *file) bool { return f.name == name })
	if i < 0 {
		return nil
	}
	return p.files[i]
}

// Each drawn mutant is a change of the server that compiles, the same seed gives the same one, and all kinds come.
func TestDraw(t *testing.T) {
	if testing.Short() {
		t.Skip("type-checks the whole server")
	}
	sources, err := Load(t.Context(), root)
	require.NoError(t, err)
	seen := map[string]bool{}
	for seed := range uint64(40) {
		var m Mutant
		m, err = sources.Draw(seed, "./zab", "log", "election")
		require.NoError(t, err)
		var again Mutant
		again, err = sources.Draw(seed, "zab", "log", "election")
		require.NoError(t, err)
		require.Equal(t, m.Mutant, again.Mutant)
		var files map[string]string
		files, err = m.Files(root)
		require.NoError(t, err, m.Title)
		require.NoError(t, sources.Check(files), m.Title)
		for name, text := range files {
			p := sources.find(name)
			require.Contains(t, []string{"zab", "log", "election"}, p.name)
			require.NotEqual(t, mutants.WithoutComments(p.file(name).text), text)
		}
		kind, _, _ := strings.Cut(m.Title, " in ")
		seen[kind] = true
	}
	require.Len(t, seen, len(kinds))
	_, err = sources.Draw(1, "jepsen")
	require.ErrorContains(t, err, "no package of the server is named jepsen")
}
