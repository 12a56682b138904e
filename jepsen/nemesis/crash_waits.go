package nemesis

import (
	"context"
	"time"
)

// await reports whether done became true within the limit. It asks regularly, and whenever wake
// receives.
func (a *attack) await(limit time.Duration, wake <-chan struct{}, done func() bool) bool {
	ctx, cancel := context.WithTimeout(a.ctx, limit)
	defer cancel()
	tick := time.NewTicker(servingPoll)
	defer tick.Stop()
	for !done() {
		select {
		case <-ctx.Done():
			return false
		case <-wake:
		case <-tick.C:
		}
	}
	return true
}

// awaitWhileWriting is like await, but gives up only if no write succeeds within roundLimit. A slow
// server then gets as far as a fast one.
func (a *attack) awaitWhileWriting(wake <-chan struct{}, done func() bool) bool {
	for !done() {
		progress := a.written(1)
		if !a.await(a.roundLimit(), wake, func() bool { return done() || progress() }) || a.ctx.Err() != nil {
			return false
		}
	}
	return true
}

// roundLimit is how long one phase of a round may take. Exceeding it is no violation.
func (n *Nemesis) roundLimit() time.Duration { return 5*n.Hold + 2*n.Startup }

// written returns a function that reports whether so many more writes have succeeded.
func (n *Nemesis) written(more int) func() bool {
	if n.Writes == nil {
		return func() bool { return false }
	}
	goal := n.Writes() + more
	return func() bool { return n.Writes() >= goal }
}

// phaseWrites is how many writes each majority of a round commits.
const phaseWrites = 10

func (a *attack) awaitWrites() bool { return a.await(a.roundLimit(), nil, a.written(phaseWrites)) }
