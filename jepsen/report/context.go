package report

import (
	"math"
	"slices"
)

// logLead is how many seconds before a violation the log view opens. Its cause is usually older.
const logLead = 5

// linkedFaults is how many of the faults before a violation it links to.
const linkedFaults = 5

func logsBegin(v Violation) float64 { return math.Max(0, math.Floor(v.At)-logLead) }

// violationContext places a violation in its run.
type violationContext struct {
	Run       *Run
	At        float64
	LogsBegin float64
	Faults    []int // indices in Run.Faults of the latest that began before it, in order
	Earlier   int   // how many more did
}

func (r *Run) contextOf(v Violation) violationContext {
	var before []int
	for i, f := range r.Faults {
		if !f.Failed && f.From <= v.At {
			before = append(before, i)
		}
	}
	earlier := max(0, len(before)-linkedFaults)
	return violationContext{Run: r, At: v.At, LogsBegin: logsBegin(v), Faults: before[earlier:], Earlier: earlier}
}

// Begins returns the second at which the log view opens: a few before the earliest violation.
func (r *Run) Begins() float64 {
	var all []float64
	for _, v := range r.Violations {
		all = append(all, logsBegin(v))
	}
	if all == nil {
		return 0
	}
	return slices.Min(all)
}
