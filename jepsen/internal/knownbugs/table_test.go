package main

import (
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"quoll/jepsen/report"
	"quoll/jepsen/verdict"
)

func TestTable(t *testing.T) {
	valid := &report.Run{Verdict: verdict.Valid, Length: 9, Tested: []string{"crashed after 2 of 3 steps"}}
	down := &report.Run{Verdict: verdict.Invalid, Violations: []report.Violation{{Check: "SERVE"}}}
	lost := &report.Run{Verdict: verdict.Invalid, Length: 7, Violations: []report.Violation{{
		Check: "C-DUR", Crashes: []verdict.Crash{{Text: "earlier"}, {Text: "server 2, after step 3 of 6: rename a"}},
	}}}
	table := func(expect expectation, usual *report.Run, n int, others ...*report.Run) (string, error) {
		var out strings.Builder
		results := append(slices.Repeat([]*report.Run{usual}, n), others...)
		err := writeTable(&out, []tally{{row{name: "x", expect: expect}, results}}, 5)
		return out.String(), err
	}

	text, err := table(required, lost, 4, valid)
	require.NoError(t, err)
	require.Contains(t, text, "| x |  | required | 5 | 4 | 1 | 7 s | 2 of 3 | 4 × rename a |")
	_, err = table(required, lost, 3, valid, down)
	require.EqualError(t, err, "x: only 3 of 5 runs found the bug")
	text, err = table(control, valid, 5)
	require.NoError(t, err)
	require.Contains(t, text, "| 9 s | 2 of 3 |", "the steps are those of one run")
	_, err = table(control, valid, 4, down)
	require.EqualError(t, err, "x: only 4 of 5 runs are valid")
	_, err = table(goal, valid, 4)
	require.EqualError(t, err, "x: only 4 of 5 runs have a verdict")

	failsStart := &row{failsStart: true}
	require.NotNil(t, failsStart.finding(down))
	require.Nil(t, failsStart.finding(lost))
}

func TestChoose(t *testing.T) {
	rows, err := choose(allRows(), "required,quoll")
	require.NoError(t, err)
	require.Len(t, rows, 11)
	_, err = choose(allRows(), "quol")
	require.ErrorContains(t, err, "must be one of zookeeper-3.10.0-deposed, zookeeper-3.10.0-cut")
}
