package replica_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"quoll/replica"
	"quoll/zab"
)

// A server may call another server's local session expired only after it has barred the ID;
// otherwise a late write from the first server would revive the session. That includes a server that
// has just joined a leader and does not know yet whether that leader can bar IDs.
func TestLocalSessionIsBarredRightAfterAnElection(t *testing.T) {
	w := newAllocWorld(t, 3, func(c *replica.Config) { c.LocalSessions = true })
	old, home := w.leader()
	local := w.client(home, 1)
	require.Equal(t, 1, home.peer.LocalSessions())

	// The old leader has never received a lease. It returns as a follower, because its disk is full
	// during the election.
	for _, s := range w.servers {
		s.close = func(zab.LinkID) {}
	}
	old.peer.DiskFull(true, &old.act)
	moved := old.hello(2, local)
	for _, s := range w.servers {
		s.peer.Abdicate(&s.act)
		s.turn()
	}
	for n := 0; moved.Joining(); n++ {
		require.Less(t, n, 1000, "the handshake got no response")
		if home.peer.Serving() {
			old.peer.DiskFull(false, &old.act)
		}
		w.turn()
		for _, s := range w.servers {
			s.peer.Tick(&s.act)
			s.turn()
		}
	}
	require.False(t, old.peer.Leads())
	require.True(t, moved.Close)
	_, barred := old.peer.Tree().Session(local.Session)
	require.True(t, barred)
}
