package report_test

import (
	"bytes"
	"encoding/json"
	"encoding/xml"
	"errors"
	"io"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"quoll/jepsen/report"
	"quoll/jepsen/verdict"
)

func sample() *report.Run {
	return &report.Run{
		Target: "quoll", Version: "3.9.5-quoll", Servers: 3, Network: "loopback", Workload: "registers", Seed: 7,
		Command: "quoll jepsen --seed 7", Began: "2026-11-23T08:00:00Z", Harness: "94b5365", Length: 3,
		Verdicts: []report.Verdict{
			{Check: "C-LINW", Means: "Writes happen one by one.", Outcome: "violated", Why: "a stale read"},
			{Check: "C-MONO", Outcome: "holds"},
			{Check: "C-READ", Outcome: "not applicable", Why: "no commits"},
			{Check: "C-SYNC", Outcome: "undecided", Why: "time"},
		},
		Violations: []report.Violation{{
			Check: "C-LINW", Means: "Writes happen one by one.", At: 2.5, Text: "read <v17> although v18 was acknowledged",
			Wrong: "client 3 read v17", Ops: []string{"client 1 & 2"},
			History: []verdict.Operation{{Process: "client 1 & 2", Text: "write v18", End: 1}, {Text: "client 3 read v17", Start: 2, End: 2.5, Culprit: true}},
		}},
		Faults: []report.Fault{
			{Kind: "kill", Servers: []int{2}, Detail: "<the leader>", From: 0.5, To: 1.2},
			{Kind: "loss", From: 2, To: 2, Err: "no netem", Failed: true},
			{Kind: "pause", Servers: []int{1}, From: 2.1, To: 2.5, Err: "late to go on"},
		},
		Never:   []string{"loss: tried 1 times, no netem"},
		Notes:   []string{"clock: at an offset"},
		Kinds:   []string{"kill", "loss"},
		Skipped: []string{"clock: no time namespaces"},
		Figures: report.Figures{Asked: 10, OK: 8, PerSec: 2.7, P50: 1, P99: 20, Max: 30, Gap: 700, GapAt: 0.5, Errors: map[string]int{"NoNode": 1, "unknown": 1}, Late: 6, Unsent: 4, Opened: 12, Expired: 5},
		Seconds: []report.Second{{OK: 5, P50: 1, P99: 2}, {}, {OK: 3, Failed: 1, Unknown: 1, P50: 3, P99: 20}},
		Logs:    []report.Line{{At: 0.7, Server: 1, Text: "<script>alert(1)</script>"}},
		Picture: "<p>a page of its own</p>",
	}
}

// The page says first what failed, has everything that a reader needs and nothing that a browser would have to fetch.
func TestHTML(t *testing.T) {
	var b bytes.Buffer
	require.NoError(t, report.HTML(&b, sample()))
	page := b.String()
	first, command := strings.Index(page, "read &lt;v17&gt; although v18"), strings.Index(page, "quoll jepsen --seed 7")
	require.Positive(t, first)
	require.Less(t, first, command)
	wrong, before := strings.Index(page, "client 3 read v17"), strings.Index(page, "client 1 &amp; 2")
	require.True(t, first < before && before < wrong && wrong < command, "the sub-history follows the sentence, in order")
	require.Equal(t, 2, strings.Count(page, "Writes happen one by one."), "at the violation and in the list of checks")
	require.Contains(t, page, `type="number" value="0"`, "logs begin shortly before it")
	for _, want := range []string{"<title>invalid", "94b5365", "client 1 &amp; 2", "not applicable", "undecided", "no netem", "clock: no time namespaces", "Never took effect in this run: loss: tried 1 times", "700.0 ms", "clock: at an offset", "Enabled faults: kill loss", "12 opened, 5 expired", "6 sent late, 4 due but never sent", "1 NoNode"} {
		require.Contains(t, page, want)
	}
	require.NotContains(t, page, "<script>alert")
	require.NotContains(t, page, "<p>a page of its own", "it is text of an attribute")
	for _, remote := range []string{` src="`, "@import", `<link`} {
		require.NotContains(t, page, remote)
	}
	good := sample()
	good.Violations, good.Verdict = nil, verdict.Valid
	b.Reset()
	require.NoError(t, report.HTML(&b, good))
	require.Contains(t, b.String(), "<title>valid")
}

// The charts are well-formed, with a band for each fault that was done, and only for those.
func TestCharts(t *testing.T) {
	var b bytes.Buffer
	require.NoError(t, report.HTML(&b, sample()))
	charts := strings.Split(b.String(), `<svg class="chart"`)[1:]
	require.Len(t, charts, 2)
	for _, c := range charts {
		svg := "<svg" + c[:strings.Index(c, "</svg>")+len("</svg>")]
		bands := 0
		for d := xml.NewDecoder(strings.NewReader(svg)); ; {
			token, err := d.Token()
			if errors.Is(err, io.EOF) {
				break
			}
			require.NoError(t, err)
			if e, ok := token.(xml.StartElement); ok && e.Name.Local == "rect" && e.Attr[0].Value == "fault" {
				bands++
			}
		}
		require.Equal(t, 2, bands)
	}
}

// A violation links to the faults that began before it and to the logs, and the charts reach its time.
func TestViolationInItsRun(t *testing.T) {
	r := sample()
	r.Violations = []report.Violation{{Check: "C-LINW", At: 19.5}, {Check: "SERVE", At: 10}}
	r.Faults = append(r.Faults, report.Fault{Kind: "halves", From: 12, To: 13})
	require.InDelta(t, 5, r.Begins(), 0, "the earliest violation need not be the first")
	var b bytes.Buffer
	require.NoError(t, report.HTML(&b, r))
	sections := strings.Split(b.String(), `<section class="violation">`)
	links := func(section string) []string {
		return regexp.MustCompile(`#fault-\d+|logs-from="\d+`).FindAllString(section, -1)
	}
	require.Equal(t, []string{`logs-from="14`, "#fault-0", "#fault-2", "#fault-3"}, links(sections[1]))
	require.Equal(t, []string{`logs-from="5`, "#fault-0", "#fault-2"}, links(sections[2]))
	require.Regexp(t, `id="fault-3">12.000 s to 13.000 s</dt><dd>halves`, b.String())
	for _, x := range []string{"97.5%", "50.0%"} {
		require.Equal(t, 2, strings.Count(b.String(), `class="mark" x1="`+x))
	}
}

// What programs read is what people read.
func TestJSON(t *testing.T) {
	var b bytes.Buffer
	require.NoError(t, report.JSON(&b, sample()))
	var back report.Run
	require.NoError(t, json.Unmarshal(b.Bytes(), &back))
	want := sample()
	want.Logs, want.Picture = nil, "" // the page has them
	require.Equal(t, want, &back)
	require.False(t, back.OK())
	require.InDelta(t, 1.5, report.Since(time.Unix(10, 0), time.Unix(11, 5e8)), 1e-9)
}
