package server

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"quoll/internal/storage"
	"quoll/metrics"
	"quoll/replica"
	"quoll/session"
	"quoll/tree"
	"quoll/zab"
)

// However much is committed at once, readers are kept out for a bounded part of it, and never in the
// middle of a txn.
func TestPortion(t *testing.T) {
	small := make([]zab.Txn, 10_000)
	for i := range small {
		small[i].Data = make([]byte, 200)
	}
	require.Equal(t, applyBytes/200, chunk(small))
	require.Equal(t, 3, chunk(small[:3]))
	large := []zab.Txn{{Data: make([]byte, 1<<20)}, {Data: make([]byte, 10)}}
	require.Equal(t, 1, chunk(large))
	require.Equal(t, 1, chunk(large[1:]))
	require.Equal(t, 2, chunk([]zab.Txn{large[1], large[1], large[0]}))
}

// Each txn of a batch is timed from the write of that batch, and no txn before it.
func TestTxnsOfABatchAreTimed(t *testing.T) {
	s := &Server{store: new(storage.Store), replica: alone()}
	s.metrics.Clock = func() time.Time { return time.Unix(1, 0) }
	s.writeTimes.Init(&s.metrics)
	s.countPersist([]zab.Record{{Kind: zab.RecordTxn, Zxid: 5}, {Kind: zab.RecordTxn, Zxid: 6}, {Kind: zab.RecordTxn, Zxid: 7}})
	s.writeTimes.BeginApply(true)
	for z := range uint64(7) {
		s.writeTimes.Apply(&metrics.Txn{Zxid: z + 1})
	}
	s.writeTimes.Publish()
	var want metrics.Histogram
	want.Time(0, 3)
	require.Equal(t, &want, &s.metrics.Acked)
}

// alone returns the replica of a standalone server with an empty tree.
func alone() *replica.Replica {
	ensemble, err := zab.NewEnsemble(zab.EnsembleConfig{Voters: []zab.ServerID{1}})
	if err != nil {
		panic(err)
	}
	return replica.New(replica.Config{ID: 1, Ensemble: ensemble}, zab.State{}, tree.New(tree.Options{}), session.NewWatches(1), nil)
}
