package memory

import (
	"math"
	"runtime"
	"runtime/debug"
	"testing"
	"time"
	"weak"

	"github.com/stretchr/testify/require"
)

func TestMarginDoesNotChangeTheLimit(t *testing.T) {
	defer debug.SetMemoryLimit(debug.SetMemoryLimit(-1))
	for _, c := range []struct{ given, limit, goal int64 }{
		{math.MaxInt64, 0, math.MaxInt64},
		{256 << 20, 256 << 20, 240 << 20},
		{8 << 30, 8 << 30, 8<<30 - 32<<20},
	} {
		debug.SetMemoryLimit(c.given)
		LeaveMargin()
		LeaveMargin()
		require.EqualValues(t, c.limit, ProcessLimit())
		require.Equal(t, c.goal, debug.SetMemoryLimit(-1))
		processLimit.Store(0)
	}
}

func TestLargeGarbageStaysChargedUntilCollected(t *testing.T) {
	defer debug.SetMemoryLimit(debug.SetMemoryLimit(-1))
	defer debug.SetGCPercent(debug.SetGCPercent(-1))
	for name, c := range map[string]struct {
		size, others int64
		collected    bool
	}{
		"the heap has room": {8 << 20, 0, false},
		"the heap is full":  {8 << 20, 100 << 20, true},
		"a small buffer":    {1 << 20, 100 << 20, false},
	} {
		t.Run(name, func(t *testing.T) {
			debug.SetMemoryLimit(testLimit)
			runtime.GC()
			debug.SetMemoryLimit(testLimit - heapRoom() + 64<<20)
			p := NewPool(testLimit, 1<<20)
			p.Add(Responses, c.others+c.size)
			buffer := weak.Make(&make([]byte, c.size)[0])

			p.Free(Responses, c.size)
			for deadline := time.Now().Add(time.Minute); p.Used(Responses) > c.others; runtime.Gosched() {
				require.True(t, time.Now().Before(deadline), "the charge was not released")
			}
			require.Equal(t, c.collected, buffer.Value() == nil)
			require.Equal(t, c.others, p.Used(Responses))
		})
	}
}
