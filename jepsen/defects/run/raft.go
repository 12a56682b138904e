package main

import (
	"context"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"quoll/jepsen/campaign"
	"quoll/jepsen/defects"
	"quoll/jepsen/verdict"
)

// The goal: so many switches are each caught in nine runs of ten, within the time limit.
const (
	goalSwitches = 8
	goalTime     = 90 * time.Second
)

// goalRuns says in how many runs of ten the switches that depend most on timing must be caught.
var goalRuns = map[string]int{"optimistic-match": 7, "no-term-check": 8}

// rate is the result of all runs of one switch.
type rate struct {
	defects.Switch
	runs, valid, failed int
	caught              []time.Duration // how long each invalid run took, from start to verdict
}

// reliable reports whether the switch meets the goal.
func (r *rate) reliable() bool {
	inTime := slices.DeleteFunc(slices.Clone(r.caught), func(d time.Duration) bool { return d > goalTime })
	return !r.Correct() && 10*len(inTime) >= 9*r.runs
}

// measure runs every switch with every seed.
func measure(
	ctx context.Context, switches []defects.Switch, o *options, root, dir string, progress io.Writer,
) ([]rate, error) {
	source, err := os.ReadFile(filepath.Join(root, defects.RaftSource))
	if err != nil {
		return nil, err
	}
	// The python3 in PATH may be a version manager's script, which takes far longer to start.
	python, err := exec.CommandContext(ctx, "python3", "-c", "import sys; print(sys.executable, end='')").Output()
	if err != nil {
		return nil, fmt.Errorf("the Raft node needs python3: %w", err)
	}
	rates := make([]rate, len(switches))
	for i, s := range switches {
		rates[i].Switch = s
		text, err := s.Apply(string(source))
		if err == nil {
			err = os.WriteFile(filepath.Join(dir, s.Name+".py"), []byte(text), 0o600)
		}
		if err != nil {
			return nil, err
		}
	}
	var mu sync.Mutex
	var all errgroup.Group
	all.SetLimit(max(1, o.nodeParallel))
	for n := 0; n < o.seeds*len(rates) && ctx.Err() == nil; n++ {
		r, seed := &rates[n%len(rates)], o.seed+uint64(n/len(rates))
		all.Go(func() error {
			began := time.Now()
			command := fmt.Sprintf("'%s' -S '%s.py'", python, filepath.Join(dir, r.Name))
			res, err := runNode(ctx, command, r.Persistence, seed, filepath.Join(dir, fmt.Sprint(r.Name, seed)))
			mu.Lock()
			defer mu.Unlock()
			fmt.Fprintf(progress, "%-16s seed %d: %s\n", r.Name, seed, r.add(res, err, time.Since(began)))
			return nil
		})
	}
	_ = all.Wait() // the rates count the runs that failed
	return rates, ctx.Err()
}

// runNode does what quoll jepsen --maelstrom does by default.
func runNode(ctx context.Context, command string, restarts bool, seed uint64, dir string) (*campaign.Result, error) {
	faults := []string{campaign.Default}
	if restarts {
		faults = append(faults, "kill", "power-loss")
	}
	return campaign.Run(ctx, campaign.Options{
		Target: campaign.Maelstrom(command), Servers: 3, Nemesis: faults, Seed: seed, Dir: dir,
		For: campaign.DefaultFaultsDuration, StopEarly: true, Rate: 30, Clients: 10, Session: 4 * time.Second,
	}, nil)
}

// add counts a run, and describes it.
func (r *rate) add(res *campaign.Result, err error, took time.Duration) string {
	r.runs++
	switch {
	case err != nil:
		r.failed++
		return fmt.Sprintf("could not be tested: %q", err)
	case res.Verdict == verdict.Invalid:
		r.caught = append(r.caught, took)
		v := proof(res.Violations)
		return fmt.Sprintf("%s after %.0f s: %q", v.Check, took.Seconds(), v.Text)
	case res.Verdict == verdict.Valid:
		r.valid++
	}
	return strings.TrimSuffix(fmt.Sprintf("%s after %.0f s: %s", res.Verdict, took.Seconds(), res.Reason), ": ")
}

// reportRates prints a Markdown table and returns the exit code. The goal applies only to all switches.
func reportRates(out io.Writer, rates []rate, complete bool) (code int) {
	fmt.Fprintln(out, "\n| switch | mistake | faults | invalid | valid | median time to the verdict |")
	fmt.Fprintln(out, "|---|---|---|--:|--:|--:|")
	reliable := 0
	for i := range rates {
		r := &rates[i]
		faults, median := "default", ""
		if r.Persistence {
			faults = "default,kill,power-loss"
		}
		if len(r.caught) > 0 {
			median = fmt.Sprintf("%.0f s", slices.Sorted(slices.Values(r.caught))[len(r.caught)/2].Seconds())
		}
		if r.reliable() {
			reliable++
		}
		if r.failed > 0 || (r.Correct() && r.valid < r.runs) {
			code = exitWrong
		}
		if complete && 10*len(r.caught) < goalRuns[r.Name]*r.runs {
			code = exitWrong
		}
		fmt.Fprintf(out, "| %s | %s | %s | %d of %d | %d | %s |\n",
			r.Name, r.What, faults, len(r.caught), r.runs, r.valid, median)
	}
	fmt.Fprintf(out, "\nCaught in nine runs of ten within %.0f s: %d; the goal is %d.\n",
		goalTime.Seconds(), reliable, goalSwitches)
	if complete && reliable < goalSwitches {
		code = exitWrong
	}
	return code
}
