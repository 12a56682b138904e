package recipe_test

import (
	"context"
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
