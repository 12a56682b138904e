package replica_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"quoll/replica"
	"quoll/transport/wire"
	"quoll/zab"
)

// run advances every server by n ticks.
func (w *allocWorld) run(n int) {
	for range n {
		w.turn()
		for _, s := range w.servers {
			s.peer.Tick(&s.act)
			s.turn()
		}
	}
}

// reelect breaks all links and waits for a new leader.
func (w *allocWorld) reelect() {
	clear(w.mail)
	for _, s := range w.servers {
		s.close, s.waiting = func(zab.LinkID) {}, nil
		s.peer.Abdicate(&s.act)
		s.turn()
	}
	w.run(100)
	for _, s := range w.servers {
		require.True(w.t, s.peer.Serving())
	}
}

func (w *allocWorld) exists(path string) bool {
	leader, _ := w.leader()
	_, ok := leader.peer.Tree().Lookup([]byte(path))
	return ok
}

var (
	syncRoot   = body(wire.OpSync, (&wire.PathRequest{Path: []byte("/")}).Append)
	createLate = body(wire.OpCreate, create("/late", "", wire.Persistent))
)

// Once a newer connection's sync has returned, nothing from an older one takes effect (R27), wherever
// the two are and whenever elections interrupt the move.
func TestMoveSurvivesElections(t *testing.T) {
	const settled = 12 // steps that a move takes at most
	for pair := range 9 {
		for steps := range settled + 1 {
			w := newAllocWorld(t, 3)
			from, to := w.servers[pair/3], w.servers[pair%3]
			name := fmt.Sprintf("from server %d to %d, election after %d steps", 1+pair/3, 1+pair%3, steps)
			old := w.client(from, 1)
			moved := to.hello(2, old)
			w.run(steps)
			to.frame(moved, syncRoot) // ignored before the handshake is complete
			w.reelect()
			if moved.Close {
				require.Less(t, steps, settled, "%s: a client stays connected", name)
				require.EqualValues(t, 1, moved.Frames, "%s: the sync of a lost move has returned", name)
				continue
			}
			w.batch(to, moved, [][]byte{syncRoot})
			w.reelect()
			from.frame(old, createLate)
			from.frame(old, body(wire.OpCloseSession, nil))
			w.run(settled)
			w.batch(to, moved, [][]byte{body(wire.OpCreate, create("/new", "", wire.Ephemeral))})
			require.False(t, w.exists("/late"), name)
			require.True(t, w.exists("/new"), name)
		}
	}
}

// A handshake that the client has abandoned moves its session back. It must not overtake a write from
// the older connection in the follower's queue or in the leader's.
func TestHandshakeDoesNotOvertakeWrite(t *testing.T) {
	large := body(wire.OpSetData, setData("/", strings.Repeat("x", replica.MaxInFlightBytes/16), -1))
	for _, backlog := range []int{0, 3, 20} {
		w := newAllocWorld(t, 3, func(c *replica.Config) { c.LeadBytes = 1 })
		leader, follower := w.leader()
		old, busy := w.client(follower, 1), w.client(follower, 2)
		moved := leader.hello(3, old)
		w.run(10)
		w.batch(leader, moved, [][]byte{syncRoot})
		for range backlog {
			follower.frame(busy, large)
		}
		follower.frame(old, createLate)
		follower.hello(4, old)
		w.run(200)
		require.Zero(t, follower.peer.Open())
		require.False(t, w.exists("/late"), "behind %d writes", backlog)
	}
}

// A sync waits until the move is committed, also while the leader holds that request back.
func TestSyncWaitsForMove(t *testing.T) {
	w := newAllocWorld(t, 3, func(c *replica.Config) { c.LeadBytes = 1 })
	leader, follower := w.leader()
	old, busy := w.client(leader, 1), w.client(follower, 2)
	moved := follower.hello(3, old)
	follower.frame(busy, createLate)
	w.hung = leader
	w.run(5)
	require.True(t, moved.Open(), "the handshake does not wait")
	follower.frame(moved, syncRoot)
	w.run(10)
	require.False(t, moved.Idle())
	w.hung = nil
	w.run(10)
	require.True(t, moved.Idle())
}

// The failed upgrade of a fenced local session does not make its server the owner under the next leader.
func TestFenceSurvivesElection(t *testing.T) {
	w := newAllocWorld(t, 3, func(c *replica.Config) { c.LocalSessions, c.LeadBytes = true, 1 })
	leader, follower := w.leader()
	old := w.client(follower, 1)
	moved := leader.hello(2, old)
	w.run(10)
	require.True(t, moved.Close)
	w.hung = leader // it proposes the upgrade, and holds the write back
	follower.frame(old, createLate)
	w.run(10)
	w.hung = nil
	w.reelect()
	require.False(t, w.exists("/late"))
}
