package replica_test

import (
	"testing"

	"quoll/election"
	"quoll/zab"

	"github.com/stretchr/testify/require"
)

// A vote without an answer is sent again after ResendTicks, then after twice that time, up to MaxResendTicks.
func TestVotesAreSentAgain(t *testing.T) {
	ensemble, err := zab.NewEnsemble(zab.EnsembleConfig{Voters: []zab.ServerID{1, 2, 3}})
	require.NoError(t, err)
	var now int
	var sent []int
	s := &bareServer{vote: func(election.Send) { sent = append(sent, now) }}
	s.start(barePeerConfig(1, ensemble, 1))
	s.peer.MeshUp(2, &s.act)
	for ; now < 120; now++ {
		s.turn()
		s.peer.Tick(&s.act)
	}
	require.Equal(t, []int{0, 10, 30, 70, 110}, sent)
}
