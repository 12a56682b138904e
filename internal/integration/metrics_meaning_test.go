package integration

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"quoll/transport/admin"
	"quoll/transport/client"
	"quoll/transport/wire"
	"quoll/transport/wire/wiretest"
)

func TestWatchesAndQuotasCountAsInZooKeeper(t *testing.T) {
	inEnsemble(t, 1, 0, nil, func(e *ensemble) {
		c, watcher := e.dial(client.Options{}, 0), e.session(0)
		for _, path := range []string{"/app", "/app/a", "/app/b", "/zookeeper/quota/app"} {
			_, err := c.Create(e.ctx, path, []byte("abc"), nil, persistent)
			require.NoError(t, err)
		}
		e.setQuota(c, "/app/a", "count=100,bytes=-1")
		e.setQuota(c, "/app/b", "count=5,bytes=50=;byteHardLimit=-1;countHardLimit=7")
		watch := (&wire.PathWatchRequest{Path: []byte("/app"), Watch: true}).Append
		watcher.does(1, wire.OpGetChildren, watch)
		require.Equal(t, "\n", string(e.word(0, admin.Wchc)), "it lists only data watches")
		watcher.does(2, wire.OpGetData, watch)
		watcher.does(3, wire.OpGetChildren, (&wire.PathWatchRequest{Path: []byte("/")}).Append)
		mntr := string(e.word(0, admin.Mntr))
		for name, want := range map[string]int{
			"watch_count": 2, "app_quota_count_usage_per_namespace": 2, "app_quota_bytes_usage_per_namespace": 6,
			"app_quota_count_limit_per_namespace": 107, "app_quota_bytes_limit_per_namespace": 49,
		} {
			require.Contains(t, mntr, fmt.Sprintf("\nzk_%s\t%d\n", name, want))
		}
		for line := range strings.Lines(mntr) {
			require.Regexp(t, `^zk_\w[\w.-]*\s+[\w.-]+`, line, "Telegraf would drop the whole reply")
		}

		_, err := c.SetData(e.ctx, "/app", nil, -1)
		require.NoError(t, err)
		watcher.fires(wire.EventNodeDataChanged, "/app")
		require.Regexp(t, `^0x[0-9a-f]+\n\n$`, string(e.word(0, admin.Wchc)))
		require.Equal(t, "1 connections watching 0 paths\nTotal watches:0\n", string(e.word(0, admin.Wchs)))
		watcher.does(4, wire.OpCloseSession, nil)
		e.await("the session to be unlisted", func() bool { return string(e.word(0, admin.Wchc)) == "\n" })
		require.Zero(t, e.numbers(0)["watch_count"])
	})
}

// A sync is pending while the leader cannot reach its quorum. Reads count in the average latency.
func TestPendingSyncsAndLatency(t *testing.T) {
	inEnsemble(t, 3, 0, nil, func(e *ensemble) {
		e.settle()
		leader := e.leader()
		c := e.session(leader)
		root := (&wire.PathWatchRequest{Path: []byte("/")}).Append
		require.Zero(t, e.numbers(leader)["pending_syncs"])
		e.word(leader, admin.Srst)
		e.isolate(leader)
		c.say(wiretest.Request(1, wire.OpSync, wiretest.OnPath("/")))
		e.await("a pending sync", func() bool { return e.numbers(leader)["pending_syncs"] == 1 })
		time.Sleep(10 * time.Millisecond)
		e.rejoin(leader)
		c.reply()
		e.await("no pending sync", func() bool { return e.numbers(leader)["pending_syncs"] == 0 })
		before := e.status(leader).Latency
		require.Positive(t, before.Min)
		c.does(2, wire.OpExists, root)
		after := e.status(leader).Latency
		require.InDelta(t, before.Avg/2, after.Avg, 0.001)
		require.Equal(t, admin.Latency{Avg: after.Avg, Max: before.Max}, after)
		e.word(leader, admin.Srst)
		require.Zero(t, e.status(leader).Latency)
	})
}
