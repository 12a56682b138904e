package verdict

import (
	_ "embed" // for the page template
	"fmt"
	"html/template"
	"io"
	"slices"
	"strings"
)

const (
	pageViolations = 10
	pageOperations = 60 // per violation
)

//go:embed page.html
var pageSource string

// WriteHTML writes the report as a self-contained page. The appendix follows the checks, and may use
// the styles in page.html.
func (r *Report) WriteHTML(w io.Writer, appendix template.HTML) error {
	data := struct {
		*Report
		Headline  string
		Timelines []timeline
		Omitted   int
		Appendix  template.HTML
	}{Report: r, Headline: r.headline(), Appendix: appendix}
	// Every violated check gets a timeline before any gets a second one.
	var first, rest []Violation
	for _, v := range r.Violations {
		if slices.ContainsFunc(first, func(f Violation) bool { return f.Check == v.Check }) {
			rest = append(rest, v)
		} else {
			first = append(first, v)
		}
	}
	for _, v := range slices.Concat(first, rest[:min(len(rest), max(0, pageViolations-len(first)))]) {
		data.Timelines = append(data.Timelines, r.timeline(v))
	}
	data.Omitted = len(r.Violations) - len(data.Timelines)
	// Parsed here, because a package variable would link the parser into the lab.
	page := template.New("page").Funcs(template.FuncMap{"firstLine": firstLine, "otherLines": otherLines})
	return template.Must(page.Parse(pageSource)).Execute(w, data)
}

func firstLine(text string) string {
	first, _, _ := strings.Cut(text, "\n")
	return first
}

func otherLines(text string) string {
	_, others, _ := strings.Cut(text, "\n")
	return strings.TrimRight(others, "\n")
}

// timeline is a violation laid out as one bar per operation.
type timeline struct {
	Violation
	Means   string
	Bars    []bar
	Omitted int
	Guides  []float64 // where the culprits start
}

// bar positions an operation, in percent of the timeline's width.
type bar struct {
	Operation
	Span        string
	Crash       bool
	Left, Width float64
}

// crashProcess stands for the injected faults in a timeline.
const crashProcess = "nemesis"

// withCrashes returns the operations with an instant for each crash between them.
func withCrashes(operations []Operation, crashes []Crash) []Operation {
	operations = slices.Clone(operations)
	for _, c := range crashes {
		i := slices.IndexFunc(operations, func(o Operation) bool { return o.Start > c.At })
		if i < 0 {
			i = len(operations)
		}
		operations = slices.Insert(operations, i, Operation{Process: crashProcess, Text: c.Text, Start: c.At, End: c.At})
	}
	return operations
}

// timeline spaces the starts and ends evenly. Only their order matters to the proof, and to scale a
// fast read would be invisible next to a write that timed out.
func (r *Report) timeline(v Violation) timeline {
	shown := excerpt(v.History, pageOperations)
	t := timeline{Violation: v, Omitted: len(v.History) - len(shown)}
	shown = withCrashes(shown, latest(v.Crashes))
	if i := slices.IndexFunc(r.Checks, func(c Check) bool { return c.Check == v.Check }); i >= 0 {
		t.Means = r.Checks[i].Means
	}
	var times []float64
	for _, o := range shown {
		times = append(times, o.Start)
		if !o.Indeterminate {
			times = append(times, o.End)
		}
	}
	slices.Sort(times)
	times = slices.Compact(times)
	step := 100 / float64(len(times)+1)
	x := func(at float64) float64 {
		i, _ := slices.BinarySearch(times, at)
		return step * float64(i+1)
	}
	for _, o := range shown {
		left, right := x(o.Start)-step/8, 100.0
		if !o.Indeterminate {
			right = x(max(o.Start, o.End)) + step/8
		}
		b := bar{o, r.span(o), len(v.Crashes) > 0 && o.Process == crashProcess, left, right - left}
		if b.Crash {
			b.Span = fmt.Sprintf("at %.6f s", o.Start)
		}
		t.Bars = append(t.Bars, b)
		if o.Culprit {
			t.Guides = append(t.Guides, left)
		}
	}
	return t
}
