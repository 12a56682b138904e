package campaign

import (
	"context"
	"fmt"
	"slices"
	"time"

	"quoll/jepsen/check"
	"quoll/jepsen/driver"
	"quoll/jepsen/nemesis"
	"quoll/jepsen/verdict"
)

// The defaults of a run with crash points.
const (
	// CrashPointsWorkload never overwrites anything, so no write hides the loss of an earlier one.
	CrashPointsWorkload = "set"
	// CrashPointsRate lets a server that has lagged for a round catch up without a snapshot.
	CrashPointsRate = 30
	// CrashPointsDuration limits a run with Options.StopEarly.
	CrashPointsDuration = 10 * time.Minute
)

// HasCrashPoints reports whether a list of faults has the group crash-points or one of its members.
func HasCrashPoints(faults []string) bool {
	return slices.ContainsFunc(faults, func(name string) bool { return name == crashPoints || isCrashPoint(name) })
}

func isCrashPoint(kind string) bool { return slices.Contains(nemesis.CrashPoints(), kind) }

// auditTimeout limits the reads after a round. The final survey reads what they have missed.
const auditTimeout = 15 * time.Second

// checkPause keeps the checks of a growing history from taking the time of the rounds: after each,
// the next waits so many times as long as it took.
const checkPause = 15

// audit reads the latest writes from every server, before another recovery can repair a server that
// has diverged. If the run is to stop early, it reports whether the history has a violation by now.
func (b *execution) audit(ctx context.Context) bool {
	reading, cancel := context.WithTimeout(ctx, auditTimeout)
	defer cancel()
	b.clients.Audit(reading)
	if !b.StopEarly || ctx.Err() != nil || time.Now().Before(b.nextCheck) {
		return false
	}

	began := time.Now()
	violations, _ := b.record(b.clients.SoFar()).violations(b.Search)
	b.nextCheck = time.Now().Add(checkPause * time.Since(began))
	return slices.ContainsFunc(violations, func(v check.Violation) bool { return !v.Undecided })
}

// record returns the part of the run's record that the clients have observed.
func (b *execution) record(o *driver.Outcome) *Record {
	return &Record{
		Target: b.Target.Name, Workload: b.Workload, Seed: b.Seed, Clients: b.Clients, Strict: b.Strict,
		History: o.History, Faults: o.Faults, Checks: b.Checks,
	}
}

// crashes lists the rounds that have crashed a server or handed its state over to another majority.
func (b *execution) crashes() (all []verdict.Crash) {
	for i := range b.res.Faults {
		if f := &b.res.Faults[i]; !f.HandedOver.IsZero() {
			all = append(all, verdict.Crash{
				At:   f.HandedOver.Sub(b.res.Outcome.Began).Seconds(),
				Text: b.withNodeNames(fmt.Sprintf("server %d, %s", f.Servers[0], f.Detail)),
			})
		}
	}
	return all
}

// crashesBefore returns the crashes that precede a violation.
func (r *Record) crashesBefore(v *check.Violation) []verdict.Crash {
	return slices.DeleteFunc(slices.Clone(r.Crashes), func(c verdict.Crash) bool { return c.At > float64(v.At.At)/1e6 })
}
