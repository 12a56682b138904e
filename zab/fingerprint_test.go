package zab

import (
	"testing"

	"github.com/stretchr/testify/require"

	"quoll/zab/lineage"
)

// Restored trees can differ at equal zxids, so their holder keeps its own only on proof that it is
// the leader's. A leader that has restarted or purged since no longer has the fingerprint.
func TestRestoredDataNeedsAFingerprint(t *testing.T) {
	three, err := NewEnsemble(EnsembleConfig{Voters: []ServerID{1, 2, 3}})
	require.NoError(t, err)
	at, token, text := MakeZxid(1, 1), lineage.Token([]byte("backup")), []byte("origin")
	started := lineage.New(token, nil, 2)
	holder, member := Membership{HistoryID: token, Origin: at, Text: text}, Membership{HistoryID: started, Since: at, Ensemble: three}
	for name, c := range map[string]struct {
		own   Membership
		sum   uint64
		keeps bool
	}{
		"holder, same tree":              {holder, sumOf(text), true},
		"holder, another tree":           {holder, sumOf([]byte("other")), false},
		"holder, aged leader":            {holder, 0, false},
		"holder without own fingerprint": {Membership{HistoryID: token}, sumOf(text), false},
		"aged member":                    {member, sumOf(text), true},
		"aged member, aged leader":       {member, 0, true},
	} {
		p := New(Config{ID: 1, Ensemble: three, Memberships: fixedMembership(c.own)},
			State{AcceptedEpoch: 1, CurrentEpoch: 1, Snapshot: at, Horizon: at, History: NewHistory(at), Membership: text})
		var out Actions
		p.Follow(2, &out)
		p.LinkUp(1, 2, true, &out)
		p.Receive(1, &Message{Kind: LeaderInfo, Epoch: 2, HistoryID: started}, &out)
		require.Equal(t, Following, p.Role(), name)
		p.Receive(1, &Message{Kind: Diff, Zxid: at, Sum: c.sum}, &out)
		require.Equal(t, c.keeps, p.Role() == Following, name)
	}
}
