package recipe_test

import (
	"context"
	"fmt"
	"math"
	"testing"

	"github.com/stretchr/testify/require"

	"quoll/client"
	"quoll/client/internal/clienttest"
	"quoll/client/recipe"
	"quoll/transport/jute"
	"quoll/transport/wire"
	"quoll/tree"
)

const exhausted = "has run out of sequence numbers"

// appendSuffix makes the server end the names of a client's sequential znodes with suffix.
func appendSuffix(link *clienttest.Link, suffix string) {
	link.Intercept(func(r *request) {
		if r.Op != wire.OpCreate2 {
			return
		}
		var create wire.CreateRequest
		d := jute.NewDecoder(r.Body)
		create.Decode(&d)
		if create.Flags == wire.EphemeralSequential {
			create.Path, create.Flags = fmt.Appendf(nil, "%s%s", create.Path, suffix), wire.Ephemeral
			r.Body = create.Append(nil)
		}
	})
}

// queues returns every way to join a queue at /p.
func queues(c *client.Client, o ...recipe.Option) map[string]acquire {
	all := map[string]acquire{
		"reader":        recipe.NewRWMutex(c, "/p", o...).RLock,
		"try reader":    recipe.NewRWMutex(c, "/p", o...).TryRLock,
		"try writer":    recipe.NewRWMutex(c, "/p", o...).TryLock,
		"try mutex":     recipe.NewMutex(c, "/p", o...).TryLock,
		"try semaphore": recipe.NewSemaphore(c, "/p", 1, o...).TryAcquire,
		"try election": func(ctx context.Context) (*recipe.Lease, error) {
			return recipe.NewElection(c, "/p", o...).TryCampaign(ctx, "id")
		},
	}
	for name, exclusively := range exclusive {
		all[name] = exclusively(c, o...)
	}
	return all
}

// ClickHouse Keeper counts on where ZooKeeper's counter overflows.
func TestQueuesRefuseNumbersBeyond32Bits(t *testing.T) {
	for layout, options := range map[string][]recipe.Option{"curator": nil, "kazoo": {recipe.WithKazooLayout()}} {
		t.Run(layout, func(t *testing.T) {
			clienttest.Run(t, func(t *testing.T, w *world) {
				early, _ := w.Connect()
				c, link := w.Connect()
				refuses := func() {
					before := ephemerals(early, "/")
					for suffix, want := range map[string]string{
						"2147483648": exhausted, "10000000000": exhausted, "18446744073709551615": exhausted,
						"7": "does not end with a sequence number",
					} {
						appendSuffix(link, suffix)
						for name, join := range queues(c, options...) {
							_, err := join(t.Context())
							require.ErrorContains(t, err, want, "%s at %s", name, suffix)
							require.ElementsMatch(t, before, ephemerals(c, "/"), "%s at %s", name, suffix)
						}
					}
				}
				refuses()
				held := must(recipe.NewMutex(early, "/p", options...).Lock(t.Context()))
				refuses()
				require.NoError(t, held.Release(t.Context()))
			})
		})
	}
}

// Other libraries go on with such numbers, so a path that has only those is not free.
func TestObserversRefuseNumbersBeyond32Bits(t *testing.T) {
	for _, late := range []string{
		"_c_0f8fad5b-d9cb-469f-a165-70867728950e-latch-", "0f8fad5bd9cb469fa16570867728950e__lock__",
	} {
		clienttest.Run(t, func(t *testing.T, w *world) {
			ctx := t.Context()
			c, _ := w.Connect()
			election := recipe.NewElection(c, "/p")
			held := must(election.Campaign(ctx, "early"))
			must(c.Create(ctx, fmt.Sprint("/p/", late, int64(math.MaxInt32+1)), nil, client.Ephemeral()))
			require.Equal(t, "early", must(election.Leader(ctx)).ID)
			listed := must(recipe.Contenders(ctx, c, "/p"))
			require.Equal(t, held.Path(), listed[0].Path)
			require.True(t, listed[0].Holds)

			require.NoError(t, held.Release(ctx))
			_, err := election.Leader(ctx)
			require.ErrorContains(t, err, exhausted)
			for _, failure := range election.Observe(ctx) {
				require.ErrorContains(t, failure, exhausted)
			}
			_, err = recipe.Contenders(ctx, c, "/p")
			require.ErrorContains(t, err, exhausted)
		})
	}
}

func TestForeignChildWithLargeNumberIsIgnored(t *testing.T) {
	clienttest.Run(t, func(t *testing.T, w *world) {
		ctx := t.Context()
		c, _ := w.Connect()
		for _, name := range []string{"lock-9999999999", "backup-lock-1767225600000", "_c_note-1767225600000"} {
			must(c.Create(ctx, "/p/"+name, nil, client.Ephemeral(), client.Parents()))
		}
		_, err := recipe.NewElection(c, "/p").Leader(ctx)
		require.ErrorIs(t, err, recipe.ErrNoLeader)
		require.Empty(t, must(recipe.Contenders(ctx, c, "/p")))
		for name, join := range queues(c) {
			require.NoError(t, must(join(ctx)).Release(ctx), name)
		}
	})
}

func TestQueuesSayThatTheServerHasNoNumberLeft(t *testing.T) {
	clienttest.Run(t, func(t *testing.T, w *world) {
		if !w.Resumes() {
			t.Skip("ZooKeeper's counter cannot be raised")
		}
		ctx := t.Context()
		c, _ := w.Connect()
		for _, parent := range []string{"/p/", "/p/locks/", "/p/leases/"} { // a semaphore uses the last two
			raise := fmt.Sprint(parent, tree.CounterPrefix, math.MaxInt32)
			must(c.Create(ctx, raise, nil, client.Parents()))
			require.NoError(t, c.Delete(ctx, raise, -1))
		}
		for name, join := range queues(c) {
			_, err := join(ctx)
			require.ErrorContains(t, err, exhausted, name)
		}
	})
}
