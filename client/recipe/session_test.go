package recipe_test

import (
	"context"
	"errors"
	"testing"

	"github.com/stretchr/testify/require"

	"quoll/client"
	"quoll/client/recipe"
	"quoll/quolltest"
)

// The guide shows the first part of this test.
func TestExpiryEndsLease(t *testing.T) {
	ctx := t.Context()
	e := quolltest.Start(t, 3)
	c, err := client.Connect(ctx, e.ConnectString())
	require.NoError(t, err)
	defer c.Close(ctx)
	lease, err := recipe.NewMutex(c, "/lock").Lock(ctx)
	require.NoError(t, err)

	e.Expire(c.SessionID()) // a lease survives a failover, but not this
	<-lease.Context().Done()
	require.ErrorIs(t, context.Cause(lease.Context()), recipe.ErrLost)

	require.ErrorIs(t, lease.Release(ctx), recipe.ErrLost)
	next, err := recipe.NewMutex(c, "/lock").Lock(ctx)
	require.NoError(t, err)
	require.Greater(t, next.Token(), lease.Token())
}

// submitBlindly has a mistake: the create that it repeats may have taken effect.
func submitBlindly(ctx context.Context, c *client.Client, job []byte) error {
	for {
		_, err := c.Create(ctx, "/jobs/job-", job, client.Sequential())
		if !errors.Is(err, client.ErrConnectionLoss) {
			return err
		}
	}
}

// The guide shows this test.
func TestLostResponseRevealsABlindRetry(t *testing.T) {
	ctx := t.Context()
	link := quolltest.Start(t, 1).Link()
	c, err := client.Connect(ctx, link.ConnectString())
	require.NoError(t, err)
	defer c.Close(ctx)
	_, err = c.Create(ctx, "/jobs", nil)
	require.NoError(t, err)

	link.LoseResponse()
	require.NoError(t, submitBlindly(ctx, c, []byte("pay invoice 17")))
	jobs, err := c.Children(ctx, "/jobs")
	require.NoError(t, err)
	require.Len(t, jobs, 2) // the invoice is paid twice; your test would require 1
}
