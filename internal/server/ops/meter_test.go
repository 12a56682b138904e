package ops

import (
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"

	_ "quoll/internal/dev/proptest"
	"quoll/transport/metrics"
	"quoll/zab"
)

// Each transaction of a batch is timed from that batch's write, and no earlier transaction is.
func TestTxnsOfABatchAreTimed(t *testing.T) {
	var m Meter
	m.Set.Clock = func() time.Time { return time.Unix(1, 0) }
	m.Writes.Init(&m.Set)
	m.Appending([]zab.Record{{Kind: zab.RecordTxn, Zxid: 5}, {Kind: zab.RecordTxn, Zxid: 6}, {Kind: zab.RecordTxn, Zxid: 7}}, 0, true)
	m.Writes.BeginApply(true)
	for z := range uint64(7) {
		m.Writes.Apply(&metrics.Txn{Zxid: z + 1})
	}
	m.Writes.Publish()
	var want metrics.Histogram
	want.Time(0, 3)
	require.Equal(t, &want, &m.Set.Acked)
}

// The summary equals that of the complete list of sizes.
func TestSizes(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		all := rapid.SliceOfN(rapid.Int64Range(1, 5000), 1, 20).Draw(t, "values")
		var s sizes
		for _, n := range all {
			s.add(n)
		}
		require.Equal(t, []int64{all[len(all)-1], slices.Min(all), slices.Max(all)}, []int64{s.last.Load(), s.least.Load(), s.most.Load()})
	})
}
