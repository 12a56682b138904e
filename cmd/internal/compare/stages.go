package compare

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"quoll/cmd/internal/table"
	"quoll/jepsen/cluster"
)

// stage is a part of the comparison that begins with fresh servers, so that what one part leaves behind in memory and on
// disk is not in the figures of the next.
type stage struct {
	name  string
	rows  []string     // that it measures
	etcd  bool         // etcd takes part
	tls   bool         // the servers have a port for TLS, too
	grows bool         // the members change: there is one server more than otherwise
	own   bool         // the steps start their own servers
	first func() error // what all steps need; without it none is measured; nil: nothing
	steps []func() error

	quollOnly bool
	configure func(*ensemble, *cluster.Options) // optional; called before each ensemble starts
}

func (c *comparison) stages() []stage {
	full := []string{"fill", "rss", "restart", "backup", "restore", "tools-rss", "backup-p99", "scrape", "scrape-p99", "lowest", "gap-full"}
	if c.ZooKeeper != "" {
		full = append(full, "import", "heap") // of heap only ZooKeeper's figure; Quoll's is measured in this process
	}
	stages := []stage{
		{name: "bare", rows: []string{"empty", "idle", "ls"}, steps: []func() error{c.empty, c.idle, c.list}},
		{
			name: "load", rows: []string{
				"writes", "write-p99", "sync-writes", "writes-16k", "creates", "reads", "mixed", "one-write", "one-write-rate", "one-write-p99",
				"one-read", "linear", table.SweepRow, "gap", "gap-follower",
			},
			etcd: true, first: c.warmUp, steps: []func() error{c.sweep, c.linear, c.workloads, c.gaps},
		},
		{
			name: "faults", rows: []string{
				"frozen", "slow-disk", "hung-disk", "cloud", "cloud-steady", "slow-follower", "slow-leader",
				"fsync-follower", "fsync-leader", "fsync-5s-follower", "fsync-5s-leader", "pause",
			},
			etcd: true, configure: c.interceptDisks, first: func() error { return c.warm(faultWarmRounds) },
			// An election leaves ZooKeeper with code that is not compiled yet, so the worst faults come last.
			steps: []func() error{c.cloudDisks, c.slowDisks, c.stalls, c.grayFailures},
		},
		{name: "resync", rows: []string{"resync"}, etcd: true, configure: configureResync, steps: []func() error{c.resyncs}},
		c.dnsStage(),
		{
			name: "members", rows: []string{"gap-add", "gap-remove", "gap-remove-leader"}, grows: true,
			first: c.warmUpBriefly, steps: []func() error{c.memberGaps},
		},
		{
			name: "tls", rows: []string{"tls-writes", "tls-writes-share", "tls-reads", "tls-reads-share", "tls-one-read", "tls-idle"}, tls: true,
			steps: []func() error{c.encryptedIdle, c.encrypted},
		},
		{
			name: "full", rows: full,
			first: c.fill, steps: []func() error{c.restarts, c.moves, c.besideBackup, c.scrapes, c.lowest, c.fullGaps},
		},
		{
			name: "large", rows: []string{"values", "multis", "watches", "expiry", "ephemerals", "list-tenth", "list"},
			first: c.warmUp, steps: []func() error{c.large},
		},
		{
			name: "herd", rows: []string{"herd-data", "herd-data-rss", "herd-list", "herd-list-rss", "burst", "burst-wait", "watch-storm"},
			steps: []func() error{c.herds},
		},
		{name: "migrate", rows: []string{"gap-migrate-tenth", "gap-migrate"}, own: true, steps: []func() error{c.migrations}},
		{name: "soak", rows: []string{soakRow}, quollOnly: true, configure: c.interceptDisks, steps: []func() error{c.soak}},
	}
	if c.LockLoad != "" {
		stages = append(stages, c.lockStages()...)
	}
	return stages
}

// perform starts the servers of a stage, measures its rows and ends the servers. After a step that failed the next one is
// measured, but not after a server has died: the figures would look right and be worth nothing.
func (c *comparison) perform(s stage) (err error) {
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
	if err = c.startServers(s); err != nil {
		return err
	}
	if s.first != nil {
		if err = errors.Join(s.first(), c.deadServers()); err != nil {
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
