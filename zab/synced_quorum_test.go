package zab_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"quoll/zab"
)

// A leader that loses its only synced follower steps down at the next tick, however lively a
// second follower is, unless that one has acknowledged NEWLEADER (R23).
func TestOnlySyncedFollowersSustainAQuorum(t *testing.T) {
	join := func(id zab.ServerID) []*zab.Message {
		return []*zab.Message{{Kind: zab.FollowerInfo, Server: id}, {Kind: zab.AckEpoch}, {Kind: zab.Ack, Zxid: z(1, 0)}}
	}
	for steps := range len(join(3)) + 1 {
		p, out := newPeer(t, 1, zab.State{})
		p.Lead(out)
		for id, messages := range [][]*zab.Message{2: join(2), 3: join(3)[:steps]} {
			if messages != nil {
				p.LinkUp(zab.LinkID(id), zab.ServerID(id), false, out)
			}
			for _, m := range messages {
				p.Receive(zab.LinkID(id), m, out)
				p.Durable(uint64(len(out.Persist)), out)
			}
		}
		require.True(t, p.Serving())
		require.Empty(t, out.Violations)

		p.LinkDown(2, out)
		p.Progress(3)
		p.Tick(out)
		require.Equal(t, steps == len(join(3)), p.Serving(), "server 3 has sent %d messages", steps)
	}
}

// Recommit delivers the recovered log up to the given zxid and nothing after it.
func TestRecommit(t *testing.T) {
	for at, want := range map[zab.Zxid]int{0: 0, z(1, 1): 0, z(1, 2): 0, z(1, 4): 2, z(1, 5): 3, z(1, 6): 0, z(2, 1): 0} {
		state := stateOf(5, 2)
		p, out := newPeer(t, 1, state)
		p.Recommit(at, out)
		require.Len(t, out.Deliver, want, at)
		require.Equal(t, z(1, 2+uint64(want)), p.Committed(), at)
	}
}
