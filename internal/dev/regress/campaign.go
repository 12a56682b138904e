//go:build linux

package main

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"math"
	"os"
	"slices"
	"strings"
	"sync"
	"time"

	"quoll/jepsen/shrink"
)

const (
	// rounds is the number of pairs of runs in all of which the candidate must be worse. Under
	// faults, a build can look worse than itself in a third of the pairs.
	rounds = 6
	// spares is the number of spoiled pairs after which a scenario is inconclusive.
	spares = 2
)

// verdict is what a scenario has shown.
type verdict string

const (
	same          verdict = "no worse"
	uninformative verdict = "uninformative" // the baseline fails as well
	inconclusive  verdict = "inconclusive"  // the machine was overloaded, or the time ran out
	deliberate    verdict = "deliberate"
	regression    verdict = "WORSE"
	failure       verdict = "BROKEN" // a guarantee
)

type pair struct{ Candidate, Baseline result }

// record is a line of the journal. The last one for a seed counts.
type record struct {
	Seed     uint64
	Scenario scenario
	Verdict  verdict
	Outcomes []string `json:",omitempty"` // those that are worse or broken
	Pairs    []pair
	Shrunk   *scenario `json:",omitempty"`
	// Unconfirmed says that the campaign ended before Shrunk was compared in full.
	Unconfirmed bool `json:",omitempty"`
}

// campaign compares two builds.
type campaign struct {
	candidate, baseline build
	run                 func(context.Context, build, scenario) (result, error)
	differences         []difference
	maxStall            time.Duration // a longer stall spoils a run
	shrinkFor           time.Duration
	journal             string // the name of the file, or "" for none
	out                 io.Writer

	mu      sync.Mutex
	records map[uint64]record
}

// runPair runs both builds. Even and odd rounds do so in opposite orders.
func (c *campaign) runPair(ctx context.Context, s scenario, round int) (p pair, err error) {
	builds, results := []build{c.candidate, c.baseline}, []*result{&p.Candidate, &p.Baseline}
	for _, i := range []int{round % 2, 1 - round%2} {
		*results[i], err = c.run(ctx, builds[i], s)
		if err != nil {
			break
		}
	}
	return p, err
}

// compare runs a scenario until the candidate has been no worse once, or worse in every round.
func (c *campaign) compare(ctx context.Context, s scenario) (record, error) {
	r := record{Scenario: s, Verdict: inconclusive}
	var counted []pair // those that are not spoiled
	for len(counted) < rounds {
		p, err := c.runPair(ctx, s, len(r.Pairs))
		r.Pairs = append(r.Pairs, p)
		if outcomes := broken(s, p.Candidate); len(outcomes) > 0 {
			return record{Scenario: s, Verdict: failure, Outcomes: outcomes, Pairs: r.Pairs}, nil
		}
		if err != nil {
			return r, err
		}
		now := worse(s, p.Candidate, p.Baseline)
		if len(counted) > 0 {
			now = slices.DeleteFunc(now, func(name string) bool { return !slices.Contains(r.Outcomes, name) })
		}
		if max(p.Candidate.Stall, p.Baseline.Stall) > c.maxStall {
			suspect := len(counted) > 0 || len(now) > 0 // otherwise the time is better spent on another seed
			if !suspect || len(r.Pairs)-len(counted) == spares {
				return r, nil
			}
			continue
		}
		counted = append(counted, p)
		r.Outcomes = slices.DeleteFunc(now, func(name string) bool { return overlap(counted, name) })
		if len(r.Outcomes) == 0 {
			r.Verdict = same
			if !canCompare(p.Candidate, p.Baseline) {
				r.Verdict = uninformative
			}
			return r, nil
		}
	}
	r.Verdict = deliberate
	unexcused := slices.DeleteFunc(slices.Clone(r.Outcomes), func(name string) bool { return c.excuse(name, s) != nil })
	if len(unexcused) > 0 {
		r.Verdict, r.Outcomes = regression, unexcused
	}
	return r, nil
}

