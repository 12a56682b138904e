package members

import (
	"testing"

	"github.com/stretchr/testify/require"
)

// The peers that a trial host cannot reach are a healthy ZooKeeper ensemble.
func TestAMigratingHostIsNotAdvisedToRecover(t *testing.T) {
	const unreachable = "servers [2 3] are unreachable"
	w := warnings{converted: 7}
	require.Contains(t, w.advice(unreachable, 7, false), "quoll migrate in")
	require.NotContains(t, w.advice(unreachable, 7, false), "recover")
	require.Contains(t, w.advice(unreachable, 8, false), "quoll recover", "the move is complete")
	require.NotContains(t, new(warnings).advice(unreachable, 0, false), "migrate")
}

func TestUnreachablePeersMayNotResolveThisServer(t *testing.T) {
	require.Regexp(t, "both directions.* resolve", new(warnings).advice("servers [2 3] are unreachable", 0, false))
}
