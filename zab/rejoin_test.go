package zab_test

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"quoll/zab"
)

// Leader 1 commits a transaction with server 2 alone, which then loses its disk. Server 3 may have
// followed another leader since, and it lacks the transaction.
func TestWipedVoterIsSyncedOnlyOnceTheOthersFormAQuorum(t *testing.T) {
	const to2, to3, again = zab.LinkID(2), zab.LinkID(3), zab.LinkID(4)
	for name, info := range map[string]zab.Message{
		"empty":  {Kind: zab.FollowerInfo, Server: 2, MaybeWiped: true},
		"silent": {Kind: zab.FollowerInfo, Server: 2, Observer: true},
	} {
		for _, first := range []zab.Kind{zab.PingReply, zab.Ack} {
			t.Run(name+"/"+first.String(), func(t *testing.T) {
				leader, out := newPeer(t, 1, stateOf(1, 0))
				fromBoth := func(m zab.Message) {
					for _, link := range []zab.LinkID{to2, to3} {
						m.Server = zab.ServerID(link)
						leader.Receive(link, &m, out)
					}
				}
				leader.Lead(out)
				leader.LinkUp(to2, 2, false, out)
				leader.LinkUp(to3, 3, false, out)
				fromBoth(zab.Message{Kind: zab.FollowerInfo, Epoch: 1})
				leader.Durable(1, out)
				fromBoth(zab.Message{Kind: zab.AckEpoch, Epoch: 1, Zxid: z(1, 1)})
				leader.Durable(2, out)
				fromBoth(zab.Message{Kind: zab.Ack, Zxid: z(2, 0)})
				txn := leader.Propose([]byte("a"), out)
				leader.Flush(out)
				leader.Durable(3, out)
				leader.Receive(to2, &zab.Message{Kind: zab.Ack, Zxid: txn}, out)
				require.Equal(t, txn, leader.Committed())

				syncs := func() bool {
					leader.Flush(out)
					return slices.ContainsFunc(out.Send, func(e zab.Envelope) bool { return e.Link == again && e.Msg.Kind == zab.NewLeader })
				}
				leader.LinkDown(to2, out)
				leader.LinkUp(again, 2, false, out)
				leader.Receive(again, &info, out)
				leader.Receive(again, &zab.Message{Kind: zab.AckEpoch}, out)
				require.False(t, syncs())
				replies := []*zab.Message{{Kind: zab.PingReply, Seq: 1}, {Kind: zab.Ack, Zxid: txn}}
				if first == zab.Ack {
					slices.Reverse(replies)
				}
				leader.Receive(to3, replies[0], out)
				require.False(t, syncs())
				leader.Receive(to3, replies[1], out)
				require.True(t, syncs())
				require.Empty(t, out.Violations)
			})
		}
	}
}
