package election_test

import (
	"testing"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"

	"quoll/election"
	"quoll/zab"
)

// Server 5 has the best vote but reaches only 3, so 3 votes for 5, while 1 and 2 vote for 3. They must
// wait until 3 has passed over 5, and give up on 3 only if it never does.
func TestCandidateThatIsHeldUpItself(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		stall := rapid.IntRange(20, 70).Draw(t, "stall")
		frozen := rapid.Bool().Draw(t, "3 is frozen")
		order := rapid.Permutation([]zab.ServerID{1, 2, 3, 4, 5}).Draw(t, "order of ticks")
		ensemble, err := zab.NewEnsemble(zab.EnsembleConfig{Voters: []zab.ServerID{1, 2, 3, 4, 5}})
		require.NoError(t, err)
		w := newNetwork(shipped, election.Config{Ensemble: ensemble, StallTicks: stall})
		for _, p := range []pair{{1, 2}, {1, 3}, {2, 3}, {1, 4}, {2, 4}, {3, 5}} {
			w.up(p.from, p.to)
		}
		start := func(id zab.ServerID) {
			own := election.Vote{Leader: id, Epoch: 1, Zxid: zab.MakeZxid(1, 2)}
			if id == 4 {
				own.Zxid--
			}
			w.start(id, own)
			w.deliverAll(1000)
		}
		for _, id := range []zab.ServerID{1, 3, 2, 5, 4} { // in this order, none decides early
			start(id)
		}

		ticks := 0
		for ; w.nodes[1].decided == 0 && ticks < 10*stall; ticks++ {
			for _, id := range order {
				if id != 3 || !frozen {
					w.tick(id)
					w.deliverAll(1000)
				}
				if w.nodes[4].left {
					start(4)
				}
			}
		}
		leader, wait := zab.ServerID(3), stall
		if frozen {
			leader, wait = 2, stall*3/2
		}
		require.Equal(t, leader, w.nodes[1].decided)
		require.InDelta(t, wait+2, ticks, 2)
	})
}

// outOfStep returns an election in which 6 has the best vote but reaches only 4 and 5, and 1 is down.
// No other candidate can win unless both pass over 6. Server 5 misses the first ticks.
func outOfStep(t require.TestingT, stall, missed int) *network {
	ensemble, err := zab.NewEnsemble(zab.EnsembleConfig{Voters: []zab.ServerID{1, 2, 3, 4, 5, 6}})
	require.NoError(t, err)
	w := newNetwork(shipped, election.Config{Ensemble: ensemble, StallTicks: stall})
	for _, p := range []pair{{2, 3}, {2, 4}, {2, 5}, {3, 4}, {3, 5}, {4, 5}, {4, 6}, {5, 6}} {
		w.up(p.from, p.to)
	}
	for id := zab.ServerID(6); id > 1; id-- {
		startEqual(w, id)
	}
	tickUntilDecided(w, missed, 2, 3, 4, 6)
	return w
}

func startEqual(w *network, id zab.ServerID) {
	w.start(id, election.Vote{Leader: id, Epoch: 1, Zxid: zab.MakeZxid(1, 2)})
	w.deliverAll(1000)
}

// tickUntilDecided ticks the given servers until 4 has a decision that stands, but at most limit times.
func tickUntilDecided(w *network, limit int, servers ...zab.ServerID) {
	for ; (w.nodes[4].decided == 0 || w.nodes[4].left) && limit > 0; limit-- {
		for _, id := range servers {
			if w.nodes[id].left {
				startEqual(w, id)
			}
			w.tick(id)
			w.deliverAll(1000)
		}
	}
}

// Two servers must not take turns at passing over the same candidate.
func TestSupportersThatAreOutOfStep(t *testing.T) {
	const stall = 20
	for missed := 0; missed < 20*stall; missed += 4 {
		w := outOfStep(t, stall, missed)
		tickUntilDecided(w, 10*stall, 2, 3, 4, 5, 6)
		require.EqualValues(t, 5, w.nodes[4].decided, "server 5 missed %d ticks", missed)
	}
}

// A supporter that is frozen never passes its candidate over, so the wait for it is bounded.
func TestFrozenSupporter(t *testing.T) {
	const stall = 20
	for missed := 0; missed < 20*stall; missed += 4 {
		w := outOfStep(t, stall, missed)
		w.up(2, 6) // now 6 can win, but only with the vote of 4
		w.deliverAll(1000)
		tickUntilDecided(w, 12*stall, 2, 3, 4, 6)
		require.EqualValues(t, 6, w.nodes[4].decided, "server 5 missed %d ticks", missed)
	}
}

// Server 4 wins only with both 1 and 2, which began to wait for it at different times. Each sees a quorum
// without 4, through 6, but 3 does not and never gives 4 up. Server 5 is down.
func TestNeededSupportersThatAreOutOfStep(t *testing.T) {
	const stall = 20
	ensemble, err := zab.NewEnsemble(zab.EnsembleConfig{Voters: []zab.ServerID{1, 2, 3, 4, 5, 6}})
	require.NoError(t, err)
	for alone := stall; alone < 20*stall; alone += 4 {
		w := newNetwork(shipped, election.Config{Ensemble: ensemble, StallTicks: stall})
		for _, p := range []pair{{1, 2}, {1, 3}, {1, 4}, {2, 3}, {3, 4}, {1, 6}, {2, 6}} {
			w.up(p.from, p.to)
		}
		w.start(6, election.Vote{Leader: 6, Epoch: 1, Zxid: zab.MakeZxid(1, 1)})
		for id := zab.ServerID(4); id > 0; id-- {
			startEqual(w, id)
		}
		tickUntilDecided(w, alone, 1, 2, 3, 4, 6)
		require.Zero(t, w.nodes[4].decided)

		w.up(2, 4)
		w.deliverAll(1000)
		tickUntilDecided(w, stall/2, 1, 2, 3, 4, 6)
		require.EqualValues(t, 4, w.nodes[4].decided, "server 2 reached it after %d ticks", alone)
	}
}
