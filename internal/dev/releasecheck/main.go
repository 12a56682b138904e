//go:build linux

// Command releasecheck is the gate behind make release-check. It runs the campaigns that a release
// must pass, and records each result with its commit, so that it can resume and a release can say
// what was run on it. It must run in the root of the repository. See README.md.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"os/signal"
	"strings"
	"syscall"
	"time"

	"quoll/internal/dev/releases"
)

func main() {
	signals := []os.Signal{os.Interrupt, syscall.SIGTERM}
	if !signal.Ignored(syscall.SIGHUP) { // as it is under nohup
		signals = append(signals, syscall.SIGHUP)
	}
	ctx, stop := signal.NotifyContext(context.Background(), signals...)
	err := run(ctx, os.Args[1:], os.Stdout)
	stop()
	if err != nil {
		fmt.Fprintln(os.Stderr, "release-check:", err)
		os.Exit(1)
	}
}

func run(ctx context.Context, args []string, out io.Writer) error {
	flags := flag.NewFlagSet("release-check", flag.ExitOnError)
	var only []string
	flags.Func("only", "run only these `campaigns` or steps, such as sim,mutants/2", func(list string) error {
		only = append(only, strings.Split(list, ",")...)
		return nil
	})
	var limit time.Duration
	flags.Func("for", "shorten the stress test, make regress and the soak to at most this `time`", func(text string) (err error) {
		limit, err = time.ParseDuration(text)
		if err != nil || limit <= 0 {
			return errors.New("expected a positive time with a unit, such as 20m")
		}
		return nil
	})
	full := flags.Bool("full", false, "also compare with ZooKeeper, run all mutants, and run the timed campaigns longer")
	report := flags.Bool("report", false, "print the results so far, and run nothing")
	if err := flags.Parse(args); err != nil {
		return err
	}
	if flags.NArg() > 0 {
		return fmt.Errorf("unexpected argument %q; name campaigns as in -only sim,soak", flags.Arg(0))
	}

	g, err := openGate(ctx, ".", out)
	if err != nil {
		return err
	}
	released, err := releases.Read(g.root)
	if err != nil {
		return err
	}
	s := scope{seed: firstSeed(g.commit), full: *full, limit: limit}
	if s.changed, err = g.changedPackages(ctx, released.Commits[released.Latest()]); err != nil {
		return err
	}

	steps, err := choose(plan(s), only)
	if err != nil {
		return err
	}
	if !*report {
		err = g.run(ctx, steps)
	}
	return errors.Join(err, g.report(steps))
}
