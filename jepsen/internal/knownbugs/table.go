package main

import (
	"errors"
	"fmt"
	"io"
	"maps"
	"regexp"
	"slices"
	"strings"

	"quoll/jepsen/report"
	"quoll/jepsen/verdict"
)

// tally holds the results of one row.
type tally struct {
	row
	results []*report.Run
}

// finding returns the first violation of the sort that a row is known for, or nil. A server that
// merely fails to come back has not shown a loss of data, and the reverse.
func (r *row) finding(run *report.Run) *report.Violation {
	var first *report.Violation
	for i := range run.Violations {
		v := &run.Violations[i]
		if (v.Check == "SERVE") == r.failsStart && (first == nil || v.At < first.At) {
			first = v
		}
	}
	return first
}

// incidental matches the parts of a crash's description that differ between runs.
var incidental = regexp.MustCompile(`^server \d+, |after step \d+ of \d+: |, after \d+ of about \d+ bytes|; then .*`)

// lastRound describes the round that precedes a violation.
func lastRound(v *report.Violation) string {
	if len(v.Crashes) == 0 {
		return "no crash"
	}
	return incidental.ReplaceAllString(v.Crashes[len(v.Crashes)-1].Text, "")
}

// describe summarizes a run in one line.
func (r *row) describe(run *report.Run) string {
	text := strings.TrimSuffix(fmt.Sprintf("%s after %.0f s: %s", run.Verdict, run.Length, run.Reason), ": ")
	if v := r.finding(run); v != nil {
		text += "; " + lastRound(v)
	}
	return text
}

// summary is a line of the table.
type summary struct {
	found, valid int
	seconds      []float64
	steps        []stepCount    // of each valid run
	rounds       map[string]int // that preceded the findings
}

type stepCount struct{ reached, total int }

func (t *tally) summarize() summary {
	s := summary{rounds: map[string]int{}}
	for _, r := range t.results {
		s.seconds = append(s.seconds, r.Length)
		if v := t.finding(r); v != nil {
			s.found++
			s.rounds[lastRound(v)]++
		}
		if r.Verdict != verdict.Valid {
			continue
		}
		s.valid++
		for _, line := range r.Tested {
			var c stepCount
			if _, err := fmt.Sscanf(line, "crashed after %d of %d steps", &c.reached, &c.total); err == nil {
				s.steps = append(s.steps, c)
			}
		}
	}
	slices.Sort(s.seconds)
	slices.SortFunc(s.steps, func(a, b stepCount) int { return a.reached - b.reached })
	return s
}

// check returns an error unless the row has all its runs and they show what is expected.
func (t *tally) check(runs int) error {
	switch s := t.summarize(); {
	case len(t.results) < runs:
		return fmt.Errorf("%s: only %d of %d runs have a verdict", t.name, len(t.results), runs)
	case t.expect == required && 5*s.found < 4*runs:
		return fmt.Errorf("%s: only %d of %d runs found the bug", t.name, s.found, runs)
	case t.expect == control && s.valid < runs:
		return fmt.Errorf("%s: only %d of %d runs are valid", t.name, s.valid, runs)
	}
	return nil
}

// writeTable prints a Markdown table, and returns the expectations that the results fail.
func writeTable(w io.Writer, tallies []tally, runs int) (failed error) {
	fmt.Fprintln(w, "| server | public bug | role | runs | found | valid | "+
		"median time | steps in the median run | round before the violation |")
	fmt.Fprintln(w, "|---|---|---|--:|--:|--:|--:|--:|---|")
	for i := range tallies {
		t := &tallies[i]
		s := t.summarize()
		median, reached := "", ""
		if len(s.seconds) > 0 {
			median = fmt.Sprintf("%.0f s", s.seconds[len(s.seconds)/2])
		}
		if len(s.steps) > 0 {
			c := s.steps[len(s.steps)/2]
			reached = fmt.Sprintf("%d of %d", c.reached, c.total)
		}
		var rounds []string
		for _, round := range slices.Sorted(maps.Keys(s.rounds)) {
			rounds = append(rounds, fmt.Sprintf("%d × %s", s.rounds[round], round))
		}
		fmt.Fprintf(w, "| %s | %s | %s | %d | %d | %d | %s | %s | %s |\n",
			t.name, t.bug, t.expect, len(t.results), s.found, s.valid, median, reached, strings.Join(rounds, "; "))
		failed = errors.Join(failed, t.check(runs))
	}
	return failed
}
