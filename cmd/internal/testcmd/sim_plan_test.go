package testcmd

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"quoll/internal/dev/texttest"
	"quoll/internal/textfile"
	"quoll/jepsen/sim"
)

func TestPlanEncodings(t *testing.T) {
	want := sim.Draw(5, sim.Limits{Voters: [2]int{3, 3}, FaultUs: 500_000})
	var text strings.Builder
	require.NoError(t, sim.WritePlan(&text, &want))
	for _, file := range texttest.Saved(text.String()) {
		plan, err := parsePlan([]byte(file))
		require.NoError(t, err)
		require.Equal(t, want.Seed, plan.Seed)
	}
	_, err := parsePlan([]byte(texttest.Unmarked(text.String())[0]))
	require.ErrorIs(t, err, textfile.ErrBinary)
	_, err = parsePlan([]byte(texttest.Appended(text.String(), text.String())[0]))
	require.ErrorIs(t, err, textfile.ErrStrayLine)
	_, err = parsePlan(nil)
	require.ErrorContains(t, err, "the file is empty")
}
