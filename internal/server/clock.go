package server

import "time"

// tick is the Replica's unit of time. It bounds how fast an election can be, and is far below any
// limit that an operator sets in units of tickTime.
const tick = 10 * time.Millisecond

const (
	maxCatchUp = 4           // ticks per turn
	maxDelay   = time.Second // a longer delay is a pause of the process
	tickJitter = 2 * tick    // how late a tick can be on a healthy machine
)

// ticks converts d to a number of ticks, at least one.
func ticks(d time.Duration) int { return max(1, int(d/tick)) }

// tickClock converts elapsed time into ticks, in which all timeouts are measured.
type tickClock struct {
	counted time.Time // ticks have been delivered up to here
}

// due returns how many ticks to deliver now. Ticks that a busy machine has delayed are made up a few
// at a time, so that the loop handles messages in between. Those that fell into a pause are dropped:
// clients and peers only seem silent because this process was not listening.
func (c *tickClock) due(now time.Time) int {
	if now.Sub(c.counted) > maxDelay {
		c.counted = now.Add(-tick)
	}
	n := min(now.Sub(c.counted)/tick, maxCatchUp)
	c.counted = c.counted.Add(n * tick)
	return int(n)
}

// backlog returns how many ticks are overdue and may still be made up.
func (c *tickClock) backlog(now time.Time) int {
	if delay := now.Sub(c.counted); delay <= maxDelay {
		return int(delay / tick)
	}
	return 1 // all that is left of a pause
}
