package cluster

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"quoll/internal/freeport"
	"quoll/internal/platform"
	"quoll/jepsen/certificates"
	"quoll/jepsen/network"
	"quoll/transport/client"
)

// Options configures a Cluster. Command builds a server's command line from its zoo.cfg.
type Options struct {
	Dir     string // parent of the servers' directories; must exist
	Size    int    // number of servers; a single one runs standalone
	Command func(zooCfg string) []string
	Extra   []string // additional lines for every zoo.cfg
	TickMs  int      // 0 means 2000
	// Secure holds TLS settings for every zoo.cfg. If set, each server gets an additional, TLS-only
	// client port.
	Secure []string
	// LinkTLS enables TLS between the servers, with generated certificates.
	LinkTLS bool
	// Metrics gives each server a Prometheus endpoint; see MetricsURL.
	Metrics bool
	// Admin enables each server's admin server; see AdminURL.
	Admin bool
	// Reconfig allows Reconfigure to change the ensemble's membership.
	Reconfig bool

	// Network connects the servers and clients. Nil means the loopback interface, without faults.
	// The caller closes it after closing the Cluster.
	Network network.Network
	// Prepare, if not nil, is called with a server's data directory before each start.
	Prepare func(server int, data string) error
	// Prefix, if not nil, is called at each start and returns a prefix for the command line.
	Prefix func(server int) []string
	// Launcher, if not nil, replaces Command and all the options that affect zoo.cfg.
	Launcher Launcher
	// Pipes, if not nil, is called at each start and returns the server's standard input and output,
	// which the Cluster closes. Only standard error then goes to the log.
	Pipes func(server int) (stdin, stdout *os.File, err error)
	// StampLogs records when the servers print their logs; see Arrivals.
	StampLogs bool
}

// Quoll returns the Command that runs a quoll binary with the given quoll serve flags.
func Quoll(binary string, flags ...string) func(string) []string {
	return func(zooCfg string) []string { return slices.Concat([]string{binary, "serve"}, flags, []string{zooCfg}) }
}

// ZooKeeper returns the Command that runs Apache ZooKeeper, whose jars are in lib.
func ZooKeeper(lib string) func(string) []string {
	return func(zooCfg string) []string {
		return []string{
			"java", "-Xmx2g", "-Dorg.slf4j.simpleLogger.showDateTime=true",
			"-Dorg.slf4j.simpleLogger.dateTimeFormat=yyyy-MM-dd'T'HH:mm:ss.SSS", "-cp", filepath.Join(lib, "*"),
			"org.apache.zookeeper.server.quorum.QuorumPeerMain", zooCfg,
		}
	}
}

// loopback is where all servers listen that have no network of their own.
const loopback = "127.0.0.1"

func (o *Options) host(i int) string {
	if o.Network == nil {
		return loopback
	}
	return o.Network.Host(i)
}

// via returns the address at which from reaches an address of server to.
func (o *Options) via(from, to int, address string) (string, error) {
	if o.Network == nil || from == to {
		return address, nil
	}
	return o.Network.Via(from, to, address)
}

// Cluster is a running ensemble. It is not safe for concurrent use.
type Cluster struct {
	opts     Options
	launcher launcher
	ports    []int
	release  func() // frees ports; nil if there were none
	servers  []*server

	keyStore, trustStore string // for LinkTLS
}

type server struct {
	dir     string
	client  string // host:port, where clients dial
	node    Node
	process *process // nil before the first start, and after Kill and Stop
	ended   error    // how the first process ended that did so by itself
	endedAt time.Time

	arrivals arrivals
}

// process is one incarnation of a server, from its start to its exit.
type process struct {
	cmd     *exec.Cmd
	group   bool            // cmd leads a process group
	exited  chan struct{}   // closed when it has ended; then cmd.ProcessState says how
	endedAt time.Time       // it ended; set before exited is closed
	drained <-chan struct{} // closed when its output is in the log; nil if it writes there itself
}

func (p *process) running() bool {
	select {
	case <-p.exited:
		return false
	default:
		return true
	}
}

