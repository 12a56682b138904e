package metrics

import (
	"testing"

	"github.com/stretchr/testify/require"
)

// What has happened counts for an hour, and then no more.
func TestLastHour(t *testing.T) {
	var l LastHour
	counters := func(n float64) Metric {
		m := NewLabelled("m", "", "count")
		m.Set("a", n)
		m.Set("b", 7)
		return m
	}
	recent := func(n float64) float64 { return l.Growth(counters(n)).Samples[0].Value }
	require.InDelta(t, 3, recent(3), 0)
	for range 30 {
		l.Minute(counters(3))
	}
	require.InDelta(t, 5, recent(5), 0)
	for minute := range 100 {
		l.Minute(counters(5))
		want := 5.0
		if minute >= 29 {
			want = 2
		}
		if minute >= 59 {
			want = 0
		}
		require.InDelta(t, want, recent(5), 0, minute)
	}
	require.Len(t, l.minutes, 60)
	require.Zero(t, l.Growth(counters(5)).Samples[1].Value)
}
