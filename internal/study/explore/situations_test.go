package explore

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/require"
)

// A long profile would not do, because --short omits it.
func TestEveryFeatureHasAHardSituation(t *testing.T) {
	var reached []string
	for _, p := range Profiles() {
		for _, s := range situationsOf(p.Name) {
			require.False(t, p.Long, p.Name)
			reached = append(reached, s.feature)
		}
	}
	for _, f := range features {
		require.Contains(t, reached, f.name)
	}
}

func TestAWriteWithoutFaultsIsNoHardSituation(t *testing.T) {
	p, err := Parse("test", []byte("ensemble list=ABC observers=1\nfsync instant\nestablish A B C D\nexplore writes=1"))
	require.NoError(t, err)
	p.situations = situations
	r, err := runSearch(t.Context(), p, options{})
	require.NoError(t, err)
	require.Equal(t, Inconclusive, r.Verdict)
	require.Len(t, r.Missed, len(situations))
}

func TestProfileMustReachItsSituation(t *testing.T) {
	profiles := Profiles()
	p := profiles[slices.IndexFunc(profiles, func(p *Profile) bool { return p.Name == "sync" })]
	search := func() Verdict {
		r, err := runSearch(t.Context(), p, options{})
		require.NoError(t, err)
		return r.Verdict
	}
	p.Syncs = 0
	require.Equal(t, Complete, search())
	p.Elections = 0
	require.Equal(t, Inconclusive, search())
	require.NoError(t, p.Set([]string{"elections=0"}))
	require.Equal(t, Complete, search(), "the user has chosen these bounds")
}
