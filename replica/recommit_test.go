package replica

import (
	"testing"

	"github.com/stretchr/testify/require"

	"quoll/session"
	"quoll/tree"
	"quoll/zab"
)

// The recorded commit position affects only read-only mode, and only a server's own history.
func TestRecommitIsOnlyForReadOnlyMode(t *testing.T) {
	ensemble, err := zab.NewEnsemble(zab.EnsembleConfig{Voters: []zab.ServerID{1, 2, 3}})
	require.NoError(t, err)
	z := zab.MakeZxid(1, 1)
	for name, c := range map[string]struct {
		readerTicks, delivered int
		anew, silent           bool
	}{
		"read-only mode":   {readerTicks: 1, delivered: 1},
		"an ordinary mode": {},
		"a new ensemble":   {readerTicks: 1, anew: true},
		"a copied log":     {readerTicks: 1, silent: true},
	} {
		state := zab.State{AcceptedEpoch: 1, CurrentEpoch: 1, History: zab.NewHistory(0), Tail: []zab.Txn{{Zxid: z}}, Silent: c.silent}
		state.History.Append(z)
		cfg := Config{ID: 1, Ensemble: ensemble, ReaderTicks: c.readerTicks, NewEnsemble: c.anew}
		var out Actions
		New(cfg, state, tree.New(tree.Options{}), session.NewWatches(1), nil).Recommit(z, &out)
		require.Len(t, out.Deliver, c.delivered, name)
	}
}
