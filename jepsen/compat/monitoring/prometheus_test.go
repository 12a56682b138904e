//go:build zookeeper

package monitoring

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quoll/internal/freeport"
	"quoll/jepsen/certificates"
	"quoll/jepsen/cluster"
)

const docs = "../../../docs/"

// prometheus is the address of one that runs.
type prometheus string

// startPrometheus scrapes each server twice: without the optional labels, and as a second ensemble.
func startPrometheus(t *testing.T, c *cluster.Cluster) prometheus {
	var targets []string
	for i := range c.Size() {
		u, err := url.Parse(c.MetricsURL(i))
		require.NoError(t, err)
		targets = append(targets, "'"+u.Host+"'")
	}
	rules, err := filepath.Abs(docs + "alerts.yml")
	require.NoError(t, err)
	dir := t.TempDir()
	config := fmt.Sprintf("global: {scrape_interval: 1s, evaluation_interval: 1s}\nrule_files: [%q]\n"+
		"scrape_configs: [{job_name: quoll, static_configs: [{targets: [%s]},\n"+
		"  {targets: [%[2]s], labels: {namespace: n, service: s, ensemble: e}}]}]\n", rules, strings.Join(targets, ", "))
	require.NoError(t, os.WriteFile(dir+"/config.yml", []byte(config), 0o600))
	out, err := exec.Command("promtool", "check", "config", dir+"/config.yml").CombinedOutput() // and the rules in it
	require.NoError(t, err, "%s", out)
	ports, release, err := freeport.Take(1)
	require.NoError(t, err)
	t.Cleanup(release)
	address := fmt.Sprintf("127.0.0.1:%d", ports[0])
	cmd := exec.CommandContext(t.Context(), "prometheus", "--config.file="+dir+"/config.yml", "--storage.tsdb.path="+dir, "--web.listen-address="+address)
	require.NoError(t, cmd.Start())
	t.Cleanup(func() { _ = cmd.Wait() }) // it is killed
	return prometheus(address)
}

// finds reports whether a query has a result.
func (p prometheus) finds(t require.TestingT, query string) bool {
	var answer struct {
		Error string
		Data  struct{ Result []any }
	}
	require.NoError(t, json.Unmarshal(get(t, "http://"+string(p)+"/api/v1/query?query="+url.QueryEscape(query)), &answer))
	require.Empty(t, answer.Error, query)
	return len(answer.Data.Result) > 0
}

func (p prometheus) await(t *testing.T, query string) {
	require.EventuallyWithT(t, func(t *assert.CollectT) { require.True(t, p.finds(t, query), query) }, patience, poll)
}

// dashboardQueries returns the dashboard's queries, with one value for all optional labels.
func dashboardQueries(t *testing.T, optional string) (all []string) {
	text, err := os.ReadFile(docs + "grafana.json")
	require.NoError(t, err)
	var d struct {
		Panels []struct{ Targets []struct{ Expr string } }
	}
	require.NoError(t, json.Unmarshal(text, &d))
	variables := strings.NewReplacer("$job", "quoll", "$instance", ".*", "$__rate_interval", "5s",
		"$namespace", optional, "$service", optional, "$ensemble", optional)
	for _, panel := range d.Panels {
		for _, target := range panel.Targets {
			all = append(all, variables.Replace(target.Expr))
		}
	}
	require.NotEmpty(t, all)
	return all
}

// dashboardMoves returns for each query of the dashboard one that has a result when its line has moved.
func dashboardMoves(t *testing.T) (all []string) {
	for _, query := range dashboardQueries(t, "") {
		switch {
		case strings.Contains(query, "certificate_days"): // once a day
		case strings.Contains(query, "quoll_role"): // to another server
			query = "count(count_over_time((" + query + ")[5m:1s])) > 1"
		default:
			query = "changes((" + query + ")[5m:1s]) > 0"
		}
		all = append(all, query)
	}
	return all
}

