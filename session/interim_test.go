package session_test

import (
	"math/rand/v2"
	"testing"

	"github.com/stretchr/testify/require"

	"quoll/session"
	"quoll/zab"
)

const lagging, holder, holderTimeout = 7, zab.SessionID(1), 40

// withLaggingServer returns an Expiry at tick 10. The server has a lease that never ends, and has
// received the grant of that tick, but will receive no other.
func withLaggingServer(before func(*session.Expiry)) *session.Expiry {
	e := session.NewExpiry(1)
	before(e)
	e.Grant(lagging, 1<<40, 10)
	e.Report(lagging, 10)
	e.Received(lagging, 10)
	e.Interim(lagging, 0, 10)
	return e
}

func openHolder(e *session.Expiry, now int64) { e.Open(holder, lagging, holderTimeout, now) }

// Either server loses ticks, and each message is delayed by itself. The session expires, but only once
// its server has counted a whole timeout since it last reported the client.
func TestInterimReportsCoverOnlyWhatTheirServerHasCounted(t *testing.T) {
	for seed := range uint64(500) {
		r := rand.New(rand.NewPCG(seed, 1))
		e := withLaggingServer(func(e *session.Expiry) { openHolder(e, 5) })
		var link []func()
		var counted, reportedAt, heardAt int64
		var lastList, lastReport int64 // that have arrived, by the ticks at which they were made
		now, diesAt := int64(10), r.Int64N(400)
		leaderRuns, serverRuns, delivers := true, true, true
		for step := 0; e.Len() > 0; step++ {
			require.Less(t, step, 100_000, "seed %d: the session never expires", seed)
			for _, b := range []*bool{&leaderRuns, &serverRuns, &delivers} {
				*b = *b != (r.IntN(30) == 0)
			}
			if serverRuns {
				counted++
			}
			if ticks, madeAt := counted-reportedAt, counted; ticks == 10 || (ticks > 0 && r.IntN(10) == 0) {
				if reportedAt == 0 || (counted < diesAt && (r.IntN(2) == 0 || counted-heardAt >= holderTimeout-10)) {
					heardAt = counted
					link = append(link, func() {
						e.TouchAt(holder, lagging, now)
						e.Listed(lagging, now)
						lastList = madeAt
					})
				}
				link = append(link, func() {
					e.Interim(lagging, ticks, now)
					lastReport = madeAt
				})
				reportedAt = counted
			}
			if !leaderRuns {
				continue
			}
			now++
			if delivers && len(link) > 0 && r.IntN(2) == 0 {
				link[0]()
				link = link[1:]
			}
			e.Advance(now, 1, func(id zab.SessionID) { e.Closing(id, 0, 99) })
		}
		require.GreaterOrEqual(t, lastReport-lastList, int64(holderTimeout), "seed %d", seed)
		require.Zero(t, e.Extend(lagging, 0), "seed %d: the close is no fence", seed)
	}
}

func TestInterimReportsIgnoreUnansweredHandshakes(t *testing.T) {
	use := func(e *session.Expiry, now int64) { e.TouchAt(holder, lagging, now) }
	resume := func(e *session.Expiry, now int64) { e.Touch(holder, now) }
	type events []func(*session.Expiry, int64)
	for _, c := range []struct {
		name          string
		before, after events // the last grant that has arrived
		expires       bool
	}{
		{"opened", nil, events{openHolder}, false},
		{"opened and used", nil, events{openHolder, use}, true},
		{"resumed before the grant", events{openHolder, use, resume}, nil, true},
		{"resumed after the grant", events{openHolder, use}, events{resume}, false},
		{"an older connection is reported late", nil, events{openHolder, resume, use}, false},
	} {
		e := withLaggingServer(func(e *session.Expiry) {
			for _, f := range c.before {
				f(e, 9)
			}
		})
		for _, f := range c.after {
			f(e, 10)
		}
		e.Interim(lagging, 80, 90)
		e.Advance(90, 1, func(zab.SessionID) {})
		require.Equal(t, c.expires, e.Len() == 0, c.name)
	}
}

// A server that has lost ticks would otherwise stay behind by as many for the leader's whole term.
func TestGrantMakesUpForLostTicks(t *testing.T) {
	e := withLaggingServer(func(*session.Expiry) {})
	e.Report(lagging, 500)
	e.Interim(lagging, 10, 500)
	openHolder(e, 500)
	e.TouchAt(holder, lagging, 500)
	e.Interim(lagging, holderTimeout, 541)
	e.Advance(541, 1, func(zab.SessionID) {})
	require.Zero(t, e.Len())
}
