package cluster_test

import (
	"context"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"quoll/jepsen/cluster"
)

// An ensemble of real processes loses a server, gets a new one with the same number and an empty disk, and loses its leader.
func TestReconfigure(t *testing.T) {
	if testing.Short() {
		t.Skip("runs real processes in real time")
	}
	binary := quollBinary(t)
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	defer cancel()
	c, err := cluster.Start(cluster.Options{Dir: t.TempDir(), Size: 3, Command: cluster.Quoll(binary), Reconfig: true})
	t.Cleanup(c.Close)
	require.NoError(t, err)
	require.NoError(t, c.AwaitServing(ctx))
	leader := awaitLeader(t, ctx, c)
	other := (leader + 1) % 3

	change := func(change cluster.Change, want ...int) {
		t.Helper()
		members, failed := c.Reconfigure(ctx, change)
		require.NoError(t, failed)
		slices.Sort(want)
		require.Equal(t, want, members)
	}
	change(cluster.Change{Leave: []int{other}}, leader, 3-leader-other)
	require.NoError(t, c.Renew(other))
	require.NoError(t, c.Restart(other))
	change(cluster.Change{Observers: []int{other}}, 0, 1, 2)
	require.NoError(t, cluster.Await(ctx, "the new server to serve", func() bool { return c.Mode(ctx, other) == "observer" }))
	change(cluster.Change{Voters: []int{other}}, 0, 1, 2)
	change(cluster.Change{Leave: []int{leader}}, other, 3-leader-other)
	require.NoError(t, cluster.Await(ctx, "another leader", func() bool { i, failed := c.Leader(ctx); return failed == nil && i != leader }))
	_, err = c.Reconfigure(ctx, cluster.Change{Leave: []int{0, 1, 2}})
	require.ErrorContains(t, err, "bad arguments")
	require.NoError(t, c.Failed())
}
