package recipe_test

import (
	"context"
	"errors"
	"path"
	"testing"

	"github.com/stretchr/testify/require"

	"quoll/client"
	"quoll/client/internal/clienttest"
	"quoll/client/recipe"
)

type (
	world   = clienttest.World
	request = clienttest.Request
	acquire = func(context.Context) (*recipe.Lease, error)
)

// must returns the result of a call that has no reason to fail.
func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

func loseReply(r *request) { r.OnReply = func() bool { return false } }

// exclusive has every recipe that admits one holder, at /p.
var exclusive = map[string]func(*client.Client, ...recipe.Option) acquire{
	"mutex":  func(c *client.Client, o ...recipe.Option) acquire { return recipe.NewMutex(c, "/p", o...).Lock },
	"writer": func(c *client.Client, o ...recipe.Option) acquire { return recipe.NewRWMutex(c, "/p", o...).Lock },
	"semaphore": func(c *client.Client, o ...recipe.Option) acquire {
		return recipe.NewSemaphore(c, "/p", 1, o...).Acquire
	},
	"election": func(c *client.Client, o ...recipe.Option) acquire {
		return func(ctx context.Context) (*recipe.Lease, error) {
			return recipe.NewElection(c, "/p", o...).Campaign(ctx, "id")
		}
	},
}

// waiter is an acquisition in progress.
type waiter struct {
	w     *world
	done  chan struct{}
	lease *recipe.Lease
	err   error
}

func begin(ctx context.Context, w *world, f acquire) *waiter {
	a := &waiter{w: w, done: make(chan struct{})}
	go func() {
		defer close(a.done)
		a.lease, a.err = f(ctx)
	}()
	return a
}

// enqueue begins an acquisition and waits until it has created a znode and is blocked.
func enqueue(t *testing.T, w *world, c *client.Client, f acquire) *waiter {
	t.Helper()
	before := len(ephemerals(c, "/"))
	a := begin(t.Context(), w, f)
	w.Until("the contender has a znode", func() bool { return len(ephemerals(c, "/")) > before })
	a.requireWaiting(t)
	return a
}

func (a *waiter) ended() bool {
	select {
	case <-a.done:
		return true
	default:
		return false
	}
}

func (a *waiter) requireWaiting(t *testing.T) {
	t.Helper()
	a.w.Settle()
	require.False(t, a.ended(), "the contender must still be waiting")
}

func (a *waiter) result() (*recipe.Lease, error) {
	a.w.Until("the wait ends", a.ended)
	return a.lease, a.err
}

// ephemerals returns the paths of all ephemeral znodes under root.
func ephemerals(c *client.Client, root string) (paths []string) {
	stat, err := c.Stat(context.Background(), root)
	if errors.Is(err, client.ErrNoNode) {
		return nil
	}
	if must(stat, err).EphemeralOwner != 0 {
		return []string{root}
	}
	names, _ := c.Children(context.Background(), root)
	for _, name := range names {
		paths = append(paths, ephemerals(c, path.Join(root, name))...)
	}
	return paths
}