// overlap reports whether any run of the candidate was as good in an outcome as any of the baseline.
// With equal builds and independent runs, six pairs fail to overlap at most once in 924 times.
func overlap(pairs []pair, outcome string) bool {
	best, worst := math.Inf(1), math.Inf(-1)
	for _, p := range pairs {
		best = min(best, p.Candidate.Figures[outcome])
		worst = max(worst, p.Baseline.Figures[outcome])
	}
	return best <= worst
}

func (c *campaign) excuse(outcome string, s scenario) *difference {
	for _, d := range c.differences {
		if d.covers(c.baseline.Name, outcome, s) {
			return &d
		}
	}
	return nil
}

// shrink makes as many dimensions plain as it can in its time. A comparison takes many runs, so each
// step runs only the candidate, against the baseline's figures from r. The smallest scenarios are
// then compared in full. It returns nil if none gets the same verdict for one of the same outcomes.
// If ctx ends first, it returns the smallest that is not refuted, as unconfirmed.
func (c *campaign) shrink(ctx context.Context, r record) (shrunk *scenario, unconfirmed bool) {
	recurs := func(outcomes []string) bool {
		return slices.ContainsFunc(outcomes, func(name string) bool { return slices.Contains(r.Outcomes, name) })
	}
	searching, cancel := context.WithTimeout(ctx, c.shrinkFor)
	defer cancel()
	baseline := r.Pairs[len(r.Pairs)-1].Baseline
	var found []scenario
	search := shrink.Search[scenario]{
		Best: r.Scenario, Clone: maps.Clone[scenario],
		Found: func(s scenario) { found = append(found, s) },
		Over:  func() bool { return searching.Err() != nil },
		Fails: func(s scenario) bool {
			again, err := c.run(searching, c.candidate, s)
			return err == nil && recurs(append(broken(s, again), worse(s, again, baseline)...))
		},
	}
	search.Fewer(func(s *scenario) int { return len(*s) }, func(s *scenario, from, to int) {
		for _, name := range s.names()[from:to] {
			delete(*s, name)
		}
	})
	for _, s := range slices.Backward(found) {
		again, err := c.compare(ctx, s)
		if err == nil && again.Verdict == r.Verdict && recurs(again.Outcomes) {
			return &s, false
		}
		if err != nil && ctx.Err() != nil {
			return &s, true
		}
	}
	return nil, false
}

// examine compares, records and shrinks one scenario. If the time runs out first, it records only a
// candidate that has been worse so far.
func (c *campaign) examine(ctx context.Context, seed uint64, s scenario) error {
	r, err := c.compare(ctx, s)
	switch {
	case err != nil && ctx.Err() == nil:
		return fmt.Errorf("seed %d (%v): %w", seed, s, err)
	case err != nil && len(r.Outcomes) == 0:
		return nil
	case err != nil:
		r.Pairs = r.Pairs[:len(r.Pairs)-1] // the last is incomplete
	}
	r.Seed = seed
	err = c.save(r)
	if r.Verdict == regression || r.Verdict == failure {
		r.Shrunk, r.Unconfirmed = c.shrink(ctx, r)
	}
	if r.Shrunk != nil {
		err = errors.Join(err, c.save(r))
	}
	return err
}

// sweep examines the seeds from first on, until ctx is done. It skips those that have a verdict.
func (c *campaign) sweep(ctx context.Context, first uint64, jobs int) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	seeds, errs := make(chan uint64), make([]error, jobs)
	var workers sync.WaitGroup
	earlier := maps.Clone(c.records)
	for i := range jobs {
		workers.Go(func() {
			for seed := range seeds {
				errs[i] = c.examine(ctx, seed, generate(seed))
				if errs[i] != nil {
					cancel()
					return
				}
			}
		})
	}
	for seed := first; ctx.Err() == nil; seed++ {
		if r, ok := earlier[seed]; ok && r.Verdict != inconclusive && maps.Equal(r.Scenario, generate(seed)) {
			continue
		}
		select {
		case seeds <- seed:
		case <-ctx.Done():
		}
	}
	close(seeds)
	workers.Wait()
	return errors.Join(errs...)
}

