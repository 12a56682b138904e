//go:build linux

// Command stress is the campaign behind make stress. It runs a real server with little memory and
// random delays around its locks, under clients that misbehave and check every byte. It must run in
// the root of the repository. See README.md.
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
	"strings"
	"syscall"
	"time"

	"quoll/internal/dev/lockorder/check"
)

// roundTime is the planned length of a round, which has a seed and a data directory of its own.
const roundTime = time.Minute

type options struct {
	seed    uint64
	length  time.Duration
	out     string
	overlay string
}

func main() {
	var o options
	flag.Uint64Var(&o.seed, "seed", 1, "seed of the first round; each further round takes the next")
	flag.DurationVar(&o.length, "for", roundTime, "start new rounds, of about a minute each, for this `time`")
	flag.StringVar(&o.out, "out", "build/stress", "`directory` for the server and the files of a failed round")
	flag.StringVar(&o.overlay, "overlay", "", "`file` for go build -overlay with further changes, such as a mutant's")
	flag.Parse()
	if flag.NArg() > 0 || o.length <= 0 {
		fmt.Fprintln(os.Stderr, "stress: expected no arguments, and a positive -for")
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
	program, err := buildServer(ctx, out, o.overlay)
	if err != nil {
		return err
	}

	var total tally
	seed := o.seed
	for end := time.Now().Add(o.length); time.Now().Before(end); seed++ {
		begin := time.Now()
		r := &round{seed: seed, dir: filepath.Join(out, fmt.Sprint("seed-", seed))}
		err = r.run(ctx, program, min(o.length, roundTime))
		if ctx.Err() != nil {
			return errors.Join(fmt.Errorf("interrupted; -seed %d continues the campaign", seed), os.RemoveAll(r.dir))
		}
		if err != nil {
			return fmt.Errorf("seed %d failed after %.0f s: %w\nThe server's log and stacks are in %s",
				seed, time.Since(begin).Seconds(), err, r.server.logFile)
		}
		if o.overlay == "" { // otherwise the source is not that of the server
			err = checkLockOrder(r.server.edgesFile)
			if err != nil {
				return fmt.Errorf("seed %d: %w", seed, err)
			}
		}
		fmt.Fprintf(progress, "seed %d passed in %.0f s: %v\n", seed, time.Since(begin).Seconds(), &r.tally)
		total.merge(&r.tally)
		err = os.RemoveAll(r.dir)
		if err != nil {
			return err
		}
	}
	fmt.Fprintf(progress, "%d rounds passed: %v\n", seed-o.seed, &total)
	return nil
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