// checkEnsemblesApart verifies that each panel has separate lines for the two ensembles, and that
// the variables select one.
func (p prometheus) checkEnsemblesApart(t *testing.T) {
	const same = " on (job, namespace, service, ensemble) "
	ever := func(query string) string { return "count_over_time((" + query + ")[5m:1s])" }
	for _, query := range dashboardQueries(t, ".*") {
		p.await(t, ever(query)+" and"+same+`up{ensemble=""}`)
		p.await(t, ever(query)+" and"+same+`up{ensemble="e"}`)
	}
	for _, query := range dashboardQueries(t, ".+") {
		require.False(t, p.finds(t, ever(query)+" unless"+same+`up{ensemble="e"}`), query)
	}
}

// misbehave does what the dashboard counts as refused: too many connections, no TLS at the port for it, an unknown identity.
func misbehave(t *testing.T, c *cluster.Cluster, i int, path string) {
	s := visit(t, c.Servers()[i], path)
	require.Error(t, s.Auth(t.Context(), "unknown", nil))
	s.Abandon()
	var conns []net.Conn
	for range maxConnections + 1 {
		conn, err := net.Dial("tcp", c.SecureServers()[i])
		require.NoError(t, err)
		conns = append(conns, conn)
	}
	for _, conn := range slices.Backward(conns) { // the last is refused before the first has ended
		_, _ = conn.Write([]byte("not TLS"))
		_, _ = io.Copy(io.Discard, conn)
		conn.Close()
	}
}

const maxConnections = 30

// Prometheus reads three servers under load and through an election. Each line of the dashboard moves, and the rules notice the dead server.
func TestPrometheus(t *testing.T) {
	keys, err := certificates.Write(t.TempDir(), []string{"127.0.0.1"}, time.Now())
	require.NoError(t, err)
	c := start(t, cluster.Options{
		Size: 3, Command: quoll(), Metrics: true, Extra: []string{"snapCount=1000", fmt.Sprint("maxCnxns=", maxConnections)},
		Secure: []string{"ssl.keyStore.location=" + keys.KeyStore.Location, "ssl.clientAuth=none"},
	})
	p := startPrometheus(t, c)
	p.await(t, "count(count_over_time(quoll_role{role='leader'}[1m]) > 2) == 6")
	leader, err := c.Leader(t.Context())
	require.NoError(t, err)
	c.Kill(leader)
	p.await(t, "count_over_time(ALERTS{alertname='QuollServerDown'}[1m]) > 2")
	require.NoError(t, c.Restart(leader))
	require.NoError(t, c.AwaitServing(t.Context()))

	still := dashboardMoves(t)
	for round := 0; len(still) > 0; round++ {
		require.Less(t, round, 20, "these do not move: %s", strings.Join(still, "\n"))
		visit(t, c.Servers()[0], fmt.Sprint("/a", round))
		misbehave(t, c, 1, fmt.Sprint("/b", round))
		out, failed := exec.Command(os.Getenv("QUOLL"), "bench", "--servers", strings.Join(c.Servers(), ","), "--mix=get=1,set=1", "--conns=3", "--warmup=0s", "--duration=2s").CombinedOutput()
		require.NoError(t, failed, "%s", out)
		still = slices.DeleteFunc(still, func(query string) bool { return p.finds(t, query) })
	}

	p.checkEnsemblesApart(t)

	lint := exec.Command("promtool", "check", "metrics")
	lint.Stdin = bytes.NewReader(get(t, c.MetricsURL(0)))
	out, _ := lint.CombinedOutput() // it does not like ZooKeeper's names
	require.NotEmpty(t, out)
	for line := range strings.Lines(string(out)) {
		if strings.Contains(line, "certificate_days use base unit") {
			continue // people count these in days
		}
		assert.Regexp(t, `should (not )?have "_(total|count)" suffix|abbreviated units`, line)
		assert.NotRegexp(t, `^quoll_`, line)
	}
}
