package cli

import (
	"runtime"
	"runtime/debug"
	"runtime/metrics"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestHeadroom(t *testing.T) {
	for _, c := range []struct {
		live, scan uint64
		want       int
	}{
		{0, 0, 100},
		{4, 4, 100}, // MB
		{64, 1, 50},
		{256, 1, 12},
		{256, 128, 50},    // half of it are watches
		{1024, 1024, 100}, // all of it
		{64 << 10, 1, 8},
	} {
		require.Equal(t, c.want, percentFor(c.live<<20, c.scan<<20), "%d MB, %d of which are looked at", c.live, c.scan)
	}
}

// The headroom follows the heap, in both directions.
func TestHeadroomFollowsTheHeap(t *testing.T) {
	defer debug.SetGCPercent(debug.SetGCPercent(defaultPercent))
	afterEachCollection(keepHeadroom)
	percent := func() uint64 {
		now := []metrics.Sample{{Name: "/gc/gogc:percent"}}
		metrics.Read(now)
		return now[0].Value.Uint64()
	}
	settlesAt := func(want int) func() bool {
		return func() bool {
			runtime.GC() // the adjustment runs in a finalizer, some time after a collection
			return max(int(percent())-want, want-int(percent())) <= want/10
		}
	}
	large := make([]byte, 8*leastHeadroom)
	require.Eventually(t, settlesAt(12), time.Minute, time.Millisecond, "the headroom is an eighth of this heap")
	runtime.KeepAlive(large)
	require.Eventually(t, settlesAt(defaultPercent), time.Minute, time.Millisecond, "a small heap gets Go's default")
}
