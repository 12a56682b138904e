package testcmd

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"quoll/cmd/internal/cli"
	"quoll/cmd/internal/compare"
)

// compareCmd measures Quoll, Apache ZooKeeper and etcd side by side, prints the table and writes the results.
type compareCmd struct {
	ZooKeeper string        `name:"zookeeper" type:"existingdir" placeholder:"DIR" help:"Where the jars of Apache ZooKeeper are; without, only goals that are not relative to it are judged."`
	Etcd      string        `type:"existingfile" placeholder:"FILE" help:"The etcd server; without, its column stays empty."`
	EtcdLoad  string        `type:"existingfile" placeholder:"FILE" help:"The load generator for etcd."`
	Only      []string      `placeholder:"NAME,..." help:"Rows to measure: ${compare_rows}."`
	Quick     bool          `help:"Small sizes and short times, to see that everything can be measured; its figures count for nothing."`
	Duration  time.Duration `help:"How long to measure each workload (10s; quick: 2s)."`
	Warmup    time.Duration `help:"How long to run before that (3s; quick: 1s)."`
	Long      time.Duration `help:"How long to write for the lowest second (5m; quick: 10s)."`
	Fill      int           `help:"Znodes to create, and to restart with (1000000; quick: 20000)."`
	Idle      int           `help:"Sessions that only ping (20000; quick: 1000)."`
	Large     int           `help:"Children of the largest family; the other large things shrink with it (1000000; quick: 20000)."`
	Repeat    int           `help:"How often to kill a leader, to restart and to list, for the median (3; quick: 1)."`
	Servers   int           `default:"3" help:"Servers of each system."`
	Profile   string        `type:"existingdir" placeholder:"DIR" help:"Have Quoll's servers write a profile of each run of load there, numbered by server process; what they cost is in the figures."`
	Out       string        `type:"path" placeholder:"DIR" help:"Write results.json, table.md and chart.svg there."`
}

// Validate is called by the command line's parser.
func (m *compareCmd) Validate() error {
	switch {
	case m.Duration < 0 || m.Warmup < 0 || m.Long < 0 || m.Fill < 0 || m.Idle < 0 || m.Large < 0 || m.Repeat < 0:
		return errors.New("--duration, --warmup, --long, --fill, --idle, --large and --repeat: want positive values")
	case m.Servers < 1:
		return fmt.Errorf("--servers=%d: want at least 1", m.Servers)
	case (m.Etcd == "") != (m.EtcdLoad == ""):
		return errors.New("--etcd and --etcd-load: want both or none")
	}
	known := compare.RowNames()
	for _, name := range m.Only {
		if !slices.Contains(known, name) {
			return fmt.Errorf("--only: there is no row %q; there are: %s", name, strings.Join(known, " "))
		}
	}
	return nil
}

// Run performs the command. What was measured is printed and written even when something failed.
func (m *compareCmd) Run(c *cli.Console) error {
	program, err := os.Executable()
	if err != nil {
		return err
	}
	result, err := compare.Run(c.Ctx, compare.Options{
		ZooKeeper: m.ZooKeeper, Etcd: m.Etcd, EtcdLoad: m.EtcdLoad, Only: m.Only, Quick: m.Quick,
		Duration: m.Duration, Warmup: m.Warmup, Long: m.Long, Fill: m.Fill, Idle: m.Idle, Large: m.Large, Repeat: m.Repeat,
		Servers: m.Servers, Profile: m.Profile,
		Program: program, Version: cli.Commit(), Command: strings.Join(os.Args, " "), Progress: c.Err,
	})
	if result == nil {
		return err
	}
	if m.Out != "" {
		if failed := result.Write(m.Out); failed != nil {
			return errors.Join(err, failed)
		}
		fmt.Fprintln(c.Err, "written:", filepath.Join(m.Out, "{results.json,table.md,chart.svg}"))
	}
	return errors.Join(err, c.Printf("%s", result.Text()))
}
