package testcmd

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"quoll/cmd/internal/bench/compare"
	"quoll/cmd/internal/cli"
)

// compareCmd measures Quoll, Apache ZooKeeper and etcd side by side, prints the table and writes the results.
type compareCmd struct {
	ZooKeeper string        `name:"zookeeper" type:"existingdir" placeholder:"DIR" help:"Directory with Apache ZooKeeper's jars. Without it, ZooKeeper's column is empty."`
	Etcd      string        `type:"existingfile" placeholder:"FILE" help:"The etcd binary. Without it, etcd's column is empty."`
	EtcdLoad  string        `type:"existingfile" placeholder:"FILE" help:"The load generator for etcd."`
	LockLoad  string        `type:"existingdir" placeholder:"DIR" help:"Directory with the load generators for locks. Without it, the lock rows are empty."`
	Baseline  string        `type:"existingfile" placeholder:"FILE" help:"Another quoll binary to compare this one with, in alternating rounds of the read, write, session and clickhouse rows, also on TLS."`
	Only      []string      `placeholder:"NAME,..." help:"Rows to measure: ${compare_rows}."`
	Quick     bool          `help:"Use small sizes and short runs as a smoke test; the results are not meaningful."`
	Duration  time.Duration `help:"How long to measure each workload. Default: 10s, or 2s with --quick."`
	Warmup    time.Duration `help:"How long to run before measuring. Default: 3s, or 1s with --quick."`
	Long      time.Duration `help:"How long to write when looking for the slowest second, and how long the row soak runs, which must be named in --only. It also limits the row clickhouse-slowest. Default: 5m, or 10s with --quick."`
	Cloud     time.Duration `help:"How long to write on simulated cloud disks. Default: 2m, or 4s with --quick."`
	Seed      uint64        `default:"1" help:"Seed of the injected faults."`
	Busy      int           `placeholder:"N" help:"Number of processes that keep CPUs busy while looking for the slowest second; that run also counts elections."`
	Fill      int           `help:"Number of znodes to create and to restart with. Default: 1000000, or 20000 with --quick."`
	Idle      int           `help:"Number of idle sessions. Default: 20000, or 1000 with --quick."`
	Large     int           `help:"Number of children of the largest znode; the other large workloads scale with it. Default: 1000000, or 20000 with --quick."`
	Repeat    int           `help:"Repetitions of the failover, restart and listing measurements, whose median is reported. Long faults, migrations and regions get a third as many. Default: 3, or 1 with --quick."`
	Rounds    int           `help:"Rounds of the rows writes, sync-writes, writes-16k, one-write, sync-reads, ycsb-a, churn, clickhouse, clickhouse-restart, values, expiry and reconnect, and of the leader's loop. Six or more give ratios a confidence interval. Default: 7, but 9 for expiry and --repeat for reconnect, or 1 with --quick."`
	Servers   int           `default:"3" help:"Number of servers per system."`
	Profile   string        `type:"existingdir" placeholder:"DIR" help:"Make Quoll's servers write a profile of each load run to this directory, numbered by process. The results include the overhead."`
	Out       string        `type:"path" placeholder:"DIR" help:"Write results.json, table.md, chart.svg and sweep.svg to this directory."`
}

// Validate is called by the command line's parser.
func (m *compareCmd) Validate() error {
	switch {
	case m.Duration < 0 || m.Warmup < 0 || m.Long < 0 || m.Cloud < 0 || m.Busy < 0 || m.Fill < 0 || m.Idle < 0 || m.Large < 0 || m.Repeat < 0 || m.Rounds < 0:
		return errors.New("--duration, --warmup, --long, --cloud, --busy, --fill, --idle, --large, --repeat and --rounds must be positive, or 0 for the default")
	case m.Servers < 1:
		return fmt.Errorf("--servers=%d: must be at least 1", m.Servers)
	case (m.Etcd == "") != (m.EtcdLoad == ""):
		return errors.New("--etcd and --etcd-load must be used together")
	}
	known := compare.RowNames()
	for _, name := range m.Only {
		if !slices.Contains(known, name) {
			return fmt.Errorf("--only: unknown row %q; the rows are: %s", name, strings.Join(known, " "))
		}
		if strings.HasPrefix(name, "lock-") && m.LockLoad == "" {
			return fmt.Errorf("--only: row %s needs --lock-load; make build/lockload builds it", name)
		}
	}
	return nil
}

// Run performs the command. It prints and writes the results even if some measurements failed.
func (m *compareCmd) Run(c *cli.Console) error {
	program, err := os.Executable()
	if err != nil {
		return err
	}
	if m.Out != "" {
		err = os.MkdirAll(m.Out, 0o755)
		if err != nil {
			return fmt.Errorf("--out: %w", err)
		}
	}
	result, err := compare.Run(c.Ctx, compare.Options{
		ZooKeeper: m.ZooKeeper, Etcd: m.Etcd, EtcdLoad: m.EtcdLoad, LockLoad: m.LockLoad, Only: m.Only, Quick: m.Quick,
		Duration: m.Duration, Warmup: m.Warmup, Long: m.Long, Fill: m.Fill, Idle: m.Idle, Large: m.Large, Repeat: m.Repeat, Rounds: m.Rounds,
		Baseline: m.Baseline, Cloud: m.Cloud, Seed: m.Seed, Busy: m.Busy, Servers: m.Servers, Profile: m.Profile,
		Program: program, Version: cli.Commit(), Command: strings.Join(os.Args, " "), Progress: c.Err,
	})
	if result == nil {
		return err
	}
	if m.Out != "" { // first, because printing to a closed pipe ends the process
		failed := result.Write(m.Out)
		if failed == nil {
			fmt.Fprintln(c.Err, "written:", filepath.Join(m.Out, "{results.json,table.md,chart.svg,sweep.svg}"))
		}
		err = errors.Join(err, failed)
	}
	return errors.Join(err, c.Printf("%s", result.Text()))
}
