//go:build linux

package crowd

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"quoll/client"
	"quoll/internal/dev/regress/usage"
	"quoll/jepsen/cluster"
)

// mixRun is a mix on one server of three.
type mixRun struct {
	*testing.T
	*Crowd
	servers    *cluster.Cluster
	target     int // the server under load
	handshakes int

	container atomic.Int64 // the peak of resident memory plus socket buffers
}

func startMix(t *testing.T, program string, m Mix) *mixRun {
	dir := t.TempDir()
	certs := filepath.Join(dir, "certs")
	out, err := exec.Command(program, "certs", certs).CombinedOutput()
	require.NoError(t, err, "%s", out)
	secure := []string{
		"ssl.keyStore.location=" + filepath.Join(certs, "server.pem"),
		"ssl.trustStore.location=" + filepath.Join(certs, "ca.pem"), "ssl.clientAuth=none",
	}
	extra, tickMs, dialing := []string{"forceSync=no"}, 2000, 2000
	if !*mixQuiet {
		extra = append(extra, "quoll.fastFailover=false", "nio.sessionlessCnxnTimeout=40000")
		tickMs, dialing = 8000, 400
	}
	servers, err := cluster.Start(cluster.Options{
		Dir: dir, Size: 3, Command: cluster.Quoll(program, "--profile", dir), Secure: secure,
		Extra: extra, TickMs: tickMs,
		Prefix: func(int) []string {
			return []string{"env", "-u", "GOGC", "GODEBUG=gctrace=1", fmt.Sprint("GOMEMLIMIT=", Limit)}
		},
	})
	t.Cleanup(servers.Close)
	require.NoError(t, err)
	require.NoError(t, servers.AwaitServing(t.Context()))
	r := &mixRun{T: t, servers: servers, handshakes: dialing}
	r.Crowd = &Crowd{Mix: m, Servers: servers.Servers(), SecureServers: servers.SecureServers()}
	r.OnFailure = sync.OnceFunc(r.collect) // the heap at the time when the first client is turned away
	r.target, err = servers.Leader(t.Context())
	require.NoError(t, err)
	if m.failover == "leader" {
		r.target = (r.target + 1) % 3
	}
	r.Admin, err = client.Connect(t.Context(), strings.Join(r.Servers, ","), client.WithSessionTimeout(mixTimeout))
	require.NoError(t, err)
	t.Cleanup(func() {
		r.Admin.Close(t.Context())
		r.Disconnect()
	})
	require.NoError(t, r.Populate(t.Context()))
	r.stored = int(r.metric("data_bytes"))
	require.NoError(t, r.Fill(t.Context(), int(m.fill*Limit/3)-1<<20))
	return r
}

func (r *mixRun) metric(name string) int64 {
	text, err := r.servers.Ask(r.Context(), r.target, "mntr")
	require.NoError(r, err)
	found := regexp.MustCompile(`(?m)^\w+_` + name + `\s+(\d+)$`).FindStringSubmatch(text)
	require.NotNil(r, found, text)
	n, _ := strconv.ParseInt(found[1], 10, 64)
	return n
}

// epoch makes a write, and returns its epoch.
func (r *mixRun) epoch() (epoch uint64) {
	require.NoError(r, cluster.Await(r.Context(), "a write", func() bool {
		stat, err := r.Admin.Set(r.Context(), "/", nil, client.AnyVersion)
		epoch = uint64(stat.Mzxid.Epoch())
		return err == nil
	}))
	return epoch
}

// run plays the mix, and returns the number of elections that it has not injected.
func (r *mixRun) run() uint64 {
	ctx, stop := context.WithCancel(r.Context())
	var background sync.WaitGroup
	defer background.Wait()
	defer stop()
	background.Go(func() { r.measureContainer(ctx) })

	victim, before := r.target, r.epoch()
	if r.failover != "" {
		victim = (r.target + 2) % 3
	}
	r.Connect(r.handshakes, r.target, victim)
	require.Equal(r, before, r.epoch(), "connecting has caused an election")
	if r.failover != "" {
		r.servers.Kill(victim)
		if r.failover == "leader" {
			require.NoError(r, cluster.Await(ctx, "a new leader", func() bool { return r.epoch() > before }))
			require.NoError(r, r.servers.AwaitServing(ctx))
			before = r.epoch()
		}
		r.phase(r.resume)
	}
	r.Work(ctx)
	r.collect()
	return r.epoch() - before
}

// resume moves a client to the target if the failover has broken its connection.
func (r *mixRun) resume(c *mixClient) error {
	err := c.ping()
	if err == nil || (c.server == r.target && r.failover != "leader") {
		return err
	}
	return c.move(r.target)
}

// collect has the target collect garbage, which it does when it stops a profile.
func (r *mixRun) collect() {
	count := func() int {
		log, _ := os.ReadFile(r.servers.LogFile(r.target))
		return strings.Count(string(log), ".pprof")
	}
	for range 2 {
		before := count()
		r.servers.Profile(r.target)
		ctx, cancel := context.WithTimeout(r.Context(), 5*time.Second)
		_ = cluster.Await(ctx, "the profiler", func() bool { return count() > before }) // else the heap seems smaller
		cancel()
	}
}

// measureContainer samples the target's resident memory plus the bytes in its client sockets.
func (r *mixRun) measureContainer(ctx context.Context) {
	var ports []int
	for _, address := range []string{r.Servers[r.target], r.SecureServers[r.target]} {
		port, _ := strconv.Atoi(address[strings.LastIndexByte(address, ':')+1:])
		ports = append(ports, port)
	}
	for pid, last := r.servers.Pid(r.target), false; !last; {
		select {
		case <-ctx.Done():
			last = true
		case <-time.After(300 * time.Millisecond):
		}
		r.container.Store(max(r.container.Load(), usage.Memory(pid, ports...)))
	}
}

var collection = regexp.MustCompile(`->(\d+) MB, \d+ MB goal, (\d+) MB stacks`)

// liveHeap returns the most that a collection has found alive on the target, plus the tree once more.
// A stack is allocated in powers of two, so it counts one and a half times what is used of it.
func (r *mixRun) liveHeap() (peak int64) {
	log, err := os.ReadFile(r.servers.LogFile(r.target))
	require.NoError(r, err)
	for _, found := range collection.FindAllSubmatch(log, -1) {
		heap, _ := strconv.ParseInt(string(found[1]), 10, 64)
		stacks, _ := strconv.ParseInt(string(found[2]), 10, 64)
		peak = max(peak, heap<<20+stacks<<20*3/2)
	}
	return peak + r.metric("tree_memory_used_bytes")
}

// serverLog returns the end of the target's log.
func (r *mixRun) serverLog() string {
	log, _ := os.ReadFile(r.servers.LogFile(r.target))
	lines := slices.DeleteFunc(strings.SplitAfter(string(log), "\n"), func(line string) bool {
		return collection.MatchString(line) || strings.Contains(line, "slow request") || strings.Contains(line, "profil")
	})
	return strings.Join(lines[max(0, len(lines)-12):], "")
}
