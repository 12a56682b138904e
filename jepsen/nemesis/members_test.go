package nemesis

import (
	"testing"

	"github.com/stretchr/testify/require"
)

// A server's disk is emptied only while the server is outside of the ensemble, and it observes before it votes. At the end all
// servers are in the ensemble.
func TestMembersComeAndGo(t *testing.T) {
	changes, done := Changes(), map[string]int{}
	for seed := range uint64(40) {
		e := newEnsemble(t, 5)
		n, err := New(e, Options{Kinds: changes, Seed: seed, Reconfigure: e.Reconfigure})
		require.NoError(t, err)
		for range 12 {
			n.do(t.Context(), find(changes[n.rnd.IntN(len(changes))]))()
		}
		require.NoError(t, n.restore())
		require.Empty(t, e.wrong)
		for s := range e.up {
			require.True(t, e.up[s], "server %d", s)
			require.False(t, e.out[s], "server %d", s)
		}
		for _, f := range n.Faults() {
			if !f.Failed {
				done[f.Kind]++
			}
		}
	}
	for _, kind := range changes {
		require.Greater(t, done[kind], 20, kind)
	}
}

// A change that is refused is noted and is no error. Nobody knows whether it will happen, so no disk is emptied after it.
func TestRefusedChange(t *testing.T) {
	e := newEnsemble(t, 5)
	n, err := New(e, Options{Kinds: Changes(), Seed: 1, Reconfigure: e.Reconfigure})
	require.NoError(t, err)
	n.do(t.Context(), find("shrink"))()
	e.refuse = true
	n.do(t.Context(), find("grow"))()
	n.do(t.Context(), find("grow"))()
	f := n.Faults()
	require.Regexp(t, `^\d of 5 removed$`, f[0].Detail)
	require.Regexp(t, `^\d joined, not finished: refused$`, f[1].Detail)
	require.Empty(t, f[1].Err)
	require.True(t, f[2].Failed)
	require.Equal(t, "no spare server, and no member could be removed: refused", f[2].Err)
	require.Empty(t, e.wrong)
}
