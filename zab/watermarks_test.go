package zab

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"
)

func drawWatermarks(t *rapid.T, name string) []Watermark {
	return rapid.SliceOfN(rapid.Custom(func(t *rapid.T) Watermark {
		return Watermark{ServerID(rapid.IntRange(1, 5).Draw(t, "server")), Zxid(rapid.IntRange(0, 9).Draw(t, "position"))}
	}), 0, 8).Draw(t, name)
}

func TestWatermarksKeepTheHighestOfEachServer(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		first, second := drawWatermarks(t, "first"), drawWatermarks(t, "second")
		limit := Zxid(rapid.IntRange(1, 9).Draw(t, "limit"))
		table := Watermarks{HistoryID: 7}.Raised(first...)
		before := slices.Clone(table.Table)

		raised := table.Raised(second...)
		for id := ServerID(1); id <= 5; id++ {
			var highest Zxid
			for _, m := range slices.Concat(first, second) {
				if m.Server == id {
					highest = max(highest, m.Position)
				}
			}
			require.Equal(t, highest, raised.In(7).Of(id))
			require.Equal(t, min(highest, limit), raised.capped(limit).Of(id))
			require.Zero(t, raised.In(8).Of(id), "positions of another history mean nothing")
		}
		require.True(t, slices.Equal(before, table.Table), "tables are shared, and so immutable")
	})
}
