//go:build linux

// Command regress is the differential campaign behind make regress. It runs generated scenarios on
// real processes of two builds, and reports those in which users of the candidate are worse off than
// users of the baseline. It must run in the root of the repository. See README.md.
//
// Invariants: each run has its own process, mount and network namespaces, which no packet leaves and
// no process outlives; the generator knows dimensions, but no bugs.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"maps"
	"math"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"

	"quoll/internal/dev/releases"
)

func main() {
	run := command
	if isTrial() {
		run = serveTrial
	}
	if err := run(); err != nil {
		fmt.Fprintln(os.Stderr, "regress:", err)
		os.Exit(1)
	}
}

func command() error {
	released, err := releases.Read(".")
	if err != nil {
		return fmt.Errorf("run the campaign in the root of the repository: %w", err)
	}

	c := &campaign{out: os.Stdout}
	candidate := flag.String("candidate", workingTree, "the build under test: this, a release, a commit or zookeeper")
	baseline := flag.String("baseline", released.Latest(), "the build to compare with")
	seed := flag.Uint64("seed", 1, "the first seed")
	only := flag.String("scenario", "", "run only this scenario, such as voters=5,process=kill, and print its figures")
	length := flag.Duration("for", 30*time.Minute, "how long to run, such as 90s or 1h")
	soaking := flag.Bool("soak", false, "play the scenarios on one ensemble of the candidate, and look for leaks")
	jobs := flag.Int("jobs", 2, "scenarios that run side by side")
	out := flag.String("out", "build/regress", "the directory for builds, journals and logs")
	flag.DurationVar(&c.shrinkFor, "shrink", 15*time.Minute, "how long to search for a smaller scenario of each finding")
	flag.DurationVar(&c.maxStall, "stall", 500*time.Millisecond, "a run is spoiled if the machine stalls for longer")
	flag.Parse()
	switch {
	case flag.NArg() > 0:
		return fmt.Errorf("unexpected argument %q; a scenario has no spaces, and -help lists the flags", flag.Arg(0))
	case *jobs < 1 || *length <= 0 || c.maxStall <= 0 || c.shrinkFor < 0:
		return errors.New("-jobs, -for and -stall must be positive, and -shrink must not be negative")
	case *soaking && (*only != "" || *candidate == zooKeeper):
		return errors.New("a soak generates its own scenarios, and needs Quoll as the candidate")
	}
	dir, err := filepath.Abs(*out)
	if err != nil {
		return err
	}
	var single scenario
	if *only != "" {
		single, err = parseScenario(*only)
	}
	if err != nil {
		return err
	}
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	if *soaking {
		return runSoak(ctx, dir, *candidate, soakOrder{*seed, *length})
	}
	err = c.equip(ctx, dir, *candidate, *baseline)
	if err != nil {
		return err
	}
	if single == nil {
		c.journal = filepath.Join(*out, c.candidate.digest+"-"+c.baseline.digest+".jsonl")
		fmt.Fprintf(c.out, "from seed %d for %v; the journal is %s\n", *seed, *length, c.journal)
	}
	err = c.load()
	if err != nil {
		return err
	}
	limited, cancel := context.WithTimeout(ctx, *length)
	defer cancel()
	if single == nil {
		err = c.sweep(limited, *seed, *jobs)
	} else {
		err = c.examineOne(limited, single)
	}
	return errors.Join(context.Cause(ctx), err, c.report()) // an interrupted campaign has not passed
}

// examineOne examines a scenario that has no seed, and prints its figures.
func (c *campaign) examineOne(ctx context.Context, s scenario) error {
	fmt.Fprintf(c.out, "running %v on both builds, as seed 0\n", s)
	err := c.examine(ctx, 0, s)
	for _, p := range c.records[0].Pairs {
		fmt.Fprintf(c.out, "candidate %s\nbaseline  %s\n", p.Candidate, p.Baseline)
	}
	return err
}

func (r result) String() string {
	var figures strings.Builder
	for _, name := range slices.Sorted(maps.Keys(r.Figures)) {
		fmt.Fprintf(&figures, "%s %v, ", name, math.Round(100*r.Figures[name])/100)
	}
	return fmt.Sprintf("%sstalled for %v %.200q", &figures, r.Stall.Round(time.Millisecond), r.Notes)
}

// equip makes the builds, and has the campaign run them on real processes.
func (c *campaign) equip(ctx context.Context, out, candidate, baseline string) (err error) {
	c.run = func(ctx context.Context, b build, s scenario) (result, error) {
		return runTrial(ctx, out, order{Build: b, Scenario: s})
	}
	c.differences, err = parseDifferences(deliberateFile)
	if err != nil {
		return err
	}
	_, err = exec.LookPath("strace")
	if err != nil {
		return fmt.Errorf("the campaign needs strace, to slow down fsyncs: %w", err)
	}
	w, err := openWorkshop(ctx, out)
	if err != nil {
		return err
	}
	c.candidate, err = w.make(ctx, candidate)
	if err != nil {
		return err
	}
	c.baseline, err = w.make(ctx, baseline)
	return err
}

func runSoak(ctx context.Context, out, candidate string, o soakOrder) error {
	w, err := openWorkshop(ctx, out)
	if err != nil {
		return err
	}
	b, err := w.make(ctx, candidate)
	if err != nil {
		return err
	}
	fmt.Fprintf(os.Stdout, "from seed %d for %v; the rounds are listed in %s/logs/*/soak.log\n", o.Seed, o.For, out)
	r, err := runTrial(ctx, out, order{Build: b, Scenario: soakEnsemble, Soak: o})
	for _, line := range r.Notes {
		fmt.Fprintln(os.Stdout, line)
	}
	return err
}
