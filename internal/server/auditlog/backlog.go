package auditlog

import (
	"time"

	"quoll/transport/fourletter"
)

// This file makes writes wait for an output that is slow or fails, and reports that they do.

const (
	reportedDelay = time.Second // a shorter one is ordinary backpressure
	reportPeriod  = time.Minute
)

// spareDeletions is how many records of ephemeral znodes may wait beyond the most that the tree has
// held. It covers the creates that were in flight when the output stalled.
const spareDeletions = 100_000

// deletionLimit bounds the records of ephemeral znodes, for which nobody can be made to wait: other
// servers' clients go on creating them, and sessions must end. Those servers log the same deletions.
// The znodes that existed when the output stalled always fit.
type deletionLimit struct {
	mostEphemerals int
	queued         int // since the log was last found not to be behind
	dropped        int // since the last report
}

// admit reports whether one more record may be queued.
func (d *deletionLimit) admit(behind bool) bool {
	switch {
	case !behind:
		d.queued = 0
	case d.queued >= d.mostEphemerals+spareDeletions:
		d.dropped++
		return false
	}
	d.queued++
	return true
}

// Behind reports whether writes must wait for the output.
func (l *Log) Behind() bool { return l != nil && l.out.Behind() }

// Await blocks while the log is Behind. It reports false after timeout, or when end or otherEnd is
// closed.
func (l *Log) Await(timeout time.Duration, end, otherEnd <-chan struct{}) bool {
	return l == nil || l.out.Await(timeout, end, otherEnd)
}

// Stall describes why writes are waiting, or returns nil if they are not.
func (l *Log) Stall() *fourletter.AuditStall {
	if !l.Behind() {
		return nil
	}
	b := l.out.Backlog()
	delay := time.Since(b.Since)
	if b.Records == 0 || (b.Err == nil && delay < reportedDelay) {
		return nil
	}
	stall := &fourletter.AuditStall{Output: l.output, Records: b.Records, DelayMs: delay.Milliseconds()}
	if b.Err != nil {
		stall.Error = b.Err.Error()
	}
	return stall
}

// Tick logs a stall once per reportPeriod, and its end. Only the event loop calls it.
func (l *Log) Tick(now time.Time) {
	if l == nil {
		return
	}
	if l.stalled && !l.Behind() {
		l.stalled = false
		l.deletions.queued = 0
		l.logger.Info("the audit log has caught up, and writes continue", "output", l.output)
	}
	if now.Sub(l.reported) < reportPeriod {
		return
	}
	if s := l.Stall(); s != nil {
		l.stalled, l.reported = true, now
		l.logger.Error("writes are waiting for the audit log", "output", s.Output, "why", s.Cause(),
			"records", s.Records, "remedy", fourletter.AuditRemedy)
	}
	if l.reportDropped() {
		l.reported = now
	}
}

// reportDropped logs how many records the deletionLimit has dropped, and reports whether it did.
func (l *Log) reportDropped() bool {
	n := l.deletions.dropped
	if n > 0 {
		l.deletions.dropped = 0
		l.logger.Error("the audit log omits ephemeral znodes of other servers' clients: see those servers' audit logs",
			"output", l.output, "records", n)
	}
	return n > 0
}
