//go:build linux

// Command stress is the campaign behind make stress. It runs real servers with little memory and
// random delays around their locks, under clients that check every byte: one server whose clients
// misbehave, and an ensemble whose connections do. It must run in the root of the repository. See
// README.md.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"os/signal"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"

	"quoll/internal/dev/lockorder/check"
)

// kind is a kind of round.
type kind struct {
	name   string
	length time.Duration // as planned
	run    func(context.Context, *round) error
}

var kinds = []kind{
	{"standalone", time.Minute, runStandalone},
	{"ensemble", 45 * time.Second, runEnsemble},
}

type options struct {
	seed    uint64
	length  time.Duration
	kinds   []kind
	out     string
	overlay string
	program string
}

func main() {
	o := options{kinds: kinds}
	flag.Uint64Var(&o.seed, "seed", 1, "the first seed; each seed has one round of every kind")
	flag.DurationVar(&o.length, "for", time.Minute, "start new seeds, of about two minutes each, for this `time`")
	flag.Func("kind", "run only the rounds of this `kind`: standalone or ensemble", func(name string) error {
		o.kinds = slices.DeleteFunc(slices.Clone(kinds), func(k kind) bool { return k.name != name })
		if len(o.kinds) == 0 {
			return errors.New("expected standalone or ensemble")
		}
		return nil
	})
	flag.StringVar(&o.program, "quoll", "", "test this `program`, such as a release, and build none")
	flag.StringVar(&o.out, "out", "build/stress", "`directory` for the server and the files of a failed round")
	flag.StringVar(&o.overlay, "overlay", "", "`file` for go build -overlay with further changes, such as a mutant's")
	flag.Parse()
	if flag.NArg() > 0 || o.length <= 0 || (o.program != "" && o.overlay != "") {
		fmt.Fprintln(os.Stderr, "stress: expected no arguments, a positive -for, and at most one of -quoll and -overlay")
		os.Exit(2)
	}

	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	err := campaign(ctx, o, os.Stdout)
	stop()
	if err != nil {
		fmt.Fprintln(os.Stderr, "stress:", err)
		os.Exit(1)
	}
}

// campaign runs rounds until one fails.
func campaign(ctx context.Context, o options, progress io.Writer) error {
	out, err := filepath.Abs(o.out)
	if err != nil {
		return err
	}
	program := o.program
	if program == "" {
		program, err = buildServer(ctx, out, o.overlay)
		if err != nil {
			return err
		}
	}

	var total tally
	rounds := 0
	for seed, end := o.seed, time.Now().Add(o.length); time.Now().Before(end); seed++ {
		for _, k := range o.kinds {
			dir := filepath.Join(out, fmt.Sprint("seed-", seed, "-", k.name))
			r := &round{seed: seed, program: program, dir: dir, length: min(o.length, k.length)}
			err = play(ctx, o, k, r, progress)
			if err != nil {
				return err
			}
			total.merge(&r.tally)
			rounds++
		}
	}
	fmt.Fprintf(progress, "%d rounds passed: %v\n", rounds, &total)
	return nil
}

// play runs one round, and keeps its files only if it fails.
func play(ctx context.Context, o options, k kind, r *round, progress io.Writer) error {
	if err := os.RemoveAll(r.dir); err != nil {
		return err
	}
	begin := time.Now()
	running, fail := context.WithCancelCause(ctx)
	defer fail(nil)
	r.fail = fail
	err := k.run(running, r)
	if ctx.Err() != nil {
		return errors.Join(fmt.Errorf("interrupted; -seed %d continues the campaign", r.seed), os.RemoveAll(r.dir))
	}
	if err == nil && o.overlay == "" && o.program == "" { // otherwise the source is not that of the server
		err = checkLockOrder(r.edgesFile())
	}

	took := time.Since(begin).Seconds()
	if err != nil {
		return fmt.Errorf("seed %d failed after %.0f s of its %s round: %w\nThe logs and stacks are in %s",
			r.seed, took, k.name, err, r.dir)
	}
	fmt.Fprintf(progress, "seed %d passed its %s round in %.0f s: %v\n", r.seed, k.name, took, &r.tally)
	return os.RemoveAll(r.dir)
}

// checkLockOrder shows the checker the locks of the rare paths, which few other tests reach.
func checkLockOrder(edges string) error {
	report, err := check.Files(".", edges)
	if err != nil {
		return err
	}
	if len(report.Problems) > 0 {
		return errors.New("the server could deadlock:\n" + strings.Join(report.Problems, "\n\n"))
	}
	return nil
}
