package table

import (
	"fmt"
	"maps"
	"math"
	"slices"

	"golang.org/x/perf/benchmath"

	"quoll/cmd/internal/bench/measure"
)

const confidence = 0.95

// Rounds holds one system's reports of a workload, in order. The systems take turns within a round,
// so reports with the same index were measured under similar conditions.
type Rounds []*measure.Report

// Metric selects a figure from a report.
type Metric func(*measure.Report) float64

// Rate is the Metric for operations per second.
func Rate(r *measure.Report) float64 { return r.Total.Rate }

// P99 is the Metric for the 99th percentile of latency.
func P99(r *measure.Report) float64 { return r.Total.Latency.P99 }

// Median returns the median of m, or 0 if there are no rounds.
func (r Rounds) Median(m Metric) float64 {
	if len(r) == 0 {
		return 0
	}
	values := make([]float64, len(r))
	for i, report := range r {
		values[i] = m(report)
	}
	return summarize(values).Center
}

// Ratio is the median of the ratios between two systems within each round. Unlike a ratio of
// medians, it is unaffected by changes in the machine's speed between rounds.
type Ratio struct {
	Median float64 `json:"median"`
	// Low and High bound the median's 95% confidence interval. They are 0 with fewer than six rounds.
	Low  float64 `json:"low,omitempty"`
	High float64 `json:"high,omitempty"`
}

// Relative returns m relative to base, over the rounds in which base has a figure. It returns the
// zero Ratio if there are none.
func (r Rounds) Relative(base Rounds, m Metric) Ratio {
	var ratios []float64
	for i := range min(len(r), len(base)) {
		if divisor := m(base[i]); divisor > 0 {
			ratios = append(ratios, m(r[i])/divisor)
		}
	}
	if len(ratios) == 0 {
		return Ratio{}
	}
	s := summarize(ratios)
	// Of two middle ratios, only the geometric mean treats both systems alike.
	slices.Sort(ratios)
	s.Center = math.Sqrt(ratios[(len(ratios)-1)/2] * ratios[len(ratios)/2])
	if math.IsInf(s.Hi-s.Lo, 0) {
		return Ratio{Median: s.Center}
	}
	return Ratio{Median: s.Center, Low: s.Lo, High: s.Hi}
}

func summarize(values []float64) benchmath.Summary {
	return benchmath.AssumeNothing.Summary(benchmath.NewSample(values, &benchmath.DefaultThresholds), confidence)
}

// String formats the ratio for a table cell.
func (r Ratio) String() string {
	switch {
	case r == Ratio{}:
		return "-"
	case r.High == 0:
		return fmt.Sprintf("%.2fx", r.Median)
	}
	return fmt.Sprintf("%.2fx (%.2f-%.2f)", r.Median, r.Low, r.High)
}

// SetRounds records each system's median of m in a row, and Quoll's Ratios to ZooKeeper and the
// baseline if there were several rounds. It ignores rows that were not selected.
func (r *Result) SetRounds(name string, all map[System]Rounds, m Metric) {
	for _, s := range append([]System{Baseline}, systems...) {
		if len(all[s]) > 0 {
			r.Set(name, s, all[s].Median(m))
		}
	}
	if row := r.Row(name); row != nil && len(all[Quoll]) > 1 {
		row.Paired = all[Quoll].Relative(all[ZooKeeper], m)
		row.PairedBaseline = all[Quoll].Relative(all[Baseline], m)
	}
}

// SetTimes is like SetRounds for times in ms that come without a report. The row's note lists them.
func (r *Result) SetTimes(name string, times map[System][]float64) {
	all := map[System]Rounds{}
	for _, s := range slices.Sorted(maps.Keys(times)) {
		for _, ms := range times[s] {
			all[s] = append(all[s], &measure.Report{LongestGap: ms})
		}
		r.Note(name, "%s, by round: %.0f ms", s, times[s])
	}
	r.SetRounds(name, all, func(report *measure.Report) float64 { return report.LongestGap })
}
