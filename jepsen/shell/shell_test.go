package shell_test

import (
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"quoll/jepsen/shell"
)

var (
	seeds    = flag.String("seeds", "1-50", "seeds to run: 17, or 1-50")
	planFile = flag.String("plan", "", "run the plan in this `file`, and no seeds")
	fault    = flag.String("fault", "", "skip the seeds that lack this `kind` of fault")
	times    = flag.Int("times", 1, "how often each runs: its goroutines run in another order each time")
	smaller  = flag.Duration("shrink", 0, "look for a smaller plan that fails, for this long")
	out      = flag.String("out", "../../build/shell", "`directory` for transcripts of runs that fail, and for smaller plans")
	keep     = flag.Bool("keep", false, "keep the transcripts of all runs")
)

const (
	maxFailures = 10 // ends a batch: more would add nothing
	shortSeeds  = 5  // with -short
	coverSeeds  = 50 // a batch of this size must have commits at a follower, and goodbyes
)

// Whatever breaks, clients get what they are promised by the real servers.
func TestRuns(t *testing.T) {
	dir, err := filepath.Abs(*out)
	require.NoError(t, err)
	first, count, err := span(*seeds)
	require.NoError(t, err)
	if testing.Short() {
		count = min(count, shortSeeds)
	}
	if *planFile == "" {
		t.Logf("seeds %d-%d", first, first+count-1)
	} else {
		count = 1
	}
	work := make(chan job)
	var all sync.WaitGroup
	var sum summary
	for range runtime.NumCPU() {
		all.Go(func() {
			p := &player{}
			defer p.end()
			for j := range work {
				r := p.play(j)
				if sum.add(r); len(r.Failures) > 0 {
					report(t, j, &r.Failures[0])
				}
			}
		})
	}
	for i := uint64(0); i < count*uint64(*times) && sum.failures() < maxFailures; i++ {
		j := job{Keep: *keep}
		if *planFile == "" {
			j.Plan = shell.Draw(first + i/uint64(*times))
		} else {
			j.Plan = readPlan(t, *planFile)
		}
		if *fault != "" && !slices.ContainsFunc(j.Plan.Acts, func(a shell.Act) bool { return a.Kind == *fault }) {
			continue
		}
		j.Transcript = filepath.Join(dir, fmt.Sprintf("seed-%d.%d.txt", j.Plan.Seed, 1+i%uint64(*times)))
		work <- j
	}
	close(work)
	all.Wait()
	t.Log(sum.text())
	require.Positive(t, sum.runs, "no seed has the fault %q", *fault)
	if sum.runs >= coverSeeds**times && !t.Failed() {
		require.Positive(t, sum.followerCommits, "no follower committed first")
		require.Positive(t, sum.overflows, "no queue overflowed into the log")
		require.Positive(t, sum.withdrawnWrites, "no goodbye left a write unanswered")
	}
}

// report tells of a run that failed and how to repeat it, and looks for a smaller plan if that is asked for.
func report(t *testing.T, j job, f *shell.Failure) {
	what := fmt.Sprintf("-seeds %d", j.Plan.Seed)
	if *planFile != "" {
		what = "-plan " + *planFile
	}
	t.Errorf("FAILED seed %d: %s: %s\n  repeat: go test ./jepsen/shell -run TestRuns %s -times 50\n  transcript: %s",
		j.Plan.Seed, f.Check, f.Text, what, j.Transcript)
	if *smaller == 0 {
		return
	}
	p, end := &player{}, time.Now().Add(*smaller)
	defer p.end()
	fails := func(plan shell.Plan) bool {
		for range max(*times, 3) {
			r := p.play(job{Plan: plan, Transcript: j.Transcript + ".smaller"})
			if len(r.Failures) > 0 && r.Failures[0].Check == f.Check {
				return true
			}
		}
		return false
	}
	name := strings.TrimSuffix(j.Transcript, ".txt") + ".plan.json"
	shell.Shrink(j.Plan, fails, func() bool { return time.Now().After(end) }, func(small shell.Plan) {
		b, err := json.MarshalIndent(small, "", "  ")
		if err = errors.Join(err, os.WriteFile(name, append(b, '\n'), 0o600)); err != nil {
			t.Error(err)
		}
	})
	t.Logf("smaller: go test ./jepsen/shell -run TestRuns -plan %s -times 50", name)
}

func readPlan(t *testing.T, name string) (plan shell.Plan) {
	b, err := os.ReadFile(name)
	require.NoError(t, err)
	require.NoError(t, json.Unmarshal(b, &plan))
	return plan
}

// span reads the flag seeds.
func span(text string) (first, count uint64, err error) {
	from, to, found := strings.Cut(text, "-")
	if !found {
		to = from
	}
	first, err = strconv.ParseUint(from, 10, 64)
	last, err2 := strconv.ParseUint(to, 10, 64)
	if err = errors.Join(err, err2); err == nil && last < first {
		err = fmt.Errorf("there are no seeds from %s", text)
	}
	return first, last - first + 1, err
}

// summary adds up what came of the runs.
type summary struct {
	mu                                          sync.Mutex
	runs, failed, operations, unknown, txns     int
	followerCommits, withdrawnWrites, undecided int
	overflows                                   int
	virtual                                     time.Duration
}

func (s *summary) add(r *shell.Result) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.runs++
	if len(r.Failures) > 0 {
		s.failed++
	}
	s.operations += r.Operations
	s.unknown += r.Unknown
	s.txns += r.Commits
	s.followerCommits += r.FollowerCommits
	s.withdrawnWrites += r.WithdrawnWrites
	s.overflows += r.Overflows
	s.undecided += r.Undecided
	s.virtual += r.Virtual
}

func (s *summary) failures() int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.failed
}

func (s *summary) text() string {
	return fmt.Sprintf("%d runs, %d failed, %d undecided checks; %v of virtual time, %d operations of clients, "+
		"%d without an answer, %d txns, %d commits at a follower, %d writes unanswered at a goodbye, %d overflows",
		s.runs, s.failed, s.undecided, s.virtual.Round(time.Second), s.operations, s.unknown, s.txns,
		s.followerCommits, s.withdrawnWrites, s.overflows)
}