// Start starts all servers on free loopback ports. The caller must call Close even if Start fails.
func Start(opts Options) (c *Cluster, err error) {
	c = &Cluster{opts: opts}
	c.launcher = zooCfgLauncher{c}
	if opts.Launcher != nil {
		c.launcher = customLauncher{opts.Launcher}
	}
	c.ports, c.release, err = freeport.Take(portsPerServer * opts.Size)
	if err != nil {
		return c, err
	}
	if opts.LinkTLS {
		err = c.encryptLinks()
		if err != nil {
			return c, err
		}
	}
	for i := range opts.Size {
		s := &server{dir: filepath.Join(opts.Dir, "s"+strconv.Itoa(i+1))}
		c.servers = append(c.servers, s)
		s.client, err = opts.via(network.Clients, i, c.address(i, clientPort))
		if err != nil {
			return c, err
		}
		err = c.describe(i)
		if err != nil {
			return c, err
		}
		err = c.launcher.configure(i)
		if err != nil {
			return c, err
		}
		err = c.Restart(i)
		if err != nil {
			return c, err
		}
	}
	return c, nil
}

// CertificatesDir is the subdirectory of Options.Dir that holds the certificates for LinkTLS.
const CertificatesDir = "certificates"

// encryptLinks makes certificates for all servers, and adds them to every zoo.cfg.
func (c *Cluster) encryptLinks() error {
	hosts := []string{loopback} // where proxies listen
	for i := range c.opts.Size {
		hosts = append(hosts, c.opts.host(i))
	}
	s, err := certificates.Write(filepath.Join(c.opts.Dir, CertificatesDir), hosts, time.Now())
	c.keyStore, c.trustStore = s.KeyStore.Location, s.TrustStore.Location
	c.opts.Extra = append(slices.Clip(c.opts.Extra), "sslQuorum=true",
		"ssl.quorum.keyStore.location="+s.KeyStore.Location, "ssl.quorum.trustStore.location="+s.TrustStore.Location)
	return err
}

// address returns where a server itself listens.
func (c *Cluster) address(server, which int) string {
	return net.JoinHostPort(c.opts.host(server), strconv.Itoa(c.port(server, which)))
}

// The ports of one server.
const (
	clientPort = iota
	linkPort
	electionPort
	securePort
	metricsPort
	adminPort
	portsPerServer
)

func (c *Cluster) port(server, which int) int { return c.ports[portsPerServer*server+which] }

// Renew terminates server i and deletes all its state, so that it next starts as a new server.
func (c *Cluster) Renew(i int) error {
	c.Kill(i)
	s := c.servers[i]
	files, err := filepath.Glob(s.zooCfg() + "*") // ZooKeeper keeps the membership in files with this prefix
	if err != nil {
		return err
	}
	for _, name := range append(files, c.DataDir(i)) {
		if err := os.RemoveAll(name); err != nil {
			return err
		}
	}
	if err := os.MkdirAll(c.DataDir(i), 0o755); err != nil {
		return err
	}
	return c.launcher.configure(i)
}

// MetricsURL returns the Prometheus endpoint of server i.
func (c *Cluster) MetricsURL(i int) string { return "http://" + c.address(i, metricsPort) + "/metrics" }

// AdminURL returns the URL of server i's admin server.
func (c *Cluster) AdminURL(i int) string { return "http://" + c.address(i, adminPort) }

func (s *server) zooCfg() string { return filepath.Join(s.dir, "zoo.cfg") }

// DataDir returns the data directory of server i.
func (c *Cluster) DataDir(i int) string { return filepath.Join(c.servers[i].dir, "data") }

// LogFile returns the file that receives server i's output.
func (c *Cluster) LogFile(i int) string { return filepath.Join(c.servers[i].dir, "log") }

// Pid returns the process ID of server i, or 0 if it is not running.
func (c *Cluster) Pid(i int) int {
	if !c.Running(i) {
		return 0
	}
	return c.servers[i].process.cmd.Process.Pid
}

// Size returns the number of servers.
func (c *Cluster) Size() int { return len(c.servers) }

// Servers returns the client addresses.
func (c *Cluster) Servers() []string {
	var all []string
	for _, s := range c.servers {
		all = append(all, s.client)
	}
	return all
}

// SecureServers returns the TLS client addresses, which bypass Options.Network.
func (c *Cluster) SecureServers() []string {
	var all []string
	for i := range c.servers {
		all = append(all, c.address(i, securePort))
	}
	return all
}

