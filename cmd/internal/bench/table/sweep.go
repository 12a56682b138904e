package table

import (
	"fmt"
	"math"
	"strings"

	"github.com/dustin/go-humanize"

	"quoll/cmd/internal/bench/measure"
)

// SweepRow names the runs with a growing number of synchronous clients. They have a plot, not a row.
const SweepRow = "sweep"

// Sizes of the plot, in pixels.
const (
	sweepHeight = 380
	plotTop     = 40
	plotHeight  = 280
	plotLeft    = 70 // within each half of the image
	plotWidth   = 400
)

// curve is the sweep of one system.
type curve struct {
	name, colour, dashes string
	reports              []*measure.Report
}

// sweepCurves returns the curves that have points. A run without a completed write has no place on
// a logarithmic axis.
func (r *Result) sweepCurves() (all []curve) {
	styles := map[System]curve{
		Quoll:     {name: "Quoll", colour: quollColour, dashes: "none"},
		ZooKeeper: {name: "ZooKeeper", colour: zooKeeperColour, dashes: "7 4"},
		Etcd:      {name: "etcd", colour: "#666666", dashes: "2 3"},
	}
	for _, system := range systems {
		c := styles[system]
		for _, run := range r.Runs {
			if t := &run.Report.Total; run.Row == SweepRow && run.System == system && t.Rate > 0 && t.Latency.P99 > 0 {
				c.reports = append(c.reports, run.Report)
			}
		}
		if len(c.reports) > 0 {
			all = append(all, c)
		}
	}
	return all
}

// Sweep plots throughput and p99 latency against the number of synchronous clients, as SVG.
func (r *Result) Sweep() string {
	var b strings.Builder
	beginSVG(&b, sweepHeight)
	if curves := r.sweepCurves(); len(curves) > 0 {
		plot(&b, plotLeft, "Writes per second (higher is better)", curves, func(p *measure.Report) float64 { return p.Total.Rate })
		plot(&b, chartWidth/2+plotLeft, "p99 latency in ms (lower is better)", curves, func(p *measure.Report) float64 { return p.Total.Latency.P99 })
	}
	b.WriteString("</svg>\n")
	return b.String()
}

// plot draws one value of all curves on logarithmic axes.
func plot(b *strings.Builder, left float64, title string, curves []curve, value func(*measure.Report) float64) {
	xs, ys := scale{1 / 1.25, 1.25}, scale{math.Inf(1), 0}
	for _, c := range curves {
		for _, p := range c.reports {
			xs.high = max(xs.high, float64(p.Conns)*1.25)
			ys = scale{min(ys.low, value(p)/1.5), max(ys.high, value(p)*1.5)}
		}
	}
	x := func(v float64) float64 { return left + xs.part(v)*plotWidth }
	y := func(v float64) float64 { return plotTop + (1-ys.part(v))*plotHeight }
	fmt.Fprintf(b, `<text x="%.0f" y="%d" font-weight="bold">%s</text>`+"\n", left, plotTop-14, title)
	fmt.Fprintf(b, `<text x="%.0f" y="%d" text-anchor="middle">synchronous clients</text>`+"\n", left+plotWidth/2, plotTop+plotHeight+38)
	for _, v := range xs.ticks() {
		fmt.Fprintf(b, `<path d="M%.1f %dv%d" stroke="#e6e6e6"/><text x="%.1f" y="%d" text-anchor="middle">%s</text>`+"\n",
			x(v), plotTop, plotHeight, x(v), plotTop+plotHeight+18, tickText(v))
	}
	for _, v := range ys.ticks() {
		fmt.Fprintf(b, `<path d="M%.0f %.1fh%d" stroke="#e6e6e6"/><text x="%.0f" y="%.1f" text-anchor="end">%s</text>`+"\n",
			left, y(v), plotWidth, left-6, y(v)+4, tickText(v))
	}
	for i, c := range curves {
		stroke := fmt.Sprintf(`fill="none" stroke="%s" stroke-width="2" stroke-dasharray="%s"`, c.colour, c.dashes)
		var points []string
		for _, p := range c.reports {
			px, py := x(float64(p.Conns)), y(value(p))
			points = append(points, fmt.Sprintf("%.1f,%.1f", px, py))
			fmt.Fprintf(b, `<circle cx="%.1f" cy="%.1f" r="3" fill="%s"><title>%s, %d clients: %s</title></circle>`+"\n",
				px, py, c.colour, c.name, p.Conns, figure(value(p)))
		}
		fmt.Fprintf(b, `<polyline points="%s" %s/>`+"\n", strings.Join(points, " "), stroke)
		top := plotTop + 14 + 16*i
		fmt.Fprintf(b, `<path d="M%.0f %dh24" %s/><text x="%.0f" y="%d">%s</text>`+"\n", left+16, top, stroke, left+46, top+4, c.name)
	}
}

func tickText(v float64) string {
	if v < 1 {
		return fmt.Sprintf("%.1g", v)
	}
	return humanize.Comma(int64(math.Round(v)))
}
