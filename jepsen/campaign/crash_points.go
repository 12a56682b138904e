package campaign

import (
	"context"
	"fmt"
	"slices"
	"strings"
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

// stepCounts returns after how many steps a server crashed, and how many there are.
func (r *Result) stepCounts() (reached, total int) {
	for _, c := range r.steps {
		reached += len(c.Reached)
		total += len(c.Reached) + len(c.Missed)
	}
	return reached, total
}

// stepless returns the reason, if any, why a run with the group crash-points proves nothing.
func (r *Result) stepless() []string {
	switch reached, total := r.stepCounts(); {
	case reached > 0 || !slices.Contains(r.Options.Nemesis, crashPoints):
		return nil
	case total > 0:
		return []string{fmt.Sprintf("crashed after 0 of %d steps: increase --for, or leave it out", total)}
	}
	return []string{"crashed after no step: none was counted, because the run was too short or the servers " +
		"made no fsync, rename, truncation or deletion in their data directories"}
}

// stepCoverage says after which steps a server crashed, and after which none did.
func (r *Result) stepCoverage() (tested, untested []string) {
	reached, total := r.stepCounts()
	if total == 0 {
		return nil, nil
	}
	tested = []string{fmt.Sprintf("crashed after %d of %d steps", reached, total)}
	for _, c := range r.steps {
		if c.Reached != nil {
			tested = append(tested, c.What+" after "+strings.Join(c.Reached, ", "))
		}
		if c.Missed != nil {
			untested = append(untested, c.What+" after "+strings.Join(c.Missed, ", "))
		}
	}
	inRecovery := func(c nemesis.Coverage) bool { return c.InRecovery }
	if r.Options.Servers > 1 && !slices.ContainsFunc(r.steps, inRecovery) {
		untested = append(untested, "a crash during a recovery (fault crash-follower; needs three servers and a network)")
	}
	return tested, untested
}
