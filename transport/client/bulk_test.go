package client

import (
	"testing"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"

	_ "quoll/internal/dev/proptest"
)

// However large the znodes are, the data under way are bounded, and each request is sent once and in order.
func TestBulkIsBounded(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		sizes := rapid.SliceOf(rapid.IntRange(0, BulkBytes*3/2)).Draw(t, "sizes")
		next, underWay, count := 0, 0, 0
		var waiting []func()
		answer := func() {
			for _, f := range waiting {
				f()
			}
			waiting = nil
		}
		send := func(i int, done func(Reply)) {
			require.Equal(t, next, i)
			next++
			underWay += sizes[i]
			count++
			require.True(t, underWay <= BulkBytes || count == 1, "%d bytes in %d requests", underWay, count)
			waiting = append(waiting, func() { done(Reply{}) })
			if i+1 == len(sizes) || count == BulkRequests || underWay+sizes[i+1] > BulkBytes {
				answer()
			}
		}
		judged := 0
		require.NoError(t, Bulk(t.Context(), len(sizes), func(i int) int { return sizes[i] }, send, func(i int, _ Reply) error {
			underWay -= sizes[i]
			count--
			judged++
			return nil
		}))
		require.Equal(t, len(sizes), judged)
	})
}
