package nemesis

import (
	"context"
	"slices"
	"time"

	"quoll/internal/harness/crashes"
)

// behindWrites is how many writes a laggard misses in order to get a snapshot. Servers keep a few
// snapshots' worth of their log for those that lag less.
const behindWrites = 6 * SnapshotWrites

// behindTime is how long it lags before that, if its step did not come in the last attempt. A
// leader may keep its whole log for a while after it has sent a snapshot.
const behindTime = 35 * time.Second

// prepareRecovery lets the pivot and the witnesses commit writes, and then cuts every link. The
// kind of the round says what sort of laggard that leaves.
func (a *attack) prepareRecovery(r *round) cast {
	order, writes := a.leaderFirst(), phaseWrites
	switch r.kind {
	case countDeposed, crashes.Deposed:
		// Its clients still reach the leader once it is cut off, so it logs writes that nobody else
		// has.
		a.ensureLeads(order)
		order = withLaggingLeader(order)
	case countBehind, crashes.Behind:
		writes = behindWrites
	}

	c := newCast(order)
	a.connect(c.pivot, c.witnesses)
	if r.kind == crashes.Behind && r.absences > 0 {
		a.sleep(a.ctx, behindTime)
	}
	a.commit(writes)
	a.breakUp(c.pivot, c.witnesses)
	return c
}

// withLaggingLeader returns an order in whose cast the first server is the first laggard.
func withLaggingLeader(order []int) []int {
	order = slices.Clone(order)
	laggard := len(newCast(order).pivot)
	order[0], order[laggard] = order[laggard], order[0]
	return order
}

// ensureLeads makes the first server the leader, unless a probe has found that it is. Without one,
// it takes a recovery in which only the pivot has the newest history.
func (a *attack) ensureLeads(order []int) {
	if leader, err := a.target.Leader(a.ctx); err == nil && leader == order[0] {
		return
	}
	c := newCast(order)
	a.connect(c.pivot, c.witnesses)
	a.commit(phaseWrites)
	a.breakUp(c.pivot, c.witnesses)
	a.connect(c.pivot, c.laggards)
	a.commit(phaseWrites)
}

// commit waits until the servers that are connected have committed some writes.
func (a *attack) commit(writes int) {
	if writes > phaseWrites && a.Hurry != nil {
		a.Hurry(true)
		defer a.Hurry(false)
	}
	if !a.awaitWhileWriting(nil, a.written(writes)) {
		a.unconfirmed, a.spoiled = "a bare majority committed too few writes", true
	}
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
