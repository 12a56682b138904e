package recipe_test

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"quoll/client"
	"quoll/client/internal/clienttest"
	"quoll/client/recipe"
	"quoll/transport/wire"
)

// Whichever recipes meet at a path, the second does not get a lease while the first has one.
func TestMixedRecipesNeverOverlap(t *testing.T) {
	clienttest.Run(t, func(t *testing.T, w *world) {
		ctx := t.Context()
		c, _ := w.Connect()
		kinds := map[string]acquire{}
		for layout, o := range map[string][]recipe.Option{"curator": nil, "kazoo": {recipe.WithKazooLayout()}} {
			kinds[layout+" mutex"] = recipe.NewMutex(c, "/p", o...).TryLock
			kinds[layout+" reader"] = recipe.NewRWMutex(c, "/p", o...).TryRLock
			kinds[layout+" semaphore"] = recipe.NewSemaphore(c, "/p", 5, o...).TryAcquire
		}
		for a, earlier := range kinds {
			for b, later := range kinds {
				if strings.Contains(a+b, "semaphore") && a != b {
					held := must(earlier(ctx))
					_, err := later(ctx)
					require.ErrorContains(t, err, "in use as another kind of lock", "%s, then %s", a, b)
					require.NoError(t, held.Release(ctx))
					require.NoError(t, must(later(ctx)).Release(ctx), "what %s leaves behind is no obstacle to %s", a, b)
					require.NoError(t, c.DeleteAll(ctx, "/p"))
				}
			}
		}
	})
}

func TestOtherZnodesAreNoContenders(t *testing.T) {
	clienttest.Run(t, func(t *testing.T, w *world) {
		ctx := t.Context()
		c, _ := w.Connect()
		for name, opts := range map[string][]client.CreateOption{
			"block-0000000000": nil, "lock-0000000000": nil, "block-0000000001": {client.Ephemeral()},
			"leases/release-0000000000": {client.Ephemeral()}, "locks/lock-0000000000": {client.Ephemeral()},
			"0f8fad5bd9cb469fa16570867728950e": {client.Ephemeral()},
		} {
			must(c.Create(ctx, "/p/"+name, nil, append(opts, client.Parents())...))
			require.Empty(t, must(recipe.Contenders(ctx, c, "/p")), name)
			require.NoError(t, c.DeleteAll(ctx, "/p"))
		}

		obstacle := must(c.Create(ctx, "/p/block-", nil, client.Sequential(), client.Parents()))
		_, err := recipe.NewElection(c, "/p").Leader(ctx)
		require.ErrorContains(t, err, "no candidate")
		enqueue(t, w, c, recipe.NewMutex(c, "/p").Lock)
		all := must(recipe.Contenders(ctx, c, "/p"))
		require.Equal(t, obstacle, all[0].Path, "a waiter's obstacle is shown")
		require.False(t, all[1].Holds)
	})
}

// Kazoo lists every child of the semaphore's znode as a holder.
func TestKazooWaiterHasNoSlot(t *testing.T) {
	clienttest.Run(t, func(t *testing.T, w *world) {
		c, _ := w.Connect()
		s := recipe.NewSemaphore(c, "/p", 1, recipe.WithKazooLayout())
		held := must(s.Acquire(t.Context()))
		next := enqueue(t, w, c, s.Acquire)
		require.Len(t, must(c.Children(t.Context(), "/p")), 1)
		require.NoError(t, held.Release(t.Context()))
		must(next.result())
	})
}

func TestBarrierThatCannotBeReadIsRemoved(t *testing.T) {
	clienttest.Run(t, func(t *testing.T, w *world) {
		c, _ := w.Connect(client.WithACL(client.ACL{Scheme: "world", ID: "anyone", Perms: wire.PermWrite}))
		b := recipe.NewBarrier(c, "/b")
		require.NoError(t, b.Set(t.Context()))
		require.NoError(t, b.Remove(t.Context()))
		require.ErrorIs(t, c.Delete(t.Context(), "/b", client.AnyVersion), client.ErrNoNode)
	})
}
