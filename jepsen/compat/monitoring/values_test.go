//go:build zookeeper

package monitoring

import (
	"encoding/json"
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quoll/jepsen/cluster"
	"quoll/transport/client"
	"quoll/transport/wire"
)

// compared are the metrics that the workload alone determines, except those that MONITORING.md
// lists as different.
const compared = `watch_count connection_drop_count connection_request_count num_alive_connections global_sessions
	znode_count ephemerals_count cnt_readlatency cnt_app_read_per_namespace cnt_app_write_per_namespace
	sum_node_changed_watch_count sum_node_children_watch_count
	app_quota_count_usage_per_namespace app_quota_bytes_usage_per_namespace
	app_quota_count_limit_per_namespace app_quota_bytes_limit_per_namespace`

// After the same workload, both servers report the same values.
func TestValuesBesideZooKeeper(t *testing.T) {
	var servers [2]*cluster.Cluster
	for system, command := range []func(string) []string{cluster.ZooKeeper(os.Getenv("ZOOKEEPER_LIB")), quoll()} {
		// The long tick allows sessions that neither ping nor expire during the test.
		servers[system] = start(t, cluster.Options{Size: 1, Command: command, Admin: true, TickMs: 60_000})
		work(t, servers[system])
	}
	require.EventuallyWithT(t, func(c *assert.CollectT) { // both count some events after they have responded
		want, got := monitor(c, servers[0]), monitor(c, servers[1])
		for name := range strings.FieldsSeq(compared) {
			require.Contains(c, want, name)
			assert.NotZero(c, want[name], name)
			assert.Equal(c, want[name], got[name], name)
		}
		var wchs [2]string
		for system, server := range servers {
			var err error
			wchs[system], err = server.Ask(t.Context(), 0, "wchs")
			require.NoError(c, err)
		}
		assert.Equal(c, wchs[0], wchs[1])
	}, patience, poll)
}

func monitor(t require.TestingT, c *cluster.Cluster) (all map[string]any) {
	require.NoError(t, json.Unmarshal(get(t, c.AdminURL(0)+"/commands/monitor"), &all))
	return all
}

// work leaves quotas, watches of each kind, a session whose watch has fired and a dropped connection.
func work(t *testing.T, c *cluster.Cluster) {
	ctx := t.Context()
	ok := func(results ...any) {
		t.Helper()
		require.Nil(t, results[len(results)-1])
	}
	dial := func() *client.Client {
		s, err := client.Dial(ctx, client.Options{Servers: c.Servers(), SessionTimeout: 20 * time.Minute, OnEvent: func(client.Event) {}})
		require.NoError(t, err)
		t.Cleanup(s.Abandon)
		return s
	}
	s, fired, dropped := dial(), dial(), dial()
	for path := range strings.FieldsSeq("/app /app/a /app/b /zookeeper/quota/app /zookeeper/quota/app/a /zookeeper/quota/app/b") {
		ok(s.Create(ctx, path, []byte("abc"), nil, wire.Persistent))
	}
	for path, limits := range map[string]string{"a": "count=100,bytes=-1", "b": "count=50,bytes=500=;byteHardLimit=-1;countHardLimit=70"} {
		ok(s.Create(ctx, "/zookeeper/quota/app/"+path+"/zookeeper_limits", []byte(limits), nil, wire.Persistent))
		ok(s.Create(ctx, "/zookeeper/quota/app/"+path+"/zookeeper_stats", []byte("count=0,bytes=0"), nil, wire.Persistent))
	}
	for i := range 5 {
		path := fmt.Sprint("/app/a/", i)
		ok(s.Create(ctx, path, []byte("data"), nil, wire.Ephemeral))
		ok(s.WatchData(ctx, path))
		ok(s.WatchChildren(ctx, path))
	}
	ok(s.AddWatch(ctx, "/app/a", 0)) // persistent
	ok(s.AddWatch(ctx, "/app", 1))   // recursive
	ok(fired.WatchData(ctx, "/app/b"))
	ok(s.SetData(ctx, "/app/b", []byte("longer"), -1))
	ok(s.Delete(ctx, "/app/a/0", -1))
	ok(s.Sync(ctx, "/"))
	ok(s.Children(ctx, "/"))
	ok(dropped.WatchExists(ctx, "/app"))
	dropped.Abandon()
}
