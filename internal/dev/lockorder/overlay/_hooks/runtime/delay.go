package runtime

// This file delays goroutines at random, before and after they take a lock.
//
// A visit to a call site belongs to a tier, by the time since the site's previous visit. Each tier
// may sleep for a fixed share of real time. The few visits to rare sites thus divide a large share,
// and the many to hot sites a small one. The shares add up to a half, so even a program whose
// goroutines all wait for each sleeper keeps about half of its speed.

import "internal/runtime/atomic"

// Durations are in nanoseconds.
const (
	lockOrderMillisecond   = 1_000_000
	lockOrderShortestSleep = 20_000

	// A tier stops sleeping when it needs this long to earn the sleep that it has already had.
	lockOrderCredit = 1000 * lockOrderMillisecond

	// A sleep that ends later than this is not the cause: the process was stopped or starved.
	lockOrderLongestOverrun = 5 * lockOrderMillisecond

	lockOrderSleepOdds = 4   // a tier without debt sleeps at one in this many visits
	lockOrderYieldOdds = 256 // one in this many of the other visits yields
)

type lockOrderTier struct {
	gap       int64 // the least time since the site's previous visit
	percent   int64 // of real time
	doublings int64 // of the shortest sleep, to get the longest
	paidAt    atomic.Int64
}

var lockOrderTiers = [...]lockOrderTier{
	{gap: 1000 * lockOrderMillisecond, percent: 18, doublings: 11}, // up to 41 ms
	{gap: 100 * lockOrderMillisecond, percent: 16, doublings: 11},
	{gap: 10 * lockOrderMillisecond, percent: 10, doublings: 10},
	{gap: lockOrderMillisecond, percent: 4, doublings: 8},
	{gap: 0, percent: 2, doublings: 6},
}

var (
	lockOrderDelaying bool
	lockOrderSeed     uint64
	lockOrderVisits   [1 << 16]atomic.Int64 // the time of the last visit, by the hash of the site
)

func init() {
	seed := gogetenv("LOCKORDER_DELAY")
	for i := range len(seed) {
		lockOrderSeed = lockOrderMix(lockOrderSeed, uint64(seed[i]))
	}
	lockOrderDelaying = seed != ""
}

// delay usually does nothing. The site includes its callers, so that a common function counts as
// rare when a rare path calls it.
func (s *lockOrderState) delay(site *lockOrderFrames) {
	if !lockOrderDelaying || !lockOrderMayBlock() {
		return
	}
	if getg().bubble != nil {
		return // virtual time stands still while a goroutine waits for a sleeper's mutex
	}
	now := nanotime()
	tier := lockOrderVisit(site, now)
	debt := max(0, tier.paidAt.Load()-now)
	// The odds fall gradually. With a sharp limit, the first site of a path would get every sleep.
	if s.below(lockOrderSleepOdds*lockOrderCredit) < lockOrderCredit-debt {
		duration := int64(lockOrderShortestSleep) << s.below(tier.doublings)
		tier.sleep(duration+s.below(duration), now)
		return
	}
	if s.below(lockOrderYieldOdds) == 0 {
		Gosched()
	}
}

// lockOrderVisit notes a visit to a site, and returns its tier.
func lockOrderVisit(site *lockOrderFrames, now int64) *lockOrderTier {
	var hash uint64
	for _, pc := range site {
		hash = lockOrderMix(hash, uint64(pc))
	}
	gap := now - lockOrderVisits[hash%uint64(len(lockOrderVisits))].Swap(now)
	i := 0
	for i < len(lockOrderTiers)-1 && gap < lockOrderTiers[i].gap {
		i++
	}
	return &lockOrderTiers[i]
}

func (t *lockOrderTier) sleep(duration, now int64) {
	t.charge(duration, now) // in advance, so that other goroutines see the debt
	timeSleep(duration)
	end := nanotime()
	t.charge(min(end-now-duration, lockOrderLongestOverrun), end)
}

func (t *lockOrderTier) charge(duration, now int64) {
	for {
		paidAt := t.paidAt.Load()
		if t.paidAt.CompareAndSwap(paidAt, max(paidAt, now)+duration*100/t.percent) {
			return
		}
	}
}

// below returns a random number from 0 to n-1.
func (s *lockOrderState) below(n int64) int64 {
	s.random += 0x9e3779b97f4a7c15
	return int64(lockOrderMix(0, lockOrderMix(0, s.random)) % uint64(n))
}
