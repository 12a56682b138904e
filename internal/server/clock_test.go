package server

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// A delay is made up in full, a few ticks at a time.
func TestDelayedTicksAreMadeUp(t *testing.T) {
	var c tickClock
	now, total := c.counted.Add(maxDelay-tick/2), 0
	for n := c.due(now); n > 0; n = c.due(now) {
		require.LessOrEqual(t, n, maxCatchUp)
		total += n
	}
	require.Equal(t, ticks(maxDelay)-1, total)
	require.Equal(t, 1, c.due(now.Add(tick/2)), "the fraction of a tick is not lost")
}

// All timeouts are measured in ticks, so a pause that counts as one tick expires no session or peer.
func TestPauseCountsAsOneTick(t *testing.T) {
	for _, pause := range []time.Duration{maxDelay + tick, time.Hour} {
		var c tickClock
		now := c.counted.Add(pause)
		require.Equal(t, []int{1, 0, 1}, []int{c.due(now), c.due(now), c.due(now.Add(tick))})
	}
}
