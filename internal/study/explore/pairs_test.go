package explore

import (
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"quoll/zab/zabtest"
)

// The profiles that are not long exercise every feature from every start.
func TestShortPairsCoverEveryFeature(t *testing.T) {
	profiles := pairProfiles()
	require.Len(t, profiles, len(starts)*len(features)*(len(features)-1)/2)
	require.Len(t, profiles, len(starts)*len(pairBounds))
	for _, s := range starts {
		for _, f := range features {
			require.True(t, slices.ContainsFunc(profiles, func(p *Profile) bool {
				pair, ok := strings.CutPrefix(p.Name, s.name+"-")
				return ok && !p.Long && slices.Contains(strings.Split(pair, "+"), f.name)
			}), "%s, %s", s.name, f.name)
		}
	}
}

// play runs the script of a profile and then some commands, and returns the events of the last.
func play(t *testing.T, p *Profile, commands ...string) string {
	var script zabtest.Script
	var step zabtest.Step
	for _, command := range p.followedBy(commands) {
		var err error
		step, err = script.Run(command)
		require.NoError(t, err, p.Name)
	}
	return strings.Join(step.Events, "\n")
}

func TestPairsStartAsTheirNamesSay(t *testing.T) {
	for _, p := range pairProfiles() {
		state := play(t, p, "show")
		require.Contains(t, state, "A Leading/Broadcast epoch=1", p.Name)
		require.Equal(t, strings.HasPrefix(p.Name, "deposed"), strings.Contains(state, "B Leading/Broadcast epoch=2"), p.Name)
		require.Equal(t, strings.Contains(p.Name, "observer"), strings.Contains(p.script[0].text, "observers=1"), p.Name)
	}
}

func TestPairsInheritTheSituationsOfBothFeatures(t *testing.T) {
	for _, p := range pairProfiles() {
		_, both, _ := strings.Cut(p.Name, "-")
		require.Contains(t, pairBounds, both)
		var inherited []string
		for _, s := range p.situations {
			inherited = append(inherited, s.feature)
		}
		require.ElementsMatch(t, strings.Split(both, "+"), slices.Compact(inherited), p.Name)
	}
}

// The quorums of three voters and of two of them always intersect.
func TestWeakFeatureMakesItsPairsInconclusive(t *testing.T) {
	if testing.Short() {
		t.Skip("runs several searches")
	}
	observer := features[slices.IndexFunc(features, func(f feature) bool { return f.name == "observer" })]
	for voters, want := range map[string]Verdict{"B": Complete, "AB": Inconclusive} {
		reconfig := features[0]
		reconfig.script[lastLogged] = strings.ReplaceAll(reconfig.script[lastLogged], "voters=B", "voters="+voters)
		p := pair{starts[0], reconfig, observer}.profile()
		p.Writes = 0
		r, err := runSearch(t.Context(), p, options{})
		require.NoError(t, err)
		require.Equal(t, want, r.Verdict, voters)
		require.Equal(t, want == Inconclusive, slices.Contains(r.Missed, situations[0].text), voters)
	}
}

func TestGroupsAndWeightsDecideTheQuorum(t *testing.T) {
	const five = "ensemble voters=5 list=ABCDE groups=AB:CD:E weights=2:1:1:1:1\nestablish A B C D E\n"
	for script, commits := range map[string]bool{
		five + "crash B C D": true,
		five + "crash D E":   false,
		"ensemble weights=1:2:1\nestablish A B C\ncrash B": false,
		"ensemble weights=1:2:1\nestablish A B C\ncrash C": true,
		// The weights stay with the voters in a new list.
		"ensemble list=ABC weights=2:1:1\nestablish A B C\nreconfig A voters=AB\nrun\ncrash B": true,
	} {
		p, err := Parse("test", []byte(script))
		require.NoError(t, err)
		require.Equal(t, commits, strings.Contains(play(t, p, "propose A x", "run"), "A delivers"), script)
	}
}
