package report

import (
	_ "embed" // for the template
	"fmt"
	"html/template"
	"io"
	"math"
	"strings"
)

// HTML writes the report of a run as a single page.
func HTML(w io.Writer, r *Run) error {
	rest, err := render("run", r)
	if err != nil {
		return err
	}
	summary := r.Summary()
	for i, v := range r.Violations {
		summary.Violations[i].Context, err = render("context", r.contextOf(v))
		if err != nil {
			return err
		}
	}
	return summary.WriteHTML(w, rest)
}

// render executes a template of run.html.
func render(name string, data any) (template.HTML, error) {
	var b strings.Builder
	err := appendix.ExecuteTemplate(&b, name, data)
	return template.HTML(b.String()), err // escaped by the template
}

//go:embed run.html
var appendixSource string

//go:embed report.js
var script string

// appendix is what a run adds to the page of its verdict: availability, faults and logs.
var appendix = template.Must(template.New("run").Funcs(template.FuncMap{
	"throughput": throughput, "latency": latency, "s": func(v float64) string { return fmt.Sprintf("%.3f s", v) },
	"ms": func(v float64) string { return fmt.Sprintf("%.1f ms", v) }, "names": names, "victims": victims,
	"script": func() template.JS { return template.JS(script) },
}).Parse(appendixSource))

// names returns the names of Maelstrom nodes, and otherwise the servers' numbers after a prefix.
func names(r *Run, prefix string, servers ...int) string {
	var all []string
	for _, s := range servers {
		if s >= 1 && s <= len(r.Nodes) {
			all = append(all, r.Nodes[s-1])
		} else {
			all = append(all, fmt.Sprint(prefix, s))
		}
	}
	return strings.Join(all, " ")
}

func victims(r *Run, f Fault) string { return names(r, "", f.Servers...) }

// A chart has a fixed height in pixels and positions in percent of its width, so that its labels
// stay legible on a narrow screen.
const (
	chartHeight = 170.0
	axisHeight  = 18.0
	maxTicks    = 6
)

// chart is an SVG under construction.
type chart struct {
	b       strings.Builder
	run     *Run
	seconds float64
}

func (c *chart) x(s float64) float64 { return 100 * s / c.seconds }

func newChart(r *Run, label string) *chart {
	c := &chart{run: r, seconds: math.Max(1, float64(len(r.Seconds)))}
	for _, v := range r.Violations { // the final reads follow the workload
		c.seconds = math.Max(c.seconds, math.Floor(v.At)+1)
	}
	fmt.Fprintf(&c.b, `<svg class="chart" width="100%%" height="%.0f" role="img" aria-label="%s">`, chartHeight+axisHeight, label)
	for _, f := range r.Faults {
		if f.Failed {
			continue // a band would blame it for what it did not do
		}
		from, to := math.Max(0, f.From), math.Min(f.To, c.seconds)
		fmt.Fprintf(&c.b, `<rect class="fault" x="%.2f%%" width="%.2f%%" height="%.0f"><title>%s</title></rect>`,
			c.x(from), math.Max(0.3, c.x(to-from)), chartHeight, template.HTMLEscapeString(f.Kind+" "+victims(r, f)+" "+f.Detail))
	}
	for s := 0.0; c.x(s) < 90; s += math.Ceil(c.seconds / maxTicks) {
		fmt.Fprintf(&c.b, `<text x="%.2f%%" y="%.0f">%.0f s</text>`, c.x(s), chartHeight+axisHeight-4, s)
	}
	return c
}

func (c *chart) gridLine(y, value float64) {
	fmt.Fprintf(&c.b, `<line class="grid" x2="100%%" y1="%.1f" y2="%.1f"/><text y="%.1f">%.0f</text>`, y, y, y-3, value)
}

// markViolations draws a line at each violation, or one for several that it could not tell apart.
func (c *chart) markViolations() {
	marked := map[string]bool{}
	for _, v := range c.run.Violations {
		x := fmt.Sprintf("%.1f%%", c.x(math.Max(0, v.At)))
		if !marked[x] {
			marked[x] = true
			fmt.Fprintf(&c.b, `<line class="mark" x1="%s" x2="%[1]s" y2="%.0f"><title>%s violated at %.3f s</title></line>`,
				x, chartHeight, template.HTMLEscapeString(v.Check), v.At)
		}
	}
}

func (c *chart) done() template.HTML {
	c.markViolations()
	c.b.WriteString("</svg>")
	return template.HTML(c.b.String()) // made of numbers and of text that is escaped above
}

func throughput(r *Run) template.HTML {
	c := newChart(r, "Replies per second")
	most := 1.0
	for _, s := range r.Seconds {
		most = math.Max(most, float64(s.OK+s.Failed+s.Unknown))
	}
	const top = 16
	c.gridLine(top, most)
	for i, s := range r.Seconds {
		y := chartHeight
		for _, part := range []struct {
			n     int
			color string
		}{{s.OK, "good"}, {s.Failed, "maybe"}, {s.Unknown, "bad"}} {
			h := float64(part.n) * (chartHeight - top) / most
			y -= h
			fmt.Fprintf(&c.b, `<rect x="%.2f%%" y="%.1f" width="%.2f%%" height="%.1f" style="fill:var(--%s)"/>`,
				c.x(float64(i)), y, c.x(0.9), h, part.color)
		}
	}
	return c.done()
}

func latency(r *Run) template.HTML {
	c := newChart(r, "Latency")
	const least, decades = 0.1, 5.0 // from 0.1 ms to 10 s
	y := func(ms float64) float64 {
		return chartHeight * (1 - math.Min(1, math.Log10(math.Max(ms, least)/least)/decades))
	}
	for ms := 1.0; ms <= 1000; ms *= 10 {
		c.gridLine(y(ms), ms)
	}
	segment := func(i int, before, ms float64, color string) {
		from := float64(i) - 0.5
		if before == 0 { // no reply in the previous second
			from, before = float64(i), ms
		}
		if ms > 0 {
			fmt.Fprintf(&c.b, `<line x1="%.2f%%" y1="%.1f" x2="%.2f%%" y2="%.1f" style="stroke:var(--%s);stroke-width:1.5"/>`,
				c.x(from), y(before), c.x(float64(i)+0.5), y(ms), color)
		}
	}
	var before Second
	for i, s := range r.Seconds {
		segment(i, before.P50, s.P50, "blue")
		segment(i, before.P99, s.P99, "purple")
		before = s
	}
	return c.done()
}
