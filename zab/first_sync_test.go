package zab

import (
	"testing"

	"github.com/stretchr/testify/require"

	"quoll/zab/lineage"
)

// Restored data may have replaced a disk of the history that started from it, so part of that
// history is not enough to lead or count.
func TestRestoredDataRecoversLikeAnEmptyDisk(t *testing.T) {
	three, err := NewEnsemble(EnsembleConfig{Voters: []ServerID{1, 2, 3}})
	require.NoError(t, err)
	at, next := MakeZxid(1, 1), MakeZxid(2, 1)
	cfg := Config{ID: 1, Ensemble: three, Memberships: fixedMembership{HistoryID: lineage.Token(), Origin: at}}
	s := State{AcceptedEpoch: 2, CurrentEpoch: 1, Snapshot: at, Horizon: at, History: NewHistory(at), Membership: []byte{1}}
	require.True(t, New(cfg, s).MayLead())
	s.History.Append(next)
	s.Tail = []Txn{{Zxid: next}}
	require.True(t, New(cfg, s).Recovering())
	require.False(t, New(cfg, s).MayLead())
	s.CurrentEpoch = 2
	require.False(t, New(cfg, s).Recovering())
}

// Server 1 missed its removal, and the other two voters that it knows have lost their disks.
func TestAllVotersCountOnlyWithTheLeadersList(t *testing.T) {
	three, err := NewEnsemble(EnsembleConfig{Voters: []ServerID{1, 2, 3}})
	require.NoError(t, err)
	five, err := NewEnsemble(EnsembleConfig{Voters: []ServerID{2, 3, 4, 5, 6}})
	require.NoError(t, err)
	at := MakeZxid(1, 1)
	for list, epoch := range map[*Ensemble]Epoch{three: 2, five: 0} {
		p, out := New(Config{ID: 1, Ensemble: three, Memberships: fixedMembership{HistoryID: 7, Since: at, Ensemble: three}}, State{
			AcceptedEpoch: 1, CurrentEpoch: 1, Snapshot: at, Horizon: at, History: NewHistory(at), Membership: []byte{1},
		}), new(Actions)
		p.Lead(out)
		for _, id := range []ServerID{2, 3} {
			info := Message{Kind: FollowerInfo, Server: id, Unestablished: true, MaybeWiped: true, Members: list.VotersDigest()}
			p.LinkUp(LinkID(id), id, false, out)
			p.Receive(LinkID(id), &info, out)
		}
		require.Equal(t, epoch, p.Epoch())
	}
}