// Restart restarts server i with its existing data.
func (c *Cluster) Restart(i int) error {
	s := c.servers[i]
	if s.process != nil {
		if s.process.running() {
			return fmt.Errorf("cluster: server %d is already running", i+1)
		}
		c.recordExit(i)
	}
	log, drained, err := c.output(i)
	if err != nil {
		return err
	}
	defer func() { _ = log.Close() }() // the process has a descriptor of its own
	if c.opts.Prepare != nil {
		err = c.opts.Prepare(i, c.DataDir(i))
		if err != nil {
			return fmt.Errorf("cluster: server %d: %w", i+1, err)
		}
	}
	args, err := c.launcher.Prepare(&s.node)
	if err != nil {
		return fmt.Errorf("cluster: server %d: %w", i+1, err)
	}
	if c.opts.Prefix != nil {
		args = append(slices.Clone(c.opts.Prefix(i)), args...)
	}
	if c.opts.Network != nil {
		args = c.opts.Network.Within(i, args)
	}
	p := &process{cmd: exec.Command(args[0], args[1:]...), group: c.launcher.ownGroup(), exited: make(chan struct{})}
	p.drained = drained
	p.cmd.SysProcAttr = platform.ProcessGroup(p.group)
	p.cmd.Stdout = log
	p.cmd.Stderr = log
	p.cmd.Dir = s.dir
	if c.opts.Pipes != nil {
		in, out, err := c.opts.Pipes(i)
		if err != nil {
			return fmt.Errorf("cluster: server %d: %w", i+1, err)
		}
		defer func() { _, _ = in.Close(), out.Close() }() // like the log
		p.cmd.Stdin, p.cmd.Stdout = in, out
	}
	if err := start(p.cmd); err != nil {
		return fmt.Errorf("cluster: start %s: %w", args[0], err)
	}
	go p.wait()
	s.process = p
	return nil
}

func (c *Cluster) signal(i int, sig syscall.Signal, gone bool) {
	p := c.servers[i].process
	if p == nil {
		return
	}
	if !p.running() {
		c.recordExit(i)
		return
	}
	p.signal(sig)
	if gone {
		p.signal(platform.SIGCONT) // a paused process would not handle the signal
		select {
		case <-p.exited:
		case <-time.After(stopTimeout):
			p.signal(syscall.SIGKILL)
			<-p.exited
		}
		c.servers[i].process = nil
	}
}

// stopTimeout is how long a server may take to end when it is asked to.
const stopTimeout = 30 * time.Second

// recordExit notes how server i ended by itself.
func (c *Cluster) recordExit(i int) {
	err, when := c.Ended(i), c.WhenEnded(i)
	c.servers[i].ended = err
	c.servers[i].endedAt = when
	c.servers[i].process = nil
}

// Stop sends SIGTERM to server i and waits for it to exit. It kills a server that does not.
func (c *Cluster) Stop(i int) { c.signal(i, syscall.SIGTERM, true) }

// Pause suspends server i until Resume is called.
func (c *Cluster) Pause(i int) { c.signal(i, platform.SIGSTOP, false) }

// Resume resumes a paused server.
func (c *Cluster) Resume(i int) { c.signal(i, platform.SIGCONT, false) }

// Profile starts or stops profiling on a server run with quoll serve --profile.
func (c *Cluster) Profile(i int) { c.signal(i, platform.SIGUSR2, false) }

// Close kills the running servers and releases their ports.
func (c *Cluster) Close() {
	for i := range c.servers {
		c.Kill(i)
	}
	if c.release != nil {
		c.release()
	}
}

// Running reports whether server i is running.
func (c *Cluster) Running(i int) bool {
	p := c.servers[i].process
	return p != nil && p.running()
}

// Ended returns an error, with the tail of the log, if server i has ever exited unexpectedly.
// Restarting the server does not clear it.
func (c *Cluster) Ended(i int) error {
	s := c.servers[i]
	if s.ended != nil || s.process == nil || s.process.running() {
		return s.ended
	}
	return fmt.Errorf("cluster: server %d exited unexpectedly: %v; its log in %s ends:\n%s",
		i+1, s.process.cmd.ProcessState, s.dir, c.Log(i))
}

