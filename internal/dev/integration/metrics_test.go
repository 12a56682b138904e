package integration

import (
	"context"
	"crypto/tls"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"quoll"
	"quoll/internal/server"
	"quoll/transport/admin"
	"quoll/transport/client"
	"quoll/transport/fourletter"
	"quoll/transport/metrics"
	"quoll/transport/wire"
)

// numbers are the metrics of a server by name, and by name{label}.
type numbers map[string]float64

func (e *ensemble) numbers(i int) numbers {
	all := numbers{}
	for _, m := range e.servers[i].Metrics() {
		for _, s := range m.Samples {
			name := m.Name
			if s.Label != "" {
				name += "{" + s.Label + "}"
			}
			if s.Spread == nil {
				all[name] = s.Value
				continue
			}
			all[name+"_count"], all[name+"_sum"] = float64(s.Spread.Count), float64(s.Spread.Sum)
		}
	}
	return all
}

// A restart replays the log, whose transactions have been measured before.
func TestReplayIsNotMeasured(t *testing.T) {
	for _, size := range []int{1, 3} {
		inEnsemble(t, size, 0, nil, func(e *ensemble) {
			e.settle()
			leader := 0 // a standalone server does not call itself one
			if size > 1 {
				leader = e.leader()
			}
			c := e.dial(client.Options{SessionTimeout: 2 * time.Second}, leader)
			_, err := c.Create(e.ctx, "/app", nil, nil, persistent)
			require.NoError(t, err)
			c.Abandon()
			e.await("an expired session", func() bool { return e.numbers(leader)["stale_sessions_expired"] == 1 })
			e.converge()
			for i := range size {
				e.stop(i)
			}
			time.Sleep(time.Hour)
			for i := range size {
				e.start(i)
			}
			e.settle()
			time.Sleep(time.Second) // each server publishes its counts with its next tick

			for i := range size {
				after := e.numbers(i)
				for _, name := range []string{
					"stale_sessions_expired", "propagation_latency_count",
					"commit_count", "learner_commit_received_count",
				} {
					require.Zero(t, after[name], "%s on server %d of %d", name, i, size)
				}
			}
			e.dial(client.Options{}, 0)
			e.await("a new measurement", func() bool { return e.numbers(0)["propagation_latency_count"] == 1 })
		})
	}
}

// Each number counts what its name says, on each server of an ensemble.
func TestMetricsCount(t *testing.T) {
	inEnsemble(t, 3, 1, nil, func(e *ensemble) {
		leader, follower, observer := e.leader(), e.follower(), 3
		c := e.dial(client.Options{}, follower)
		w := e.dial(client.Options{OnEvent: func(client.Event) {}}, follower)
		_, err := c.Create(e.ctx, "/app", []byte("0"), nil, persistent)
		require.NoError(t, err)
		e.converge()
		time.Sleep(time.Second) // each server publishes its counts with its next tick
		before := []numbers{e.numbers(0), e.numbers(1), e.numbers(2), e.numbers(3)}
		const writes, reads = 50, 30
		for i := range writes {
			if i%10 == 0 {
				_, _, err = w.WatchData(e.ctx, "/app")
				require.NoError(t, err)
			}
			_, err = c.SetData(e.ctx, "/app", fmt.Append(nil, i), -1)
			require.NoError(t, err)
		}
		for range reads {
			_, _, err = c.Data(e.ctx, "/app")
			require.NoError(t, err)
		}
		e.converge()
		time.Sleep(time.Second)
		by := func(i int, name string) float64 { return e.numbers(i)[name] - before[i][name] }
		for name, want := range map[string]float64{
			"updatelatency_count": writes, "readlatency_count": reads + 5, "quoll_request_seconds{write}_count": writes,
			"quoll_write_stage_seconds{queue}_count": writes, "quoll_write_stage_seconds{fsync}_count": writes,
			"quoll_write_stage_seconds{quorum}_count": writes, "quoll_write_stage_seconds{apply}_count": writes,
			"quoll_write_stage_seconds{reply}_count": writes, "op_count_set_data": writes, "op_count_get_data": reads + 5,
			"read_per_namespace{app}_count": reads + 5, "node_changed_watch_count_count": 5, "node_changed_watch_count_sum": 5,
		} {
			require.InDelta(t, want, by(follower, name), 3, name) // not each answer is timed alone
			require.Zero(t, by(leader, name), "%s on the leader, which has no client", name)
		}
		e.await("the size of the subtree", func() bool {
			now := e.numbers(observer)
			return now["quoll_subtree_znodes{app}"] == 1 && now["quoll_subtree_bytes{app}"] == float64(len("/app")+len("49"))
		})
		for i, name := range map[int]string{leader: "proposal_count", follower: "learner_proposal_received_count", observer: "learner_commit_received_count"} {
			require.InDelta(t, writes, by(i, name), 0, name)
			require.InDelta(t, writes, by(i, "write_per_namespace{app}_count"), 0, "each server applies each write")
			require.InDelta(t, writes, by(i, "propagation_latency_count"), 0)
			require.Positive(t, by(i, "fsynctime_count"))
		}
		require.InDelta(t, writes, by(leader, "quorum_ack_latency_count"), 0)
		require.Positive(t, by(follower, "watch_bytes"))
		require.Positive(t, by(follower, "response_bytes"))
		require.Positive(t, by(follower, "bytes_received_count"))
		now := e.numbers(leader)
		require.InDelta(t, 3, now["diff_count"]+now["snap_count"], 0)
		require.InDelta(t, 1, now["quoll_role{leader}"], 0)
		require.InDelta(t, 0, now[fmt.Sprintf("quoll_follower_lag{%d}", follower+1)], 1)
		require.InDelta(t, 1, e.numbers(observer)["quoll_role{observer}"], 0)
	})
}

