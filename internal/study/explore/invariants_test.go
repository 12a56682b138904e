package explore

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"quoll/zab/zabtest"
)

func TestASearchWithoutACommitIsInconclusive(t *testing.T) {
	const healthy = "ensemble\nfsync instant\nestablish A B C\n"
	for script, want := range map[string]Verdict{
		"ensemble\nstart A\nexplore elections=1 writes=1":                   Inconclusive,
		"ensemble\nstart A\nexplore elections=1":                            Complete,
		healthy + "explore writes=1":                                        Complete,
		healthy + "propose A a\nrun\ncut A B\ncut A C\nexplore writes=1":    Inconclusive,
		healthy + "cut A B\ncut A C\nexplore writes=1 elections=1 outcomes": Complete,
	} {
		r, err := run(t.Context(), script, options{})
		require.NoError(t, err)
		require.Equal(t, want, r.Verdict, script)
	}
}

func TestOwnInvariants(t *testing.T) {
	t.Cleanup(func() { clear(invariants) })
	search := func(script string) *result {
		r, err := run(t.Context(), script, options{})
		require.NoError(t, err)
		return r
	}
	const script = "ensemble\nestablish A B C\nexplore writes=1"
	invariants["leader logs first"] = func(servers []zabtest.ServerState) error {
		for _, s := range servers {
			if len(s.Durable) > len(servers[0].Durable) {
				return fmt.Errorf("%s is ahead of A", s.Name)
			}
		}
		return nil
	}
	found := search(script)
	require.EqualError(t, found.Counterexample.Broken, "leader logs first: B is ahead of A")
	require.Equal(t, 3, found.Depth, "the write, its delivery and an fsync")
	replayed := search(found.Counterexample.script())
	require.Equal(t, found.Counterexample.Broken, replayed.Counterexample.Broken)
	require.Equal(t, Complete, search("ensemble\nfsync instant\nestablish A B C\nexplore writes=1").Verdict)
	require.Equal(t, Complete, search("election\nexplore elections=0").Verdict)

	invariants["careless"] = func(servers []zabtest.ServerState) error { return fmt.Errorf("%v", servers[9]) }
	require.ErrorContains(t, search(script).Counterexample.Broken, "careless: the invariant panics")
}
