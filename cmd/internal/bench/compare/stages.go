package compare

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"quoll/cmd/internal/bench/table"
	"quoll/jepsen/cluster"
)

// stage is a group of rows that starts with fresh servers, so that the memory and files of one
// stage do not affect the next.
type stage struct {
	name       string
	rows       []string     // the rows that it fills
	etcd       bool         // etcd takes part
	baseline   bool         // Options.Baseline takes part
	tls        bool         // the servers have a port for TLS, too
	reconfig   bool         // enables reconfig and adds one server
	ownServers bool         // the steps start their own servers
	setup      func() error // optional; if it fails, no step runs
	steps      []func() error

	quollOnly bool
	configure func(*ensemble, *cluster.Options) // optional; called before each ensemble starts
}

func (c *comparison) stages() []stage {
	full := []string{"fill", "rss", "restart", "backup", "restore", "tools-rss", "backup-p99", "scrape", "scrape-p99", "lowest", "gap-full"}
	if c.ZooKeeper != "" {
		full = append(full, "import", "heap") // of heap only ZooKeeper's figure; Quoll's is measured in this process
	}
	stages := []stage{
		{name: "bare", rows: []string{"empty", "idle", "ls"}, steps: []func() error{c.emptyMemory, c.idle, c.oneShotLs}},
		{
			name: "load", rows: []string{
				"writes", "write-p99", "sync-writes", "writes-16k", "creates", "reads", "mixed", "one-write", "one-write-rate", "one-write-p99",
				"one-read", "sync-reads", "ycsb-a", "linear", table.SweepRow, "gap", "gap-follower",
				"writes-loop", "sync-writes-loop",
			},
			etcd: true, baseline: true, setup: c.warmUp, steps: []func() error{c.sweep, c.linear, c.workloads, c.gaps},
		},
		{
			name: "sessions", rows: []string{"churn", "reconnect", "reconnect-expired"},
			baseline: true, setup: c.warmUpForSessions, steps: []func() error{c.churn, c.reconnect},
		},
		{
			name: "faults", rows: []string{
				"frozen", "slow-disk", "hung-disk", "cloud", "cloud-steady", "slow-follower", "slow-leader",
				"fsync-follower", "fsync-leader", "fsync-5s-follower", "fsync-5s-leader", "pause",
			},
			etcd: true, configure: c.interceptDisks, setup: c.warmUpForFaults,
			// An election leaves ZooKeeper with code that is not compiled yet, so the worst faults come last.
			steps: []func() error{c.cloudDisks, c.slowDisks, c.stalls, c.grayFailures},
		},
		c.bulkStage("bulk-10ms", 10*time.Millisecond),
		c.bulkStage("bulk-50ms", 50*time.Millisecond),
		{name: "resync", rows: []string{"resync"}, etcd: true, configure: configureResync, steps: []func() error{c.resyncs}},
		c.dnsStage(),
		c.distantStage("regions", 40*time.Millisecond, distantRow{"regions", 1}, distantRow{"regions-12", 12}),
		c.distantStage("zones", 2*time.Millisecond, distantRow{"zones", 1}),
		{
			name: "members", rows: []string{"gap-add", "gap-remove", "gap-remove-leader"}, reconfig: true,
			setup: c.warmUpBriefly, steps: []func() error{c.memberGaps},
		},
		{name: "rolling", rows: rollingRows, setup: c.warmUpBriefly, steps: []func() error{c.rollingRestarts}},
		{
			name: "tls", rows: []string{"tls-writes", "tls-writes-share", "tls-reads", "tls-reads-share", "tls-one-read", "tls-idle"}, tls: true,
			baseline: true, steps: []func() error{c.tlsIdle, c.tlsWorkloads},
		},
		{
			name: "full", rows: full,
			setup: c.fill, steps: []func() error{c.restarts, c.dataTools, c.backupInterference, c.scrapes, c.slowestSecond, c.fullGaps},
		},
		c.clickHouseStage(),
		{
			name: "large", rows: []string{"values", "multis", "watches", "ephemerals", "list-tenth", "list"},
			setup: c.warmUp, steps: []func() error{c.large},
		},
		{name: "expiry", rows: []string{"expiry"}, baseline: true, setup: c.warmUp, steps: []func() error{c.expiry}},
		{
			name: "herd", rows: []string{"herd-data", "herd-data-rss", "herd-list", "herd-list-rss", "burst", "burst-wait", "watch-storm"},
			steps: []func() error{c.herds},
		},
		{name: "migrate", rows: []string{"gap-migrate-tenth", "gap-migrate"}, ownServers: true, steps: []func() error{c.migrations}},
		{name: "soak", rows: []string{soakRow}, quollOnly: true, configure: c.interceptDisks, steps: []func() error{c.soak}},
	}
	if c.LockLoad != "" {
		stages = append(stages, c.lockStages()...)
	}
	return stages
}

// runStage starts a stage's servers, runs its steps and stops the servers. It continues after a
// failed step, but not after a server has died, since the figures would be plausible but wrong.
func (c *comparison) runStage(s stage) (err error) {
	began := time.Now()
	defer func() {
		c.stopServers()
		c.progress("stage %s: took %v", s.name, time.Since(began).Round(time.Second))
		if err != nil {
			err = fmt.Errorf("stage %s: %w", s.name, err)
		} else if !c.keep {
			_ = os.RemoveAll(filepath.Join(c.dir, s.name)) // gigabytes; Run tries again at the end
		}
	}()
	err = c.startServers(s)
	if err != nil {
		return err
	}
	if s.setup != nil {
		err = errors.Join(s.setup(), c.deadServers())
		if err != nil {
			return err
		}
	}
	for _, step := range s.steps {
		err = errors.Join(err, step())
		if dead := c.deadServers(); dead != nil || c.ctx.Err() != nil {
			return errors.Join(err, dead)
		}
	}
	return err
}
