package metrics

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"

	_ "quoll/internal/dev/proptest"
)

// Each value is in the bucket that says so, and a quantile is wrong by a sixteenth at most.
func TestHistogram(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		values := rapid.SliceOfN(rapid.Int64Range(0, 1<<40), 1, 200).Draw(t, "values")
		var h Histogram
		var sum int64
		for _, v := range values {
			b := bucketOf(v)
			if least(b) > v || v >= least(b+1) {
				t.Fatalf("%d is not in bucket %d, [%d, %d)", v, b, least(b), least(b+1))
			}
			h.Add(v, 1)
			sum += v
		}
		slices.Sort(values)
		d := h.read()
		require.Equal(t, []int64{int64(len(values)), sum, values[len(values)-1]}, []int64{d.count, d.sum, d.most})
		require.LessOrEqual(t, d.least(), values[0])
		for _, q := range detailed {
			want := values[min(len(values)-1, int(q*float64(len(values))+0.999999)-1)]
			require.InDelta(t, want, d.quantile(q), float64(want)/15+1, "quantile %v", q)
		}
		for power := firstPower; power <= lastPower; power++ {
			below := slices.IndexFunc(values, func(v int64) bool { return v >= 1<<power })
			if below < 0 {
				below = len(values)
			}
			require.EqualValues(t, below, d.below(power))
		}
	})
}

// The quantiles are those of the last one or two minutes, the sums those since the start.
func TestQuantilesForget(t *testing.T) {
	var s Set
	s.Fsyncs.Add(1000, 10)
	median := func() (int64, bool) {
		spread, _ := s.spread(&s.Fsyncs, medianOnly)
		require.EqualValues(t, 1000, spread.Most)
		return spread.Quantiles[0].Value, spread.Idle
	}
	value, idle := median()
	require.InDelta(t, 1000, value, 70)
	require.False(t, idle)
	s.Minute()
	s.Fsyncs.Add(10, 1)
	value, _ = median()
	require.InDelta(t, 1000, value, 70, "the minute before still counts")
	s.Minute()
	value, _ = median()
	require.EqualValues(t, 10, value)
	s.Minute()
	_, idle = median()
	require.True(t, idle)
}

func TestSizes(t *testing.T) {
	var s Sizes
	last, least, most := s.Read()
	require.Equal(t, []int64{-1, -1, -1}, []int64{last, least, most})
	s.Add(5, 3, 9)
	s.Add(4, 4, 4)
	last, least, most = s.Read()
	require.Equal(t, []int64{4, 3, 9}, []int64{last, least, most})
}

// The extremes of an interval enclose its values, so that an average never lies outside them.
func TestIntervalExtremes(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		var h Histogram
		var i Interval
		earlier, v := rapid.Int64Range(0, 1<<30).Draw(t, "earlier"), rapid.Int64Range(0, 1<<30).Draw(t, "v")
		h.Add(earlier, 1)
		require.Equal(t, earlier, i.Read(&h).Most)
		i.Reset(&h)
		require.Zero(t, i.Read(&h))
		h.Add(v, 1)
		s := i.Read(&h)
		require.True(t, v-v/8 <= s.Least && s.Least <= v && v <= s.Most && s.Most <= v+v/8, "%+v", s)
	})
}
