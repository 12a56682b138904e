package crashes

import (
	"regexp"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestNameCopiedFromTheListSelectsItsStep(t *testing.T) {
	const step = "kill of a starting server after rename snap-*.tmp"
	var j Journal
	j.Select(regexp.MustCompile(step))
	require.True(t, j.Selects(step))
	require.False(t, j.Selects("kill of a starting server after fsync snap-*.tmp"))
}

func TestNoMatchSaysWhyPowerLossesAreMissing(t *testing.T) {
	kill, powerLoss := "kill of a starting server after fsync log", "power loss of a starting server after fsync log"
	require.ErrorContains(t, &NoMatchError{Steps: []string{kill}}, "root")
	require.NotContains(t, (&NoMatchError{Steps: []string{kill, powerLoss}}).Error(), "root")
	require.NotContains(t, (&NoMatchError{Steps: []string{"cut-recovery"}}).Error(), "root")
}
