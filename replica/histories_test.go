package replica

import (
	"testing"

	"github.com/stretchr/testify/require"

	"quoll/session"
	"quoll/tree"
	"quoll/zab"
	"quoll/zab/membership"
)

// A server that replaces a corrupt log receives the membership before it decodes its history again.
// Meanwhile it is in conflict only if its configuration names none of those voters.
func TestUnlistedDuringSync(t *testing.T) {
	const voters = "server.1=a:1:2:participant\nserver.2=b:1:2:participant"
	stored, err := membership.Parse([]byte(voters))
	require.NoError(t, err)
	since := zab.MakeZxid(1, 1)
	stored.HistoryID = 5
	for list, want := range map[string]Conflict{
		voters + "\nserver.3=c:1:2:observer":                     NoConflict,
		"server.3=c:1:2:participant\nserver.4=d:1:2:participant": Unlisted,
	} {
		configured, parseErr := membership.Parse([]byte(list))
		require.NoError(t, parseErr)
		cfg := Config{ID: 3, Servers: configured, Ensemble: newDesiredMembership(configured).voters, TickMs: 10}
		data := tree.New(cfg.Tree)
		state := zab.State{AcceptedEpoch: 1, CurrentEpoch: 1, History: zab.NewHistory(0)}
		for _, z := range []zab.Zxid{since, since + 1} { // the history has an identity once its log goes on
			stored.Version = z
			txn := tree.NewPending(data).AppendMembership(stored.Append(nil), zab.RequestID{}, z, 0, nil)
			state.Tail = append(state.Tail, zab.Txn{Zxid: z, Data: txn})
			state.History.Append(z)
		}
		p := New(cfg, state, data, session.NewWatches(1), new(tree.Views))
		p.histories = histories{stored: stored} // as decoded from Config.Former
		require.True(t, p.unlisted())

		got, why := p.Conflict()
		require.Equal(t, want, got, why)
	}
}
