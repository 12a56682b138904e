package follow_test

import (
	"context"
	"fmt"
	"log/slog"
	"net"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"quoll"
	"quoll/jepsen/check"
	"quoll/jepsen/driver"
	"quoll/jepsen/workload/follow"
	"quoll/quolltest"
	transport "quoll/transport/client"
	"quoll/transport/memnet"
)

// The watch workload, in virtual time, while each server restarts.
func TestStreamsAreComplete(t *testing.T) {
	if testing.Short() {
		t.Skip("runs a campaign")
	}
	synctest.Test(t, func(t *testing.T) {
		ctx, network := t.Context(), memnet.New()
		e := quolltest.Start(t, 3, func(cfg *quoll.Config) {
			for i := range cfg.Servers {
				cfg.Servers[i].Host = fmt.Sprint("s", i)
			}
			host := fmt.Sprint("s", cfg.MyID-1)
			cfg.Network, cfg.ClientAddress, cfg.Logger = network.Host(host), host+":2181", slog.New(slog.DiscardHandler)
		})
		dial := network.Host("app").Dial
		followers, err := follow.Start(ctx, follow.Options{Client: transport.Options{Servers: e.Addrs(), Dial: dial}, Path: "/w", Clients: 12})
		require.NoError(t, err)
		defer followers.Close(ctx)
		run, err := driver.Start(ctx, driver.Options{
			Servers: e.Addrs(), Workload: "watch", Clients: 1, Rate: 1500, For: 3 * time.Second, Seed: 1,
			Dial: func(ctx context.Context, _, addr string) (net.Conn, error) { return dial(ctx, addr) },
		})
		require.NoError(t, err)
		for i := range 3 {
			time.Sleep(700 * time.Millisecond)
			e.Stop(i)
			e.Restart(i)
		}
		run.Wait()
		time.Sleep(5 * time.Second)

		h := run.Outcome().History
		h.Streams = followers.Close(ctx)
		require.Empty(t, check.WatchTruth(h))
		require.Empty(t, check.WatchDelivery(h))
		require.Len(t, h.Streams, 12, "no watch was told that its position is too old")
		for _, s := range h.Streams {
			require.Greater(t, len(s.Events), 300)
		}
	})
}