// WhenEnded returns the time of the exit that Ended reports, or zero if there was none.
func (c *Cluster) WhenEnded(i int) time.Time {
	s := c.servers[i]
	if s.ended != nil || s.process == nil || s.process.running() {
		return s.endedAt
	}
	return s.process.endedAt
}

// Failed returns the Ended errors of all servers. An ensemble masks the loss of a server, so
// benchmarks and tests should call Failed when they finish.
func (c *Cluster) Failed() error {
	var all []error
	for i := range c.servers {
		all = append(all, c.Ended(i))
	}
	return errors.Join(all...)
}

// Log returns the tail of server i's output.
func (c *Cluster) Log(i int) string {
	b, err := os.ReadFile(c.LogFile(i))
	if err != nil {
		return err.Error()
	}
	if len(b) == 0 {
		return "(empty)"
	}
	return string(b[max(0, len(b)-4096):])
}

// Ask sends a four-letter word to server i.
func (c *Cluster) Ask(ctx context.Context, i int, word string) (string, error) {
	return client.FourLetterWord(ctx, c.servers[i].client, word)
}

// Mode returns the role of server i as reported by `srvr`, or "" if it is not serving. With a
// Launcher, the role is "leader" or "follower".
func (c *Cluster) Mode(ctx context.Context, i int) string {
	return c.launcher.mode(ctx, &c.servers[i].node)
}

// poll is how often a condition of other processes is looked at: there is no event to wait for.
const poll = 10 * time.Millisecond

// Await waits until ok holds.
func Await(ctx context.Context, what string, ok func() bool) error {
	t := time.NewTicker(poll)
	defer t.Stop()
	for !ok() {
		select {
		case <-ctx.Done():
			return fmt.Errorf("cluster: waiting for %s: %w", what, context.Cause(ctx))
		case <-t.C:
		}
	}
	return nil
}

const maxProbePause = 250 * time.Millisecond

// AwaitServing waits until all servers are serving, except those ended by Kill or Stop. It fails if
// one has exited unexpectedly, because a three-server ensemble running on two looks healthy until
// another fails.
func (c *Cluster) AwaitServing(ctx context.Context) error {
	for i, s := range c.servers {
		var probe error
		began := time.Now()
		err := Await(ctx, "server "+strconv.Itoa(i+1)+" to serve", func() bool {
			if !c.Running(i) {
				return true
			}
			err := c.launcher.Ready(ctx, &s.node)
			// The deadline says less than the previous failure. A dial may notice it before ctx does.
			if end, set := ctx.Deadline(); probe == nil || (ctx.Err() == nil && (!set || time.Now().Before(end))) {
				probe = err
			}
			if err != nil && c.opts.Launcher != nil { // a hundred probes a second starve a slow starter
				time.Sleep(min(time.Since(began)/10, maxProbePause))
			}
			return err == nil
		})
		if err != nil {
			return fmt.Errorf("%w (%w); its log ends:\n%s", err, probe, c.Log(i))
		}
		if s.process != nil && !s.process.running() {
			return c.Ended(i)
		}
	}
	return nil
}

// errNoLeader is returned by Leader when no server reports that it is the leader.
var errNoLeader = errors.New("cluster: no leader")

// Leader returns the index of the leader, or of the only server.
func (c *Cluster) Leader(ctx context.Context) (int, error) {
	for i := range c.servers {
		if c.launcher.Leads(ctx, &c.servers[i].node) {
			return i, nil
		}
	}
	return 0, errNoLeader
}

// Resident returns the resident memory of server i in bytes, as Linux reports it.
func (c *Cluster) Resident(i int) (int64, error) {
	p := c.servers[i].process
	if p == nil {
		return 0, errors.New("cluster: server is not running")
	}
	b, err := os.ReadFile(fmt.Sprintf("/proc/%d/statm", p.cmd.Process.Pid))
	if err != nil {
		return 0, err
	}
	fields := strings.Fields(string(b))
	if len(fields) < 2 {
		return 0, fmt.Errorf("cluster: cannot parse statm %q", b)
	}
	pages, err := strconv.ParseInt(fields[1], 10, 64)
	return pages * int64(os.Getpagesize()), err
}
