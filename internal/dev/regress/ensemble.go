//go:build linux

package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"quoll/internal/dev/regress/crowd"
	"quoll/internal/dev/regress/usage"
	"quoll/jepsen/certificates"
	"quoll/jepsen/cluster"
	"quoll/jepsen/disk"
	"quoll/transport/client"
	"quoll/transport/fourletter"
)

const (
	clientPort   = 2181
	securePort   = 2281
	quorumPort   = 2888
	electionPort = 3888
	metricsPort  = 7000

	diskSize = 2 << 30
)

// ensemble is the servers of a trial, each on its own machine and disk. It is their Launcher.
type ensemble struct {
	order
	servers *cluster.Cluster
	network *router
	names   nameServer
	disks   map[int]*disk.Disk

	mu   sync.Mutex
	cpu  map[int]time.Duration // by process ID
	peak int64                 // the most memory that a server has used
	rss  int64                 // the same without its sockets
}

func (s scenario) size() int { return s.number("voters") + s.number("observers") }

func startEnsemble(o order) (e *ensemble, err error) {
	e = &ensemble{order: o, disks: map[int]*disk.Disk{}, cpu: map[int]time.Duration{}}
	size := o.Scenario.size()
	machines, hosts := []int{controller, fleetMachine}, []string{}
	for i := range size {
		machines = append(machines, i)
		hosts = append(hosts, address(i), shortName(i), shortName(i)+"."+domain)
	}
	e.network, err = newRouter(machines, o.Scenario.link)
	if err != nil {
		return nil, err
	}
	_, err = certificates.Write(o.Dir, hosts, time.Now())
	err = errors.Join(err, e.names.start(size))
	if err != nil {
		return nil, err
	}
	e.servers, err = cluster.Start(cluster.Options{Dir: o.Dir, Size: size, Launcher: e})
	for i := 0; i < size && err == nil; i++ {
		e.track(i)
	}
	return e, err
}

// addresses returns where the servers listen on a port.
func (e *ensemble) addresses(port int) (all []string) {
	for i := range e.Scenario.size() {
		all = append(all, fmt.Sprint(address(i), ":", port))
	}
	return all
}

// Prepare implements cluster.Launcher.
func (e *ensemble) Prepare(n *cluster.Node) ([]string, error) {
	i, s := n.ID-1, e.Scenario
	if e.disks[i] == nil {
		d, err := disk.Mount(n.DataDir, disk.Options{Name: "regress", Size: diskSize})
		if err != nil {
			return nil, fmt.Errorf("mount a disk: %w", err)
		}
		e.disks[i] = d
		if err := os.WriteFile(filepath.Join(n.DataDir, "myid"), fmt.Appendln(nil, n.ID), 0o644); err != nil {
			return nil, err
		}
	}
	zooCfg := filepath.Join(n.Dir, "zoo.cfg")
	command := []string{"env", "-u", "GOGC", "-u", "GOMEMLIMIT"}
	if s.get("memory") == "limited" {
		command = append(command, fmt.Sprint("GOMEMLIMIT=", crowd.Limit))
	}
	if delay := s.duration("fsync"); delay > 0 {
		// strace stops a new thread at every system call until it has made a traced one. Go's threads
		// begin with sigaltstack, and the JVM's with set_robust_list.
		const traced = "trace=fsync,fdatasync,sigaltstack,set_robust_list"
		command = append(command, "strace", "-D", "-f", "--seccomp-bpf", "-qq", "-o", os.DevNull, "-e", "signal=none",
			"-e", traced, "-e", fmt.Sprint("inject=fsync,fdatasync:delay_enter=", delay.Microseconds()))
	}
	server := cluster.Quoll(e.Build.Server)
	if e.Soak.For > 0 {
		server = cluster.Quoll(e.Build.Server, "--profile", n.Dir)
	}
	if e.Build.Server == "" {
		server = cluster.ZooKeeper(e.Build.Jars)
	}
	command = e.network.within(i, append(command, server(zooCfg)...)...)
	return command, os.WriteFile(zooCfg, []byte(e.configuration(n)), 0o644)
}

