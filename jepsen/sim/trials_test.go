package sim

import (
	"flag"
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"
)

var (
	firstTrial = flag.Uint64("first-trial", 1, "first seed for TestTrialsWithTheUsualLimits")
	trials     = flag.Uint64("trials", 20, "number of seeds for TestTrialsWithTheUsualLimits")
)

// trialPlan returns a short plan with the usual limits. Every other one has few voters and only
// failures that leave links half-open, because those caused most of the long waits.
func trialPlan(seed uint64) Plan {
	var plan Plan
	if seed%2 == 0 {
		plan = Draw(seed, Limits{FaultUs: 3_000_000, Voters: [2]int{3, 7}})
	} else {
		plan = Draw(seed, Limits{FaultUs: 1_500_000, Voters: [2]int{3, 5}, Observers: -1})
		plan.HalfOpen = 1000
	}
	plan.InitTicks, plan.SyncTicks = int(usualInitUs/plan.TickUs), int(usualSyncUs/plan.TickUs)
	plan.SuspectTicks = max(plan.SuspectTicks, 20)
	plan.Clients, plan.Operations = min(plan.Clients, 2), 20
	return plan
}

// Few generated plans have the usual limits. Here all do, and L-QUORUM follows their faults at once.
// It excuses only the waits that can hold up a whole quorum.
func TestTrialsWithTheUsualLimits(t *testing.T) {
	if testing.Short() {
		t.Skip("runs a campaign")
	}
	var longestUs int64
	for seed := *firstTrial; seed < *firstTrial+*trials; seed++ {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			w := newWorld(trialPlan(seed), nil)
			w.resumers.start(w)
			w.begin()
			w.until(w.plan.FaultUs)
			w.discardTwin()
			m := w.breakMinority(waitsExcept("half-open link while joining"))
			if m.keepsServing(steadyUs) {
				m.survivesElection()
			}
			require.Nil(t, w.violation)
			longestUs = max(longestUs, m.longestUs)
		})
	}
	t.Logf("longest time without service: %d ms", longestUs/1000)
}
