package replica_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"quoll/replica"
)

// A full disk releases the clients even if the server last left its role for another reason.
func TestDiskThatFillsDuringAnElectionReleasesClients(t *testing.T) {
	w := newAllocWorld(t, 3, func(c *replica.Config) { c.KeepTicks = 10 })
	_, s := w.leader()
	s.peer.Abdicate(&s.act)
	require.True(t, s.peer.Keeps())
	s.peer.DiskFull(true, &s.act)
	require.False(t, s.peer.Keeps())
}
