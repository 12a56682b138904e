package verdict

import (
	"encoding/json"
	"encoding/xml"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestCombine(t *testing.T) {
	for want, cases := range map[int][][]Verdict{
		0: {{Valid}, {Valid, Valid}},
		1: {{Invalid}, {Inconclusive, Invalid, Valid}, {Invalid, Inconclusive}},
		3: {{}, {""}, {Valid, Inconclusive}, {Inconclusive, Valid}},
	} {
		for _, all := range cases {
			require.Equal(t, want, Combine(all...).ExitCode(), all)
		}
	}
}

func TestDecide(t *testing.T) {
	holds, idle := Check{Check: "a", Outcome: Holds, Evidence: 1}, Check{Check: "b", Outcome: Holds}
	violated, undecided := Check{Check: "c", Outcome: Violated}, Check{Check: "d", Outcome: Undecided, Why: "no time"}
	for want, c := range map[string]struct {
		checks []Check
		doubts []string
	}{
		"valid":                                 {checks: []Check{holds, idle}},
		"inconclusive: no check was exercised":  {checks: []Check{idle, {Outcome: NotApplicable}}},
		"inconclusive: d is undecided: no time": {checks: []Check{holds, undecided}},
		"inconclusive: no write; no fault":      {[]Check{holds}, []string{"no write", "no fault"}},
		"invalid: c violated":                   {[]Check{undecided, violated}, []string{"no write"}},
	} {
		r := Report{Checks: c.checks}
		r.Decide(c.doubts...)
		require.Equal(t, want, r.conclusion())
	}
	r := Report{Checks: []Check{holds}, Violations: []Violation{{Check: "e"}}}
	r.Decide()
	require.Equal(t, Invalid, r.Verdict)
}

func sample(text string) *Report {
	r := &Report{
		Title: "history " + text, Unit: "line",
		Checks: []Check{
			{Check: "linearizable", Means: "Reads are current.", Outcome: Violated, Why: text, Evidence: 3},
			{Check: "order", Outcome: Holds, Evidence: 7},
			{Check: "watch", Outcome: Holds},
		},
		Violations: []Violation{{Check: "linearizable", Text: "stale " + text, History: []Operation{
			{Process: "p1", Text: "write " + text, Start: 1, End: 2},
			{Process: "p2", Text: "write 2", Start: 3, Indeterminate: true},
			{Process: "p" + text, Text: "read 0", Start: 400, End: 401, Culprit: true},
		}}},
	}
	r.Decide()
	return r
}

func TestText(t *testing.T) {
	var b strings.Builder
	require.NoError(t, sample("é\x1b[2J\n").WriteText(&b))
	require.Equal(t, `history é\x1b[2J\n
  linearizable violated: stale é\x1b[2J\n
    Expected: Reads are current.
      p1: write é\x1b[2J\n (line 1 to line 2)
      p2: write 2 (from line 3, indeterminate)
    > pé\x1b[2J\n: read 0 (line 400 to line 401)
  passed (cases examined): order (7)
  not exercised: watch
  verdict: invalid: linearizable violated
`, b.String())
}

func TestJSON(t *testing.T) {
	var b strings.Builder
	require.NoError(t, sample("<\n").WriteJSON(&b))
	back := &Report{}
	require.NoError(t, json.Unmarshal([]byte(b.String()), back))
	require.Equal(t, sample("<\n"), back)
}

func TestHTML(t *testing.T) {
	var b strings.Builder
	require.NoError(t, sample(`"><script>`).WriteHTML(&b, "<h2>More</h2>"))
	require.NotContains(t, b.String(), "<script")
	require.NotContains(t, b.String(), "ZgotmplZ")
	require.Contains(t, b.String(), "<h2>More</h2>")
	require.Equal(t, 3, strings.Count(b.String(), "<rect"))
}

// A timeline keeps the order of invocations and responses, and every bar is wide enough to see.
func TestTimeline(t *testing.T) {
	r := sample("")
	bars := r.timeline(r.Violations[0]).Bars
	require.Less(t, bars[0].Left+bars[0].Width, bars[1].Left)
	require.Less(t, bars[1].Left, bars[2].Left)
	require.InDelta(t, 100, bars[1].Left+bars[1].Width, 1e-9)
	require.InDelta(t, bars[0].Width, bars[2].Width, 1e-9)
	require.Greater(t, bars[0].Width, 10.0)
}

func TestExcerptKeepsTheCulprit(t *testing.T) {
	var all []Operation
	for i := range 10 {
		all = append(all, Operation{Text: strconv.Itoa(i), Culprit: i == 1})
	}
	require.Equal(t, []Operation{all[1], all[8], all[9]}, excerpt(all, 3))
	require.Equal(t, all, excerpt(all, 20))
}

func TestJUnit(t *testing.T) {
	doubtful := &Report{Title: "second", Checks: []Check{{Check: "a", Outcome: Holds, Evidence: 1}}}
	doubtful.Decide("no fault")
	var b strings.Builder
	require.NoError(t, WriteJUnit(&b, sample("]]><\x00"), doubtful))
	var back struct {
		Suites []junitSuite `xml:"testsuite"`
	}
	require.NoError(t, xml.Unmarshal([]byte(b.String()), &back))
	counts := func(s junitSuite) []int { return []int{len(s.Cases), s.Tests, s.Failures, s.Errors, s.Skipped} }
	require.Equal(t, []int{4, 4, 2, 0, 1}, counts(back.Suites[0]))
	require.Equal(t, []int{2, 2, 0, 1, 0}, counts(back.Suites[1]))
	require.Contains(t, back.Suites[0].Cases[0].Failure.Text, "read 0")
	require.Equal(t, "inconclusive: no fault", back.Suites[1].Cases[1].Error.Message)
}
