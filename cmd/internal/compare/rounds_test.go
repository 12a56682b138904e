package compare

import (
	"io"
	"testing"

	"github.com/stretchr/testify/require"

	"quoll/cmd/internal/measure"
	"quoll/cmd/internal/table"
)

func TestAlternateKeepsEachSystemsMedian(t *testing.T) {
	systems := []table.System{table.Quoll, table.ZooKeeper}
	for _, c := range []struct {
		rates, want []float64
		err         error
	}{
		{rates: []float64{90, 3, 10, 1, 20, 2}, want: []float64{20, 2}},
		{rates: []float64{90, 3, 10}, want: []float64{90, 3}, err: io.EOF},
	} {
		n := 0
		typical, err := alternate(3, systems, func(system table.System) (*measure.Report, error) {
			require.Equal(t, systems[n%2], system)
			if n++; n > len(c.rates) {
				return nil, io.EOF
			}
			return &measure.Report{Total: measure.OpReport{Rate: c.rates[n-1]}}, nil
		})
		require.Equal(t, c.err, err)
		require.Equal(t, c.want, []float64{typical[table.Quoll].Total.Rate, typical[table.ZooKeeper].Total.Rate})
	}
}
