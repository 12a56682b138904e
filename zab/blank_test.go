package zab_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"quoll/zab"
)

// A txn was committed by servers 2 and 3, and then 2 lost its disk. Server 1, which never had the txn, is elected by
// mistake. The promise of 2 must not close its discovery before 3, the only one that still has the txn, has been heard.
func TestForgetfulServerCountsOnlyWithAllOthers(t *testing.T) {
	const to2, to3 = zab.LinkID(2), zab.LinkID(3)
	for name, c := range map[string]struct {
		first, second zab.LinkID
		has3          uint64 // last txn of server 3
		closes        bool
	}{
		"forgetful first":      {to2, to3, 2, false},
		"forgetful last":       {to3, to2, 2, false},
		"nobody is ahead":      {to2, to3, 1, true},
		"nobody is ahead, too": {to3, to2, 1, true},
	} {
		t.Run(name, func(t *testing.T) {
			leader, out := newPeer(t, 1, stateOf(1, 0))
			leader.Lead(out)
			leader.LinkUp(to2, 2, false, out)
			leader.LinkUp(to3, 3, false, out)
			leader.Receive(to2, &zab.Message{Kind: zab.FollowerInfo, Server: 2, MaybeWiped: true}, out)
			leader.Receive(to3, &zab.Message{Kind: zab.FollowerInfo, Server: 3, Epoch: 1}, out)
			leader.Durable(1, out)
			require.EqualValues(t, 2, leader.Epoch())
			promises := map[zab.LinkID]*zab.Message{
				to2: {Kind: zab.AckEpoch},
				to3: {Kind: zab.AckEpoch, Epoch: 1, Zxid: z(1, c.has3)},
			}
			leader.Receive(c.first, promises[c.first], out)
			if c.first == to2 {
				require.Equal(t, zab.Discovery, leader.Phase(), "server 3 may have more")
			}
			leader.Receive(c.second, promises[c.second], out)
			require.Equal(t, c.closes, leader.Phase() == zab.Synchronization)
		})
	}
}

// Server 1 leads servers 2 and 3. One has lost its disk and the other one is away: the operator is told who is missing.
func TestLeaderNamesWhomItMisses(t *testing.T) {
	const to2, to3 = zab.LinkID(2), zab.LinkID(3)
	leader, out := newPeer(t, 1, stateOf(1, 1))
	leader.Lead(out)
	leader.LinkUp(to2, 2, false, out)
	require.Empty(t, leader.Missing(), "no quorum yet")
	leader.Receive(to2, &zab.Message{Kind: zab.FollowerInfo, Server: 2, MaybeWiped: true}, out)
	require.Equal(t, []zab.ServerID{3}, leader.Missing())
	leader.LinkUp(to3, 3, false, out)
	leader.Receive(to3, &zab.Message{Kind: zab.FollowerInfo, Server: 3, Epoch: 1}, out)
	require.Empty(t, leader.Missing())
}

// Server 1 was elected with the vote of wiped server 2 before it heard from server 3, which is more
// recent. It can never establish its epoch, so it must not hold the others until the init limit.
func TestLeaderOfWipedVoterYieldsToMoreRecentOne(t *testing.T) {
	const to2, to3 = zab.LinkID(2), zab.LinkID(3)
	leader, out := newPeer(t, 1, stateOf(1, 1))
	leader.Lead(out)
	leader.LinkUp(to2, 2, false, out)
	leader.LinkUp(to3, 3, false, out)
	leader.Receive(to2, &zab.Message{Kind: zab.FollowerInfo, Server: 2, MaybeWiped: true}, out)
	leader.Receive(to3, &zab.Message{Kind: zab.FollowerInfo, Server: 3, Epoch: 1}, out)
	leader.Durable(1, out)
	leader.Receive(to3, &zab.Message{Kind: zab.AckEpoch, Epoch: 1, Zxid: z(1, 2)}, out)
	require.Equal(t, zab.Looking, leader.Role())
	require.Empty(t, out.Violations)
	require.Empty(t, out.OtherHistory, "it keeps its data")
}