func (e *ensemble) configuration(n *cluster.Node) string {
	s := e.Scenario
	lines := []string{
		fmt.Sprint("tickTime=", s.duration("tick").Milliseconds()), "initLimit=10", "syncLimit=5", "dataDir=" + n.DataDir,
		fmt.Sprint("clientPort=", clientPort), fmt.Sprint("secureClientPort=", securePort), "ssl.clientAuth=none",
		"maxClientCnxns=0", "admin.enableServer=false", "4lw.commands.whitelist=*",
		"maxSessionTimeout=40000", // what the crowd relies on, whatever the tick
		"autopurge.purgeInterval=" + map[string]string{"on": "1", "off": "0"}[s.get("purge")],
	}
	prefixes := []string{"ssl."}
	if s.get("tls") == "on" {
		lines, prefixes = append(lines, "sslQuorum=true"), append(prefixes, "ssl.quorum.")
	}
	for _, prefix := range prefixes {
		lines = append(lines, prefix+"keyStore.location="+filepath.Join(e.Dir, "server.pem"),
			prefix+"trustStore.location="+filepath.Join(e.Dir, "ca.pem"))
	}
	if count := s.number("snap-count"); count > 0 {
		lines = append(lines, fmt.Sprint("snapCount=", count))
	}
	if e.Build.Server == "" { // the only one with TLS
		lines = append(lines, "serverCnxnFactory=org.apache.zookeeper.server.NettyServerCnxnFactory")
	}
	if e.Soak.For > 0 {
		lines = append(lines, "metricsProvider.className=org.apache.zookeeper.metrics.prometheus.PrometheusMetricsProvider")
	}
	if s.size() > 1 {
		lines = append(lines, "standaloneEnabled=false") // one voter may have an observer
	}
	if n.ID > s.number("voters") {
		lines = append(lines, "peerType=observer")
	}
	for i := 0; i < s.size() && s.size() > 1; i++ {
		host := map[string]string{
			"addresses": address(i), "short-names": shortName(i), "full-names": shortName(i) + "." + domain,
		}[s.get("hosts")]
		line := fmt.Sprintf("server.%d=%s:%d:%d", i+1, host, quorumPort, electionPort)
		if i >= s.number("voters") {
			line += ":observer"
		}
		lines = append(lines, line)
	}
	return strings.Join(lines, "\n") + "\n"
}

func (e *ensemble) mode(ctx context.Context, server int) string {
	ctx, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	text, _ := client.FourLetterWord(ctx, e.addresses(clientPort)[server], "srvr") // no response: no mode
	return fourletter.ReadSrvr(text).Mode
}

// Ready implements cluster.Launcher.
func (e *ensemble) Ready(ctx context.Context, n *cluster.Node) error {
	if e.mode(ctx, n.ID-1) == "" {
		return errors.New("srvr reports no mode")
	}
	return nil
}

// Leads implements cluster.Launcher.
func (e *ensemble) Leads(ctx context.Context, n *cluster.Node) bool {
	return slices.Contains([]string{"leader", "standalone"}, e.mode(ctx, n.ID-1))
}

// find returns the server that has a role. Without a leader, the first server stands in for it, and
// the leader stands in for a follower if it is the only voter.
func (e *ensemble) find(ctx context.Context, role string) int {
	if role == "last" {
		return e.Scenario.size() - 1
	}
	leader, _ := e.servers.Leader(ctx)
	if role == "leader" {
		return leader
	}
	return (leader + 1) % e.Scenario.number("voters")
}

// start starts a server unless it is running.
func (e *ensemble) start(server int) error {
	if e.servers.Running(server) {
		return nil
	}
	err := e.servers.Restart(server)
	e.track(server)
	return err
}

// awaitServing returns the time until all servers serve, or limit if they do not. Like a service
// manager, it restarts those that exit.
func (e *ensemble) awaitServing(ctx context.Context, limit time.Duration) (time.Duration, error) {
	began := time.Now()
	for restarted := (time.Time{}); time.Since(began) < limit; time.Sleep(100 * time.Millisecond) {
		serving, restart := true, time.Since(restarted) > 2*time.Second
		for i := range e.Scenario.size() {
			if restart {
				restarted = time.Now()
				if err := e.start(i); err != nil {
					return 0, err
				}
			}
			serving = serving && e.mode(ctx, i) != ""
		}
		if serving {
			return min(time.Since(began), limit), nil
		}
	}
	return limit, nil
}

// track samples the usage of a server's process for as long as it lives.
func (e *ensemble) track(server int) {
	pid := e.servers.Pid(server)
	var ports []int
	if e.Scenario.get("memory") == "limited" { // otherwise no outcome depends on the sockets
		ports = []int{clientPort, securePort}
	}
	go func() {
		for memory := int64(1); memory > 0; time.Sleep(500 * time.Millisecond) {
			cpu := usage.CPU(pid)
			memory = usage.Memory(pid, ports...)
			rss := usage.Memory(pid)
			e.mu.Lock()
			e.rss = max(e.rss, rss)
			e.cpu[pid], e.peak = max(e.cpu[pid], cpu), max(e.peak, memory)
			e.mu.Unlock()
		}
	}()
}

// peakResident returns the most resident memory that a server has had.
func (e *ensemble) peakResident() int64 {
	e.mu.Lock()
	defer e.mu.Unlock()
	return e.rss
}

// used returns the CPU time of all servers so far, and the peak memory of the largest.
func (e *ensemble) used() (cpu time.Duration, peak int64) {
	e.mu.Lock()
	defer e.mu.Unlock()
	for _, d := range e.cpu {
		cpu += d
	}
	return cpu, e.peak
}
