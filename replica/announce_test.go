package replica_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"quoll/election"
	"quoll/zab"
)

// A server that has just started acts on the first notification from a recovered one, so that must
// name the history even if the sender has not ticked since its bootstrap.
func TestFirstNotificationNamesTheHistory(t *testing.T) {
	ensemble, err := zab.NewEnsemble(zab.EnsembleConfig{Voters: []zab.ServerID{1}})
	require.NoError(t, err)
	var sent []election.Notification
	s := &bareServer{vote: func(v election.Send) { sent = append(sent, v.N) }}
	s.start(barePeerConfig(1, ensemble, 1))
	for range 10 {
		s.sync()
		s.turn()
	}
	require.NotZero(t, s.peer.Zab().EstablishedID())

	s.peer.MeshUp(2, &s.act)
	s.turn()
	require.Len(t, sent, 1)
	require.Equal(t, s.peer.Zab().EstablishedID(), sent[0].HistoryID)
}
