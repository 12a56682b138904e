package replica

// Timeouts count ticks, and a process that is paused or starved loses some, or gets them late. That
// is right for its own verdicts, because it was not listening meanwhile. It is wrong where another
// server measures the same period, so the host also reports how its ticks differ from real time.

// realTime is what the host has reported. Its zero value stands for ticks that are always on time.
type realTime struct {
	nowMs   int64 // see MonotonicClock
	dueTick int64 // the last tick that has fallen due, even if it has not been delivered
}

// MonotonicClock sets the time on the clock of Report. A host that can lose ticks calls it before
// each turn's inputs, and before it calls ClientIdle.
func (p *Replica) MonotonicClock(nowMs int64) { p.real.nowMs = nowMs }

// TickBacklog sets the number of ticks that are overdue, and that the host will still deliver. A host
// that makes up ticks calls it before each turn's inputs.
func (p *Replica) TickBacklog(ticks int) { p.real.dueTick = p.now + int64(ticks) }

// dueTick returns the tick from which to measure a period that must last in real time. Measured
// from p.now, it would be short by the backlog.
func (p *frontend) dueTick() int64 { return max(p.now, p.real.dueTick) }

// ticksSince returns the time on the monotonic clock since ms, in ticks.
func (p *frontend) ticksSince(ms int64) int64 { return (p.real.nowMs - ms) / p.cfg.TickMs }
