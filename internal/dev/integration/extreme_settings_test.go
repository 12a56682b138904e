package integration

import (
	"context"
	"fmt"
	"log/slog"
	"math"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"sort"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"quoll"
	"quoll/config"
	"quoll/internal/data/datadir"
	"quoll/transport/client"
)

// numericKey matches a row of the reference, which is generated from the keys.
var numericKey = regexp.MustCompile("(?m)^\\| `([^`]+)` \\| (?:integer|bytes|size|KiB|ms|ticks|hours|port)\\b")

// An ensemble runs with each numeric key at the smallest and the largest value that it accepts.
func TestExtremeSettings(t *testing.T) {
	if testing.Short() {
		t.Skip("starts two ensembles for each key")
	}
	reference, err := os.ReadFile("../../../docs/reference/CONFIGURATION.md")
	require.NoError(t, err)
	rows := numericKey.FindAllStringSubmatch(string(reference), -1)
	require.Greater(t, len(rows), 30)
	dir := newKeys(t).dir
	require.NoError(t, os.WriteFile(filepath.Join(dir, "myid"), []byte("1"), 0o600))

	for _, row := range rows {
		key := strings.Replace(row[1], ".N", ".1", 1)
		accepts := func(value int) bool {
			_, ok := readWith(t, dir, key, value)
			return ok
		}
		for _, value := range acceptedRange(t, key, accepts) {
			t.Run(fmt.Sprint(key, "=", value), func(t *testing.T) {
				cfg, _ := readWith(t, dir, key, value)
				runExtreme(t, cfg)
			})
		}
	}
}

// acceptedRange returns the ends of a key's range. It adds 1, which is the smallest limit where
// anything less disables it.
func acceptedRange(t *testing.T, key string, accepts func(int) bool) []int {
	guesses := []int{math.MinInt, 0, 1, 3, math.MaxUint16, math.MaxInt32}
	valid := slices.DeleteFunc(guesses, func(n int) bool { return !accepts(n) })
	require.NotEmpty(t, valid, key)
	end := func(from, step int) int {
		if from == math.MinInt || !accepts(from+step) {
			return from
		}
		return from + step*sort.Search(math.MaxInt-from, func(n int) bool { return !accepts(from + step*(n+1)) })
	}

	values := []int{end(valid[0], -1)}
	if slices.Contains(valid, 1) {
		values = append(values, 1)
	}
	return slices.Compact(append(values, end(valid[len(valid)-1], 1)))
}

// readWith reads a zoo.cfg in which a key takes effect, and reports whether the value is accepted.
func readWith(t *testing.T, dir, key string, value int) (quoll.Config, bool) {
	const prometheus = "metricsProvider.className=org.apache.zookeeper.metrics.prometheus.PrometheusMetricsProvider "
	text := "dataDir=DIR server.1=s1:2888:3888 server.2=s2:2888:3888 server.3=s3:2888:3888 " + map[string]string{
		"tickTime":                 "minSessionTimeout=4000 maxSessionTimeout=40000",
		"minSessionTimeout":        "maxSessionTimeout=2147483647",
		"maxSessionTimeout":        "minSessionTimeout=0",
		"weight.1":                 "group.1=1:2:3",
		"secureClientPort":         "ssl.keyStore.location=DIR/server.pem ssl.trustStore.location=DIR/ca.pem",
		"metricsProvider.httpPort": prometheus,
		"metricsProvider.httpsPort": prometheus +
			"metricsProvider.ssl.keyStore.location=DIR/server.pem metricsProvider.ssl.trustStore.location=DIR/ca.pem",
	}[key]
	if key != "clientPort" {
		text += " clientPort=2181"
	}
	if strings.HasPrefix(key, "admin.") {
		text += " admin.enableServer=true"
	}
	text = strings.NewReplacer(" ", "\n", "DIR", filepath.ToSlash(dir)).Replace(fmt.Sprint(text, " ", key, "=", value))
	file := filepath.Join(dir, "zoo.cfg")
	require.NoError(t, os.WriteFile(file, []byte(text), 0o600))
	defer os.Remove(file) // ext4 flushes a file that is overwritten
	cfg, warnings, err := config.Read(file, nil)
	return cfg, err == nil && !slices.ContainsFunc(warnings, func(w config.Warning) bool { return w.Key == key })
}

// runExtreme takes three servers through an election, a write and a restart.
func runExtreme(t *testing.T, cfg quoll.Config) {
	adjust := func(c *quoll.Config) {
		own := *c
		*c = cfg
		c.MyID, c.DataDir = own.MyID, own.DataDir
		c.FS, c.Network = own.FS, own.Network
		c.Logger = slog.New(slog.DiscardHandler)
		for _, address := range []*string{
			&c.ClientAddress, &c.SecureClientAddress, &c.AdminAddress, &c.MetricsAddress, &c.SecureMetricsAddress,
		} {
			if i := strings.LastIndex(*address, ":"); i >= 0 { // this network has no wildcard address
				*address = host(int(c.MyID)-1) + (*address)[i:]
			}
		}
	}
	inEnsemble(t, 3, 0, adjust, func(e *ensemble) {
		ctx, cancel := context.WithTimeout(e.ctx, time.Second)
		defer cancel()
		options := client.Options{Servers: []string{e.servers[e.follower()].ClientAddr()}, Dial: e.net.Host("client").Dial}
		c, err := client.Dial(ctx, options)
		if err == nil {
			_, err = c.Create(ctx, "/a", make([]byte, 2<<10), nil, persistent)
			c.Abandon()
		}
		if cfg.MaxBuffer != 1 && cfg.MaxSessionTimeout != time.Millisecond { // no client can work with these
			require.NoError(e.t, err)
		}
		e.pass(time.Second)

		leader := e.leader()
		for _, s := range e.servers {
			require.NoError(e.t, s.Err())
		}
		e.stop(leader)
		e.start(leader)
		e.converge()
	})
}

// The product of syncLimit and tickTime may exceed a time.Duration.
func TestBackupWaitsWithTheLargestSyncLimit(t *testing.T) {
	syncs := new(slowSyncs)
	adjust := func(c *quoll.Config) {
		withSuperUser(c)
		c.TickTime, c.SyncLimit = 5*time.Second, math.MaxInt32
		c.FS = &slowDisk{FS: c.FS, syncs: syncs, id: c.MyID}
	}
	inEnsemble(t, 3, 0, adjust, func(e *ensemble) {
		slow := e.follower()
		syncs.hold()
		for i, spec := range e.specs {
			if i != slow {
				syncs.spare(spec.ID)
			}
		}
		e.session(slow)
		conn, err := e.net.Host("operator").Dial(e.ctx, host(slow)+":2181")
		require.NoError(e.t, err)
		defer conn.Close()
		time.AfterFunc(50*time.Millisecond, syncs.release)
		_, err = datadir.Receive(e.ctx, conn, superUser)
		require.NoError(e.t, err)
	})
}
