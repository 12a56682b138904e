package compare

import (
	"io"
	"testing"

	"github.com/stretchr/testify/require"

	"quoll/cmd/internal/measure"
	"quoll/cmd/internal/table"
)

func TestAlternateReversesTheOrderAndKeepsPartialRounds(t *testing.T) {
	report := func(n float64) *measure.Report { return &measure.Report{Seconds: n} }
	n := 0.0
	all, err := alternate(3, []table.System{table.Quoll, table.ZooKeeper}, func(table.System) (*measure.Report, error) {
		if n++; n == 6 {
			return nil, io.EOF
		}
		return report(n), nil
	})
	require.ErrorIs(t, err, io.EOF)
	require.Equal(t, table.Rounds{report(1), report(4), report(5)}, all[table.Quoll])
	require.Equal(t, table.Rounds{report(2), report(3)}, all[table.ZooKeeper])

	all, err = alternate(3, []table.System{table.Quoll}, func(table.System) (*measure.Report, error) { return report(0), nil })
	require.NoError(t, err)
	require.Len(t, all[table.Quoll], 3)
}
