package compare

import (
	"io"
	"testing"

	"github.com/stretchr/testify/require"

	"quoll/cmd/internal/bench/measure"
	"quoll/cmd/internal/bench/table"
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

// A system that fails has no figure, and the others go on.
func TestAlternateTimes(t *testing.T) {
	c := &comparison{
		Progress: io.Discard, ctx: t.Context(), result: &table.Result{Rows: selectRows([]string{"expiry"})},
		ensembles: []*ensemble{{system: table.ZooKeeper}, {system: table.Quoll}},
	}
	calls := 0.0
	require.NoError(t, c.alternateTimes("expiry", 3, func(*ensemble) (float64, error) {
		calls++
		if calls == 4 {
			return 0, io.EOF
		}
		return calls, nil
	}))
	row := c.result.Row("expiry")
	require.Equal(t, map[table.System]float64{table.Quoll: 3}, row.Figures)
	require.Equal(t, "quoll, by round: [2 3 5] ms", row.Note)
	require.Equal(t, []string{"row expiry: zookeeper: EOF"}, c.result.Failures)
}
