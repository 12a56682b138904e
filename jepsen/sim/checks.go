package sim

import (
	"slices"

	"quoll/jepsen/check"
	"quoll/zab/zabtest"
)

// simChecks are the checks that only a run of whole servers can make; those of Zab and of histories have lists of
// their own.
var simChecks = []string{
	"REFINE",                                                                             // the paper's protocol has each step
	"I-TREE",                                                                             // trees of a zxid are equal, and what the model makes of the committed sequence
	"R10",                                                                                // a snapshot is complete or does not count
	"R20",                                                                                // a log fails only when its disk does
	"I-WISH",                                                                             // a list of servers that nobody changed undoes no change
	"I-JOINT",                                                                            // a change begins with the voters that are in force
	"I-FORK",                                                                             // a second history is never silent
	"I-FENCE",                                                                            // an outdated disk is synced only once every copy of it is outdated
	"I-BUDGET",                                                                           // queues and messages are bounded
	"L-JOIN", "L-OPS", "L-CONV", "L-LEADER", "L-SESS", "L-NOLIVELOCK", "L-FLOW", "L-MEM", // a healed core makes progress
	"L-QUORUM", // so does a healthy quorum while other servers are broken
	panicked, Hang,
}

// checkedPrefix is the prefix of the Coverage counters for how often each check was evaluated.
const checkedPrefix = "judged by "

// checkNames has the name of each check.
var checkNames = func() map[string]bool {
	all := map[string]bool{}
	for _, name := range Checks() {
		all[name] = true
	}
	return all
}()

// Checks returns the names of all checks, as used in Plan.Checks and Violation.Check: the per-step
// checks, the history checks and the end-of-run checks.
func Checks() []string {
	all := zabtest.Names()
	for _, name := range slices.Concat(simChecks, check.Names()) {
		if !slices.Contains(all, name) {
			all = append(all, name)
		}
	}
	return all
}
