//go:build zookeeper

package monitoring

import (
	"encoding/json"
	"fmt"
	"os"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quoll/jepsen/cluster"
	"quoll/transport/client"
	"quoll/transport/wire"
)

// compared are the metrics that the workload alone determines, except those that METRICS.md
// lists as different.
const compared = `watch_count connection_drop_count connection_request_count num_alive_connections global_sessions
	znode_count ephemerals_count cnt_readlatency cnt_app_read_per_namespace cnt_app_write_per_namespace
	sum_app_read_per_namespace sum_app_write_per_namespace cnt_updatelatency response_bytes watch_bytes
	min_client_response_size max_client_response_size sum_node_changed_watch_count sum_node_children_watch_count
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
		want, got := monitor(c, servers[0], 0), monitor(c, servers[1], 0)
		for name := range strings.FieldsSeq(compared) {
			require.Contains(c, want, name)
			assert.NotZero(c, want[name], name)
			assert.Equal(c, want[name], got[name], name)
		}
		for _, name := range []string{"proposal_count", "commit_count"} {
			assert.Equal(c, want[name], got[name], name)
		}
		var wchs [2]string
		for system, server := range servers {
			var err error
			wchs[system], err = server.Ask(t.Context(), 0, "wchs")
			require.NoError(c, err)
		}
		// Quoll, like 3.9.6, also counts the connection whose only watch has fired.
		assert.Equal(c, strings.Replace(wchs[0], "1 connections", "2 connections", 1), wchs[1])
	}, patience, poll)
	for _, server := range servers {
		checkLatency(t, server)
	}
}

// checkLatency checks that avg_latency is the mean of all reads and writes since srst, in the unit
// of their summaries. The tolerances cover rounding to whole milliseconds and to buckets.
func checkLatency(t *testing.T, server *cluster.Cluster) {
	require.EventuallyWithT(t, func(c *assert.CollectT) {
		m := monitor(c, server, 0)
		count := m["cnt_readlatency"] + m["cnt_updatelatency"]
		assert.InDelta(c, m["sum_readlatency"]+m["sum_updatelatency"], m["avg_latency"]*count, 3)
		assert.Equal(c, max(m["max_readlatency"], m["max_updatelatency"]), m["max_latency"])
		assert.InDelta(c, min(m["min_readlatency"], m["min_updatelatency"]), m["min_latency"], 1+m["min_latency"]/8)
		assert.LessOrEqual(c, m["min_latency"], m["avg_latency"])
		assert.LessOrEqual(c, m["avg_latency"], m["max_latency"]+1)
	}, patience, poll)
	require.EventuallyWithT(t, func(c *assert.CollectT) {
		_, err := server.Ask(t.Context(), 0, "srst")
		require.NoError(c, err)
		_, err = server.Ask(t.Context(), 0, "ruok")
		require.NoError(c, err)
		m := monitor(c, server, 0)
		assert.Equal(c, []float64{0, 0, 0, 1}, []float64{m["min_latency"], m["avg_latency"], m["max_latency"], m["packets_received"]})
	}, patience, poll)
}

// monitor returns the numbers that server i reports.
func monitor(t require.TestingT, c *cluster.Cluster, i int) map[string]float64 {
	var all map[string]any
	require.NoError(t, json.Unmarshal(get(t, c.AdminURL(i)+"/commands/monitor"), &all))
	numbers := map[string]float64{}
	for name, value := range all {
		if n, ok := value.(float64); ok {
			numbers[name] = n
		}
	}
	return numbers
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
	ok(s.Children(ctx, "/app/a"))
	_, _, err := s.Data(ctx, "/app/missing")
	require.ErrorIs(t, err, wire.NoNode)
	ok(dropped.WatchExists(ctx, "/app"))
	dropped.Abandon()
}

// While a quorum is paused, pending_syncs counts the proposals that a follower's syncs wait for.
func TestPendingSyncsBesideZooKeeper(t *testing.T) {
	if os.Getenv("LONG") == "" {
		t.Skip("starts four JVMs; set LONG=1")
	}
	for _, command := range []func(string) []string{cluster.ZooKeeper(os.Getenv("ZOOKEEPER_LIB")), quoll()} {
		c := start(t, cluster.Options{Size: 4, Command: command, Admin: true, Extra: []string{"syncLimit=300", "maxSessionTimeout=1200000"}})
		leader, err := c.Leader(t.Context())
		require.NoError(t, err)
		await := func(name string, want float64) {
			t.Helper()
			require.EventuallyWithT(t, func(ct *assert.CollectT) { assert.Equal(ct, want, monitor(ct, c, leader)[name], name) }, patience, poll)
		}
		var sessions [5]*client.Client
		for i := range sessions {
			sessions[i], err = client.Dial(t.Context(), client.Options{Servers: []string{c.Servers()[(leader+1)%4]}, SessionTimeout: 20 * time.Minute})
			require.NoError(t, err)
			t.Cleanup(sessions[i].Abandon)
		}
		await("pending_syncs", 0)
		proposals := monitor(t, c, leader)["proposal_count"]
		c.Pause((leader + 2) % 4)
		c.Pause((leader + 3) % 4)
		var requests sync.WaitGroup
		for round, s := range [][]*client.Client{sessions[:3], sessions[3:]} {
			requests.Go(func() {
				_, failure := s[0].SetData(t.Context(), "/", nil, -1)
				assert.NoError(t, failure)
			})
			await("proposal_count", proposals+float64(round+1))
			for _, waiter := range s[1:] {
				requests.Go(func() {
					_, failure := waiter.Sync(t.Context(), "/")
					assert.NoError(t, failure)
				})
			}
			await("pending_syncs", float64(round+1))
		}
		c.Resume((leader + 2) % 4)
		c.Resume((leader + 3) % 4)
		requests.Wait()
		await("pending_syncs", 0)
		c.Close()
	}
}
