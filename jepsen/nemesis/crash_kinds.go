package nemesis

import (
	"fmt"
	"slices"

	"quoll/jepsen/nemesis/crashes"
)

// The faults of the group crash-points. Package crashes names those that all-crash-points adds.
const (
	crashFollower = "crash-follower"
	crashLeader   = "crash-leader"
	crashLoad     = "crash-load"
	cutRecovery   = "cut-recovery"
	relayRecovery = "relay-recovery"
)

// crashKind is a fault that is not chosen at random. A plan lists its rounds, and each attempt at a
// round is recorded as one Fault.
type crashKind struct {
	name, what string
	needs      func(n *Nemesis) string // why it is unavailable

	victim  string // who crashes after each step, as a verdict says it; "" if nobody does
	laggard laggard
	opens   bool // opening a file with O_TRUNC is a step in every round of a run with this kind

	counters []counter
	rounds   func(c *census, k *crashKind, powerLoss bool) []round
	play     func(a *attack, r *round) result
	untested func(c *census) string // what its rounds will not test after all, if anything; may be nil
}

// counter is a round that fills the census for the rounds of one or more kinds.
type counter struct {
	name string
	play func(a *attack, r *round) result
}

var recoveryCounter = counter{"count-recovery", (*attack).countRecovery}

// crashKinds has a row for each kind, in the order in which they are counted.
var crashKinds = []*crashKind{
	{
		name: crashLoad, what: "a server crashes after each distinct step under load", needs: needsTracer,
		victim:   "a server under load",
		counters: []counter{{"count-load", (*attack).countLoad}},
		rounds:   (*census).loadRounds, play: (*attack).crashUnderLoad,
	},
	{
		name: crashFollower, what: "a follower crashes after each step of its recovery", needs: needsTracedRecovery,
		victim: "a recovering follower", laggard: briefLaggard,
		counters: []counter{recoveryCounter},
		rounds:   (*census).stepRounds, play: (*attack).crashLaggard,
	},
	{
		name: crashLeader, what: "a leader crashes after each step of regaining a quorum", needs: needsTracedRecovery,
		victim: "a recovering leader", laggard: briefLaggard,
		counters: []counter{recoveryCounter},
		rounds:   (*census).stepRounds, play: (*attack).crashPivot,
	},
	{
		name: cutRecovery, what: "a follower is cut off in the middle of its synchronization", needs: needsRecovery,
		laggard:  briefLaggard,
		counters: []counter{recoveryCounter},
		rounds:   (*census).cutRounds, play: (*attack).cutRecovery,
	},
	{
		name: relayRecovery, what: "a follower recovers, and then synchronizes lagging servers", needs: needsRecovery,
		rounds: (*census).oneRound, play: (*attack).relayRecovery,
	},
	{
		name: crashes.Deposed, what: "a former leader crashes after each step of rejoining", needs: needsTracedRecovery,
		victim: "a deposed leader", laggard: deposedLaggard, opens: true,
		counters: []counter{{"count-deposed", (*attack).countLaggard}},
		rounds:   (*census).stepRounds, play: (*attack).crashLaggard,
	},
	{
		name: crashes.Start, what: "a server crashes after each step of its start", needs: needsTracedStart,
		victim: "a starting server", opens: true,
		// The second count replaces the first, since a start may delete what the previous one has left.
		counters: []counter{{"count-start", (*attack).countStart}, {"count-restart", (*attack).countStart}},
		rounds:   (*census).stepRounds, play: (*attack).crashInStart,
	},
	{
		name: crashes.Behind, what: "a follower crashes after each step of getting a snapshot",
		needs:  needsTracedRecovery,
		victim: fmt.Sprintf("a follower that missed %d writes", behindWrites), laggard: distantLaggard, opens: true,
		counters: []counter{recoveryCounter, {"count-behind", (*attack).countLaggard}},
		rounds:   (*census).stepRounds, play: (*attack).crashLaggard, untested: (*census).missingSnapshot,
	},
	{
		name: crashes.CutLeader, what: "a new leader is cut off, and rejoins an idle successor", needs: needsRecovery,
		laggard:  briefLaggard,
		counters: []counter{recoveryCounter},
		rounds:   (*census).cutRounds, play: (*attack).cutLeader,
	},
}

// crashes reports whether the kind crashes a server after each step, which takes a tracer.
func (k *crashKind) crashes() bool { return k.victim != "" }

// inRecovery reports whether the kind interrupts a recovery, rather than a start or ordinary load.
func (k *crashKind) inRecovery() bool { return k.laggard != laggard{} }

// CrashPoints returns the names of the fault kinds in the group crash-points, which work through a
// server's steps in turn.
func CrashPoints() []string {
	return []string{crashFollower, crashLeader, crashLoad, cutRecovery, relayRecovery}
}

// crashKindsIn returns the rows that a list of faults names.
func crashKindsIn(names ...string) []*crashKind {
	return slices.DeleteFunc(slices.Clone(crashKinds), func(k *crashKind) bool {
		return !slices.Contains(names, k.name)
	})
}

func withoutCrashPoints(names []string) []string {
	return slices.DeleteFunc(slices.Clone(names), func(name string) bool { return len(crashKindsIn(name)) > 0 })
}

// crashFaults returns the rows as entries of the list of all faults.
func crashFaults() (all []kind) {
	for _, k := range crashKinds {
		all = append(all, kind{name: k.name, what: k.what, needs: k.needs})
	}
	return all
}

func needsRecovery(n *Nemesis) string {
	if why := needsSeveral(n); why != "" {
		return why
	}
	if _, ok := n.Network.(splitter); !ok {
		return "the run does not control the network"
	}
	return ""
}

func needsTracedRecovery(n *Nemesis) string {
	if why := needsRecovery(n); why != "" {
		return why
	}
	return needsTracer(n)
}

func needsTracedStart(n *Nemesis) string {
	if n.Launch == nil {
		return "the run does not control how servers are started"
	}
	return needsTracer(n)
}

func needsTracer(n *Nemesis) string {
	if why := needsStrace(n); why != "" {
		return why + "; on Linux, install the package strace"
	}
	return ""
}
