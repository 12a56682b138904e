package recipes_test

import (
	"context"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"quoll/client"
	"quoll/jepsen/check"
	"quoll/jepsen/history"
	"quoll/jepsen/workload/recipes"
	"quoll/quolltest"
	transport "quoll/transport/client"
)

// start runs the workload until stop is called, and returns another client.
func start(t *testing.T) (r *recipes.Run, stop func(), other *client.Client) {
	if testing.Short() {
		t.Skip("runs in real time")
	}
	e := quolltest.Start(t, 1)
	other, err := client.Connect(t.Context(), e.ConnectString(), client.WithSessionTimeout(time.Minute))
	require.NoError(t, err)
	t.Cleanup(func() { other.Close(context.Background()) })
	ctx, stop := context.WithCancel(t.Context())
	r, err = recipes.Start(ctx, recipes.Options{
		Client: transport.Options{Servers: e.Addrs(), SessionTimeout: 2 * time.Second}, Root: "/r", Clients: 5, For: time.Hour, Seed: 1,
	})
	require.NoError(t, err)
	t.Cleanup(func() { r.Close(ctx) })
	return r, stop, other
}

func violations(r *recipes.Run) []check.Violation {
	return check.Locks(&history.History{Leases: r.Leases()})
}

func TestCorrectRecipesPass(t *testing.T) {
	r, stop, _ := start(t)
	require.Eventually(t, func() bool {
		return slices.ContainsFunc(r.Leases(), func(l history.Lease) bool { return l.Lost })
	}, 2*time.Minute, 50*time.Millisecond, "a holder cuts itself off")
	stop()
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	r.Drain(ctx)
	require.Empty(t, violations(r))
}

// Deleting a holder's znode lets the next contender in.
func TestTwoHoldersAreFound(t *testing.T) {
	r, _, vandal := start(t)
	require.Eventually(t, func() bool {
		names, _ := vandal.Children(t.Context(), "/r/mutex")
		for _, name := range names {
			vandal.Delete(t.Context(), "/r/mutex/"+name, client.AnyVersion)
		}
		return slices.ContainsFunc(violations(r), func(v check.Violation) bool { return strings.Contains(v.Text, "began before") })
	}, 2*time.Minute, 10*time.Millisecond)
}

func TestALeakedZnodeIsFound(t *testing.T) {
	r, stop, other := start(t)
	stop()
	_, err := other.Create(t.Context(), "/r/mutex/leaked-lock-", nil, client.Sequential(), client.Parents())
	require.NoError(t, err)
	ctx, cancel := context.WithTimeout(t.Context(), 200*time.Millisecond)
	defer cancel()
	r.Drain(ctx)
	found := violations(r)
	require.Len(t, found, 1)
	require.Contains(t, found[0].Text, "could not acquire the mutex")
}

func TestALostLeaseIsFound(t *testing.T) {
	r, _, vandal := start(t)
	require.Eventually(t, func() bool {
		vandal.DeleteAll(t.Context(), "/r/steady-5")
		return len(r.Stalls(func(from, to time.Time) bool { return from.Before(to) })) > 0
	}, 2*time.Minute, 100*time.Millisecond)
	require.Empty(t, r.Stalls(func(time.Time, time.Time) bool { return false }))
}
