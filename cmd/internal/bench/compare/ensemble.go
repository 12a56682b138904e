package compare

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"quoll/cmd/internal/bench/load"
	"quoll/cmd/internal/bench/measure"
	"quoll/cmd/internal/bench/table"
	"quoll/jepsen/cluster"
)

// ensemble is the servers of one system.
type ensemble struct {
	system table.System
	*cluster.Cluster
	disks            []disk // by server; nil without interceptDisks
	links            *links // nil unless the stage puts proxies between the servers
	leftoverReported bool   // a failure to delete a run's znodes has been reported

	tables     *load.Tables // if not nil, all load goes to them
	profileDir string       // "": its servers cannot be profiled
	profiles   map[int]int  // how many each server has begun, by process ID
}

// startServers starts the ensembles of a stage and waits until they serve.
func (c *comparison) startServers(s stage) error {
	if s.ownServers {
		return nil
	}
	c.progress("stage %s: starting servers", s.name)
	if s.tls {
		if err := c.generateCertificates(); err != nil {
			return err
		}
	}
	commands := map[table.System]func(string) []string{table.Quoll: cluster.Quoll(c.Program)}
	if c.ZooKeeper != "" && !s.quollOnly {
		commands[table.ZooKeeper] = cluster.ZooKeeper(c.ZooKeeper)
	}
	if c.Baseline != "" && s.baseline {
		commands[table.Baseline] = cluster.Quoll(c.Baseline)
	}
	for _, system := range []table.System{table.ZooKeeper, table.Quoll, table.Baseline, table.Etcd} {
		etcd := system == table.Etcd && s.etcd && c.Etcd != ""
		if commands[system] == nil && !etcd {
			continue
		}
		home := filepath.Join(c.dir, s.name, string(system))
		if err := os.MkdirAll(home, 0o755); err != nil {
			return err
		}
		options := cluster.Options{Dir: home, Size: c.Servers, Command: commands[system], Reconfig: s.reconfig}
		if s.reconfig {
			options.Size++
		}
		if s.tls {
			options.Secure = c.tlsFiles.config(system)
		}
		e := &ensemble{system: system, profiles: map[int]int{}}
		if binary := c.binary(system); binary != "" {
			options.Extra, options.Metrics = append(options.Extra, backupsAllowed), true
			e.profileDir = c.profileDir(s, system, home)
			if e.profileDir != "" {
				options.Command = cluster.Quoll(binary, "--profile", e.profileDir)
			}
		}
		if s.configure != nil {
			s.configure(e, &options)
		}
		if etcd {
			options.Launcher = etcdLauncher{c.Etcd, options.Network}
		}
		c.ensembles = append(c.ensembles, e)
		var err error
		e.Cluster, err = cluster.Start(options)
		if err != nil {
			return err
		}
	}
	for _, e := range c.ensembles {
		if err := e.awaitServing(c.ctx); err != nil {
			return err
		}
	}
	return nil
}

// binary returns the program of a Quoll build, or "" for another system.
func (o *Options) binary(system table.System) string {
	return map[table.System]string{table.Quoll: o.Program, table.Baseline: o.Baseline}[system]
}

// stopServers ends all servers of the stage.
func (c *comparison) stopServers() {
	for _, e := range c.ensembles {
		e.Close()
		if e.links != nil {
			_ = e.links.Close()
		}
	}
	c.ensembles, c.profiles = nil, 0
}

// deadServers returns an error if any server has exited unexpectedly.
func (c *comparison) deadServers() (err error) {
	for _, e := range c.ensembles {
		if ended := e.Failed(); ended != nil {
			err = errors.Join(err, fmt.Errorf("%s: %w", e.system, ended))
		}
	}
	return err
}

// servingTimeout is enough for a server to load all znodes of the row "fill".
const servingTimeout = 2 * time.Minute

func (e *ensemble) awaitServing(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, servingTimeout)
	defer cancel()
	if err := e.AwaitServing(ctx); err != nil {
		return fmt.Errorf("%s: %w", e.system, err)
	}
	return nil
}

// timeRestart stops a server, and returns the seconds from its next start until it serves.
func (e *ensemble) timeRestart(ctx context.Context, server int) (float64, error) {
	e.Stop(server)
	watch := measure.StartWatch()
	if err := e.Restart(server); err != nil {
		return 0, fmt.Errorf("%s: %w", e.system, err)
	}
	err := e.awaitServing(ctx)
	return watch.Now().Seconds(), err
}

// follower returns a server that does not lead, or the only one.
func (e *ensemble) follower(ctx context.Context) (int, error) {
	leader, err := e.Leader(ctx)
	return (leader + 1) % e.Size(), err
}

// resident returns the resident memory of the average server, in bytes.
func (e *ensemble) resident() (float64, error) {
	sum := int64(0)
	for i := range e.Size() {
		n, err := e.Resident(i)
		if err != nil {
			return 0, fmt.Errorf("%s: memory of server %d: %w", e.system, i+1, err)
		}
		sum += n
	}
	return float64(sum) / float64(e.Size()), nil
}

// load puts load on one ensemble once the machine is quiet. Unless the options name servers, it uses
// all of them, or a follower for a lone client: the leader would save it two hops.
func (c *comparison) load(e *ensemble, o load.Options) (*measure.Report, error) {
	if o.Servers == nil && o.Conns == 1 {
		i, err := e.follower(c.ctx)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", e.system, err)
		}
		o.Servers = []string{e.Servers()[i]}
	}
	c.awaitQuiet()
	return withServerCPU(e.pids(), func() (*measure.Report, error) { return c.loadNow(e, o) })
}

// loadAndSettle is like load, for a run that another system's run follows.
func (c *comparison) loadAndSettle(e *ensemble, o load.Options) (*measure.Report, error) {
	defer c.awaitSnapshot(e)
	return c.load(e, o)
}

// pids returns the process IDs of the servers.
func (e *ensemble) pids() (all []int) {
	for i := range e.Size() {
		all = append(all, e.Pid(i))
	}
	return all
}

func (c *comparison) loadNow(e *ensemble, o load.Options) (*measure.Report, error) {
	defer c.profile(e, &o)()
	return c.generate(e, o)
}

// generate runs the load generator for an ensemble's protocol.
func (c *comparison) generate(e *ensemble, o load.Options) (*measure.Report, error) {
	o.Timeout, o.Seed = 10*time.Second, 1
	o.Tables = e.tables
	if o.Servers == nil {
		o.Servers = e.Servers()
	}
	if e.system == table.Etcd {
		return c.loadEtcd(o)
	}
	report, leftover, err := load.Run(c.ctx, o)
	if leftover != nil && !e.leftoverReported {
		e.leftoverReported = true
		c.progress("%s: %v; reported for the first run only", e.system, leftover)
	}
	if err != nil {
		return nil, fmt.Errorf("%s: %w", e.system, err)
	}
	report.Command = c.Command
	return report, nil
}
