package nemesis

import (
	"context"
	"slices"
	"time"
)

// behindWrites is how many writes a laggard misses in order to get a snapshot. Servers keep a few
// snapshots' worth of their log for those that lag less.
const behindWrites = 6 * SnapshotWrites

// behindTime is how long it lags before that, if its step did not come in the last attempt. A
// leader may keep its whole log for a while after it has sent a snapshot.
const behindTime = 35 * time.Second

// laggard says what the laggards of a recovery have missed.
type laggard struct {
	writes   int
	retryLag time.Duration // how much longer they lag if the step did not come in the last attempt
	// led means that the first of them was the leader. Its clients still reach it once it is cut
	// off, so it logs writes that nobody else has.
	led bool
}

var (
	briefLaggard   = laggard{writes: phaseWrites}
	deposedLaggard = laggard{writes: phaseWrites, led: true}
	distantLaggard = laggard{writes: behindWrites, retryLag: behindTime}
)

// prepareRecovery lets the pivot and the witnesses commit writes, and then cuts every link. It
// reports whether they committed enough.
func (a *attack) prepareRecovery(r *round, lag laggard) (c cast, ok bool) {
	order := a.leaderFirst()
	if lag.led {
		if !a.ensureLeads(order) {
			return cast{}, false
		}
		order = withLaggingLeader(order)
	}

	c = newCast(order)
	a.connect(c.pivot, c.witnesses)
	if r.absences > 0 {
		a.sleep(a.ctx, lag.retryLag)
	}
	if !a.commit(lag.writes) {
		return cast{}, false
	}
	a.breakUp(c.pivot, c.witnesses)
	return c, true
}

// withLaggingLeader returns an order in whose cast the first server is the first laggard.
func withLaggingLeader(order []int) []int {
	order = slices.Clone(order)
	first := len(newCast(order).pivot)
	order[0], order[first] = order[first], order[0]
	return order
}

// ensureLeads makes the first server the leader, unless a probe has found that it is. Without one,
// it takes a recovery in which only the pivot has the newest history. It reports success.
func (a *attack) ensureLeads(order []int) bool {
	if leader, err := a.target.Leader(a.ctx); err == nil && leader == order[0] {
		return true
	}
	c := newCast(order)
	a.connect(c.pivot, c.witnesses)
	if !a.commit(phaseWrites) {
		return false
	}
	a.breakUp(c.pivot, c.witnesses)
	a.connect(c.pivot, c.laggards)
	return a.commit(phaseWrites)
}

// commit reports whether the servers that are connected commit some writes.
func (a *attack) commit(writes int) bool {
	if writes > phaseWrites && a.Hurry != nil {
		a.Hurry(true)
		defer a.Hurry(false)
	}
	return a.awaitWhileWriting(nil, a.written(writes))
}

// breakUp cuts every link, until the servers of a majority have noticed. Meanwhile their leader
// logs writes that it cannot commit.
func (a *attack) breakUp(majority ...[]int) {
	a.cutAll()
	ctx, cancel := context.WithTimeout(a.ctx, a.Election)
	defer cancel()
	for _, s := range slices.Concat(majority...) {
		for a.target.Mode(ctx, s) != "" && a.sleep(ctx, 4*servingPoll) {
		}
	}
}