// The end of a leader is counted, with its reason, and so is a session that nobody ends.
func TestMetricsOfAnElection(t *testing.T) {
	inEnsemble(t, 3, 0, nil, func(e *ensemble) {
		old, other := e.leader(), e.follower()
		c := e.dial(client.Options{SessionTimeout: 2 * time.Second}, other)
		require.NoError(t, c.Close(e.ctx))
		before := e.numbers(other)
		e.kill(old)
		for _, name := range []string{"looking_count", "election_time_count", "unavailable_time_count", "quoll_elections_total{leader_gone}"} {
			e.await(name, func() bool { return e.numbers(other)[name] > before[name] }) // the first new leader may give up again
		}
		leader := e.leader()
		c = e.dial(client.Options{SessionTimeout: 2 * time.Second}, leader)
		require.Zero(t, e.numbers(leader)["stale_sessions_expired"])
		c.Abandon()
		e.await("an expired session", func() bool { return e.numbers(leader)["stale_sessions_expired"] == 1 })
	})
}

// mntr shows what Prometheus sees.
func TestMntrHasAllMetrics(t *testing.T) {
	inEnsemble(t, 3, 0, nil, func(e *ensemble) {
		c := e.dial(client.Options{}, e.leader())
		_, err := c.Create(e.ctx, "/odd \"name\"", nil, nil, persistent)
		require.NoError(t, err)
		time.Sleep(time.Second)
		text := string(e.word(e.leader(), admin.Mntr))
		for _, m := range e.servers[e.leader()].Metrics() {
			for i := range m.Samples {
				require.Regexp(t, `(?m)^zk_((avg|cnt)_)?`+regexp.QuoteMeta(fourletter.EscapeName(m.PlainName(&m.Samples[i])))+`\t`, text)
			}
		}
		for line := range strings.Lines(text) {
			require.Regexp(t, `^zk_\S+\t[^\t]+\n$`, line)
		}
	})
}

func (e *ensemble) word(i int, word admin.Word) []byte {
	nc, err := e.net.Host("client").Dial(e.ctx, host(i)+":2181")
	require.NoError(e.t, err)
	defer nc.Close()
	_, err = io.WriteString(nc, string(word))
	require.NoError(e.t, err)
	text, err := io.ReadAll(nc)
	require.NoError(e.t, err)
	return text
}

// Prometheus gets the metrics at the port that the configuration names, also while there is no leader.
func TestMetricsPort(t *testing.T) {
	adjust := func(cfg *quoll.Config) { cfg.MetricsAddress = strings.Replace(cfg.ClientAddress, "2181", "7000", 1) }
	inEnsemble(t, 3, 0, adjust, func(e *ensemble) {
		require.Contains(t, e.scrape(0), "\nznode_count 5\n")
		last := e.leader()
		for i := range e.servers {
			if i != last {
				e.stop(i)
			}
		}
		e.await("the leader to give up", func() bool { return strings.Contains(e.scrape(last), "\nquoll_role{role=\"looking\"} 1\n") })
	})
}

// scrape reads the metrics of server i as Prometheus does.
func (e *ensemble) scrape(i int) string {
	prometheus := http.Client{Transport: &http.Transport{DisableKeepAlives: true, DialContext: func(ctx context.Context, _, addr string) (net.Conn, error) {
		return e.net.Host("prometheus").Dial(ctx, addr)
	}}}
	r, err := prometheus.Get("http://" + e.servers[i].MetricsAddr() + "/metrics")
	require.NoError(e.t, err)
	defer r.Body.Close()
	text, err := io.ReadAll(r.Body)
	require.NoError(e.t, err)
	return string(text)
}

// A scrape costs as much with many znodes as with few.
func TestScrapeOfManyZnodes(t *testing.T) {
	inEnsemble(t, 1, 0, nil, func(e *ensemble) {
		c := e.dial(client.Options{}, 0)
		_, err := c.Create(e.ctx, "/many", nil, nil, persistent)
		require.NoError(t, err)
		cost := func() float64 { return testing.AllocsPerRun(10, func() { e.servers[0].Metrics() }) }
		few := cost()
		answers := make(chan client.Reply, 20000)
		for range cap(answers) {
			r := wire.CreateRequest{Path: []byte("/many/n-"), ACL: wire.OpenACL, Flags: wire.PersistentSequential}
			c.Do(wire.OpCreate, r.Append, func(reply client.Reply) { answers <- reply })
		}
		for range cap(answers) {
			require.NoError(t, (<-answers).Err)
		}
		require.InDelta(t, few, cost(), few/4)
	})
}

