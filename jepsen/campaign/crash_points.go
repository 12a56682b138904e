package campaign

import (
	"context"
	"fmt"
	"slices"
	"time"

	"quoll/jepsen/check"
	"quoll/jepsen/driver"
	"quoll/jepsen/nemesis/crashes"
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

// HasCrashPoints reports whether a list of faults has the group crash-points or all-crash-points,
// or one of their members.
func HasCrashPoints(faults []string) bool {
	return slices.ContainsFunc(faults, func(name string) bool { return isCrashGroup(name) || isCrashPoint(name) })
}

func isCrashGroup(name string) bool { return name == crashPoints || name == crashes.All }

func isCrashPoint(kind string) bool { return slices.Contains(groupKinds[crashes.All], kind) }

// hurriedRate is the rate of requests while a laggard falls several snapshots behind.
const hurriedRate = 300

func (b *execution) hurry(on bool) {
	if on {
		b.clients.RaiseRate(hurriedRate)
	} else {
		b.clients.RaiseRate(0)
	}
}

// auditTimeout limits the reads after a round. The final survey reads what they have missed.
const auditTimeout = 15 * time.Second

// checkPause keeps the checks of a growing history from taking the time of the rounds: after each,
// the next waits so many times as long as it took.
const checkPause = 15

// audit reads the latest writes from every server, before another recovery can repair a server that
// has diverged. If the history has a violation by now, it ends the faults and returns true.
func (b *execution) audit(ctx context.Context) bool {
	reading, cancel := context.WithTimeout(ctx, auditTimeout)
	defer cancel()
	b.clients.Audit(reading)
	if ctx.Err() != nil || time.Now().Before(b.nextCheck) {
		return false
	}

	began := time.Now()
	violations, _ := b.record(b.clients.SoFar()).violations(b.Search)
	b.nextCheck = time.Now().Add(checkPause * time.Since(began))
	b.violated = slices.ContainsFunc(violations, func(v check.Violation) bool { return !v.Undecided })
	if b.violated {
		b.endFaults()
	}
	return b.violated
}

// record returns the part of the run's record that the clients have observed.
func (b *execution) record(o *driver.Outcome) *Record {
	return &Record{
		Target: b.Target.Name, Workload: b.Workload, Seed: b.Seed, Clients: b.Clients, Strict: b.Strict,
		History: o.History, Faults: o.Faults, Checks: b.Checks,
	}
}

// crashRounds lists the rounds that have crashed a server or handed its state over to another
// majority.
func (b *execution) crashRounds() (all []verdict.Crash) {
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
