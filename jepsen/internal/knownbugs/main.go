// Command knownbugs runs the crash points of quoll jepsen on releases of other servers that have
// known bugs, and on correct servers, and prints a table. Run it with make known-bugs.
//
// Each verdict is saved in build/known-bugs/results, and a later call makes only the missing runs.
package main

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"io"
	"io/fs"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"slices"
	"strconv"
	"sync"
	"syscall"

	"golang.org/x/sync/errgroup"

	"quoll/jepsen/defects"
	"quoll/jepsen/report"
)

const resultsDir = dir + "/results"

type options struct {
	only           string
	runs, parallel int
	seed           uint64
	binary         string
	reportOnly     bool
}

func main() {
	var o options
	flag.StringVar(&o.only, "only", "", "rows to run: names, required, control or goal, separated by commas")
	flag.IntVar(&o.runs, "runs", 5, "runs of each row")
	flag.IntVar(&o.parallel, "parallel", 2, "runs at a time")
	flag.Uint64Var(&o.seed, "seed", 1, "the first seed")
	flag.StringVar(&o.binary, "quoll", "bin/quoll", "the harness")
	flag.BoolVar(&o.reportOnly, "report", false, "only print the table")
	flag.Parse()

	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	err := run(ctx, &o, os.Stdout, os.Stderr)
	stop()
	if err != nil {
		fmt.Fprintln(os.Stderr, "knownbugs:", err)
		os.Exit(1)
	}
}

func run(ctx context.Context, o *options, out, progress io.Writer) error {
	if o.runs < 1 || o.parallel < 1 || flag.NArg() > 0 {
		return errors.New("-runs and -parallel must be positive, and there are no arguments")
	}
	rows, err := choose(allRows(), o.only)
	if err != nil {
		return err
	}
	var failed error
	if !o.reportOnly {
		failed = o.runMissing(ctx, rows, progress)
	}

	tallies := make([]tally, len(rows))
	for i, r := range rows {
		tallies[i].row = r
		for _, seed := range o.seeds() {
			result, err := readResult(resultFile(&r, seed))
			if err == nil {
				tallies[i].results = append(tallies[i].results, result)
			} else if !errors.Is(err, fs.ErrNotExist) {
				return err
			}
		}
	}
	return errors.Join(failed, writeTable(out, tallies, o.runs))
}

func (o *options) seeds() (all []uint64) {
	for i := range uint64(o.runs) {
		all = append(all, o.seed+i)
	}
	return all
}

func resultFile(r *row, seed uint64) string {
	return filepath.Join(resultsDir, fmt.Sprintf("%s-seed-%d.json", r.name, seed))
}

func readResult(name string) (*report.Run, error) {
	text, err := os.ReadFile(name)
	if err != nil {
		return nil, err
	}
	var r report.Run
	if err := json.Unmarshal(text, &r); err != nil {
		return nil, fmt.Errorf("%s: %w; delete it to repeat the run", name, err)
	}
	return &r, nil
}

// runMissing makes the runs that have no result yet. One that fails does not stop the others.
func (o *options) runMissing(ctx context.Context, rows []row, progress io.Writer) error {
	if err := os.MkdirAll(resultsDir, 0o755); err != nil {
		return err
	}
	var (
		running errgroup.Group
		mu      sync.Mutex
		failed  []error
	)
	note := func(what, outcome string, err error) {
		mu.Lock()
		defer mu.Unlock()
		if err != nil {
			outcome, failed = err.Error(), append(failed, fmt.Errorf("%s: %w", what, err))
		}
		fmt.Fprintf(progress, "%s: %s\n", what, outcome)
	}

	running.SetLimit(o.parallel)
	for _, r := range rows {
		missing := slices.DeleteFunc(o.seeds(), func(seed uint64) bool {
			_, err := os.Stat(resultFile(&r, seed))
			return err == nil
		})
		if len(missing) == 0 || ctx.Err() != nil {
			continue
		}
		if err := prepare(ctx, &r); err != nil {
			note(r.name, "", err)
			continue
		}
		for _, seed := range missing {
			running.Go(func() error {
				if ctx.Err() == nil { // it may have ended during the wait for a free slot
					outcome, err := o.runOne(ctx, &r, seed)
					note(fmt.Sprintf("%s, seed %d", r.name, seed), outcome, err)
				}
				return nil
			})
		}
	}
	_ = running.Wait() // failed holds every error, not only the first
	return errors.Join(append(failed, ctx.Err())...)
}

// prepare fetches, builds or writes the server of a row.
func prepare(ctx context.Context, r *row) error {
	if r.fetch != "" {
		if out, err := exec.CommandContext(ctx, "make", r.fetch).CombinedOutput(); err != nil {
			return fmt.Errorf("make %s: %w\n%s", r.fetch, err, out)
		}
	}
	for _, s := range defects.Switches() {
		if s.Name != r.raft {
			continue
		}
		source, err := os.ReadFile(defects.RaftSource)
		if err != nil {
			return err
		}
		text, err := s.Apply(string(source))
		if err != nil {
			return err
		}
		return os.WriteFile(raftFile(s.Name), []byte(text), 0o600)
	}
	return nil
}

// runOne runs the harness, and saves its report if it has reached a verdict.
func (o *options) runOne(ctx context.Context, r *row, seed uint64) (outcome string, err error) {
	name := resultFile(r, seed)
	log, err := os.Create(name + ".log")
	if err != nil {
		return "", err
	}
	defer func() { _ = log.Close() }() // the harness has written it

	cmd := exec.CommandContext(ctx, o.binary, slices.Concat([]string{"jepsen"}, r.args, []string{
		"--nemesis", cmp.Or(r.faults, "crash-points"), "--seed", strconv.FormatUint(seed, 10),
		"--json", "--out", dir + "/runs/" + r.name,
	})...)
	var out bytes.Buffer
	cmd.Stdout, cmd.Stderr = &out, log
	cmd.Env = append(os.Environ(), r.env...)
	cmd.Cancel = func() error { return cmd.Process.Signal(os.Interrupt) } // so that it cleans up
	exit := cmd.Run()

	var result report.Run
	if json.Unmarshal(out.Bytes(), &result) != nil || result.Verdict == "" {
		return "", fmt.Errorf("no verdict (%w); see %s", exit, log.Name())
	}
	if err := os.WriteFile(name+".tmp", out.Bytes(), 0o600); err != nil {
		return "", err
	}
	return r.describe(&result), os.Rename(name+".tmp", name)
}