// load reads the journal of an earlier campaign.
func (c *campaign) load() error {
	c.records = map[uint64]record{}
	text, err := os.ReadFile(c.journal)
	if c.journal == "" || errors.Is(err, os.ErrNotExist) {
		return nil
	}
	for line := range bytes.Lines(text) {
		var r record
		if json.Unmarshal(line, &r) == nil && r.Verdict != "" { // otherwise it is torn, and its seed runs again
			c.records[r.Seed] = r
		}
	}
	return err
}

func (c *campaign) save(r record) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.records[r.Seed] = r
	if r.Shrunk != nil {
		fmt.Fprintf(c.out, "seed %d: shrunk to %v\n", r.Seed, *r.Shrunk)
	} else {
		fmt.Fprintf(c.out, "seed %d: %s %s\n", r.Seed, r.Verdict, strings.Join(r.Outcomes, " "))
	}
	if c.journal == "" {
		return nil
	}
	f, err := os.OpenFile(c.journal, os.O_WRONLY|os.O_APPEND|os.O_CREATE, 0o644)
	if err != nil {
		return err
	}
	_, err = f.WriteString("\n") // ends a torn line
	return errors.Join(err, json.NewEncoder(f).Encode(r), f.Close())
}

// report prints the findings and the totals. It fails if there is a finding, or no evidence at all.
func (c *campaign) report() error {
	totals := map[verdict]int{}
	for _, seed := range slices.Sorted(maps.Keys(c.records)) {
		r := c.records[seed]
		totals[r.Verdict]++
		if len(r.Outcomes) > 0 {
			c.describe(r)
		}
	}
	informative := len(c.records) - totals[uninformative] - totals[inconclusive]
	fmt.Fprintf(c.out, "\n%s against %s: %d scenarios, %d informative, %d inconclusive; ",
		c.candidate.Name, c.baseline.Name, len(c.records), informative, totals[inconclusive])
	fmt.Fprintf(c.out, "%d worse, %d broken, %d deliberate\n", totals[regression], totals[failure], totals[deliberate])
	switch {
	case totals[regression]+totals[failure] > 0:
		return errors.New("the candidate is worse than the baseline, or has broken a guarantee")
	case informative == 0:
		return errors.New("no scenario was informative; allow more time, or use a quieter machine")
	}
	return nil
}

func (c *campaign) describe(r record) {
	fmt.Fprintf(c.out, "\nseed %d: %s\n", r.Seed, r.Verdict)
	for _, name := range r.Outcomes {
		fmt.Fprintf(c.out, "  %s:", name)
		for _, p := range r.Pairs {
			fmt.Fprintf(c.out, "  %.1f against %.1f", p.Candidate.Figures[name], p.Baseline.Figures[name])
		}
		fmt.Fprintln(c.out)
		if d := c.excuse(name, r.Scenario); d != nil && r.Verdict == deliberate {
			fmt.Fprintf(c.out, "    %s (docs/%s)\n", d.Reason, d.Page)
		}
	}
	for _, note := range r.Pairs[len(r.Pairs)-1].Candidate.Notes {
		fmt.Fprintf(c.out, "  %.200q\n", note)
	}
	if r.Shrunk == nil || r.Unconfirmed {
		c.printCommand(r.Scenario)
	}
	if r.Unconfirmed {
		fmt.Fprintln(c.out, "  the time ran out; to confirm the smallest scenario so far and shrink it further:")
	}
	if r.Shrunk != nil {
		c.printCommand(*r.Shrunk)
	}
}

func (c *campaign) printCommand(s scenario) {
	fmt.Fprintf(c.out, "  make regress CANDIDATE=%s BASELINE=%s REGRESS='-scenario %v'\n", c.candidate.Name, c.baseline.Name, s)
}
