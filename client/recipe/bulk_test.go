package recipe_test

import (
	"fmt"
	"iter"
	"testing"

	"github.com/stretchr/testify/require"

	"quoll/client"
	"quoll/client/internal/clienttest"
	"quoll/client/recipe"
	"quoll/internal/dev/triptest"
	"quoll/quolltest"
	transport "quoll/transport/client"
)

func TestCacheLoadsInFewRoundTripsOfBoundedSize(t *testing.T) {
	clienttest.Simulate(t, 1, func(t *testing.T, w *world) {
		counted := &triptest.Network{Host: w.Net.Host("app")}
		writer, _ := w.Connect()
		c := must(client.Connect(t.Context(), w.ConnectString(),
			client.WithTransport(func(o *transport.Options) { o.Dial = counted.Dial })))
		defer func() { _ = c.Close(t.Context()) }()
		load := func(top string, parents, children, size int) int64 {
			must(writer.Create(t.Context(), top, nil))
			for i := range parents {
				txn := writer.Txn().Create(fmt.Sprint(top, "/", i), make([]byte, size))
				for j := range children {
					txn.Create(fmt.Sprint(top, "/", i, "/", j), nil)
				}
				must(txn.Commit(t.Context()))
			}
			counted.Trips.Store(0)
			cache := must(recipe.NewCache(t.Context(), c, top))
			defer cache.Close()
			require.Len(t, cache.All(), 1+parents*(1+children))
			t.Logf("%s: %d round trips", top, counted.Trips.Load())
			return counted.Trips.Load()
		}
		require.LessOrEqual(t, load("/many", 1000, 9, 10), int64(100))
		require.GreaterOrEqual(t, load("/large", 65, 0, 500_000), load("/small", 65, 0, 1)+3, "8 MiB at a time")
	})
}

// One change among 5,000 members, from the write to the yielded map.
func BenchmarkGroupObserve(b *testing.B) {
	ctx := b.Context()
	c := must(client.Connect(ctx, quolltest.Start(b, 1).ConnectString()))
	defer func() { _ = c.Close(ctx) }()
	txn := c.Txn().Create("/g", nil)
	for i := range 5000 {
		txn.Create(fmt.Sprint("/g/", i), []byte("10.0.0.1:8080"))
	}
	must(txn.Commit(ctx))
	next, stop := iter.Pull2(recipe.NewGroup(c, "/g").Observe(ctx))
	defer stop()
	next()
	for i := 0; b.Loop(); i++ {
		must(c.Set(ctx, "/g/0", fmt.Append(nil, i), client.AnyVersion))
		next()
	}
}