// Each name that ZooKeeper has is either here, or in the table of docs/reference/METRICS.md that says why not.
func TestNamesOfZooKeeper(t *testing.T) {
	doc, err := os.ReadFile("../../../docs/reference/METRICS.md")
	require.NoError(t, err)
	_, table, found := strings.Cut(string(doc), "## ZooKeeper's names that Quoll does not have")
	require.True(t, found)
	missing := map[string]bool{}
	for _, row := range regexp.MustCompile(`(?m)^\|(.*?)\|`).FindAllStringSubmatch(table, -1) {
		for _, name := range regexp.MustCompile("`([^`]+)`").FindAllStringSubmatch(row[1], -1) {
			require.False(t, missing[name[1]], "%s is there twice", name[1])
			missing[name[1]] = true
		}
	}
	here := map[string]bool{}
	inEnsemble(t, 3, 1, nil, func(e *ensemble) {
		c := e.dial(client.Options{}, 0, 1, 2)
		_, err = c.Create(e.ctx, "/a", nil, nil, persistent)
		require.NoError(t, err)
		for _, s := range e.servers {
			for _, m := range s.Metrics() {
				here[m.Name] = true
			}
		}
	})
	names, err := os.ReadFile("testdata/zookeeper-metrics")
	require.NoError(t, err)
	known := map[string]bool{}
	for name := range strings.FieldsSeq(string(names)) {
		known[name] = true
		require.NotEqual(t, here[name], missing[name], "%s: here %v, in the table %v", name, here[name], missing[name])
	}
	for name := range here {
		require.True(t, known[name] || strings.HasPrefix(name, metrics.OwnPrefix), "ZooKeeper has no %s: it needs the prefix %s", name, metrics.OwnPrefix)
	}
	for name := range missing {
		require.True(t, known[name], "%s is no name of ZooKeeper", name)
	}
}

// getTLS reads the metrics over TLS.
func getTLS(s *server.Server, config *tls.Config) (string, error) {
	c := http.Client{Transport: &http.Transport{TLSClientConfig: config}, Timeout: 10 * time.Second}
	defer c.CloseIdleConnections()
	r, err := c.Get("https://" + s.MetricsAddr() + "/metrics")
	if err != nil {
		return "", err
	}
	defer r.Body.Close()
	text, err := io.ReadAll(r.Body)
	return string(text), err
}

// Prometheus can be made to use TLS, with a certificate of its own.
func TestMetricsWithTLS(t *testing.T) {
	k := newKeys(t)
	cfg := quoll.Config{
		DataDir: t.TempDir(), ClientAddress: "127.0.0.1:0", SecureMetricsAddress: "127.0.0.1:0", MetricsTLS: k.settings("server"),
	}
	cfg.MetricsTLS.ClientAuth = "need"
	s, err := server.Start(t.Context(), cfg)
	require.NoError(t, err)
	defer func() { require.NoError(t, s.Shutdown(t.Context())) }()
	text, err := getTLS(s, k.client(t, k.settings("client")).Client("127.0.0.1"))
	require.NoError(t, err)
	require.Contains(t, text, "\nquoll_tls_metrics_certificate_days 0\n")
	bare := k.settings("client")
	bare.KeyStore.Location = ""
	_, err = getTLS(s, k.client(t, bare).Client("127.0.0.1"))
	require.Error(t, err, "without a certificate")
}

// Connections and elections count once each.
func TestEventsAreCountedOnce(t *testing.T) {
	inEnsemble(t, 3, 0, nil, func(e *ensemble) {
		e.settle()
		i := e.follower()
		counts := func(do func(), want numbers) {
			time.Sleep(time.Second)
			before := e.numbers(i)
			do()
			time.Sleep(5 * time.Second)
			after, got := e.numbers(i), numbers{}
			for name := range want {
				require.Contains(t, after, name)
				got[name] = after[name] - before[name]
			}
			require.Equal(t, want, got)
		}
		counts(func() { e.session(i).requireOK(1, wire.OpCloseSession, nil) }, numbers{"connection_request_count": 1, "connection_drop_count": 0, "looking_count": 0})
		counts(func() { e.asks(i, "srvr") }, numbers{"connection_drop_count": 0})
		counts(func() { e.session(i).nc.Close() }, numbers{"connection_drop_count": 1})
		leader := e.leader()
		e.stop(3 - i - leader)
		counts(func() { e.stop(leader) }, numbers{"looking_count": 1, "election_time_count": 0})
		counts(func() { e.start(leader) }, numbers{"looking_count": 0, "election_time_count": 1})
	})
}
