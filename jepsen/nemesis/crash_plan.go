package nemesis

import (
	"fmt"
	"slices"

	"quoll/jepsen/internal/steps"
)

// The faults of the group crash-points. They are not chosen at random: a plan lists their rounds,
// and each round is recorded as one Fault.
const (
	crashFollower = "crash-follower"
	crashLeader   = "crash-leader"
	crashLoad     = "crash-load"
	cutRecovery   = "cut-recovery"
	relayRecovery = "relay-recovery"

	// These rounds interrupt nothing. They find the steps for the others.
	countRecovery = "count-recovery"
	countLoad     = "count-load"
)

// CrashPoints returns the names of the fault kinds that work through a server's steps in turn.
func CrashPoints() []string {
	return []string{crashFollower, crashLeader, crashLoad, cutRecovery, relayRecovery}
}

func isCrashPoint(kind string) bool { return slices.Contains(CrashPoints(), kind) }

func withoutCrashPoints(kinds []string) []string {
	return slices.DeleteFunc(slices.Clone(kinds), isCrashPoint)
}

// point identifies a step across rounds, in which the same recovery may take a few more or fewer.
type point struct {
	class string // see steps.Step.Class
	nth   int    // among the steps of that class, from 1
}

// maxRepeats is how many steps of one class count as distinct in a recovery. A server that appends
// to a log repeats the same step without end.
const maxRepeats = 4

// distinct returns the points of a trace, with at most limit of each class, and the index of each
// one's step.
func distinct(trace []steps.Step, limit int) (points []point, indexes []int) {
	seen := map[string]int{}
	for i, step := range trace {
		if class := step.Class(); seen[class] < limit {
			seen[class]++
			points, indexes = append(points, point{class, seen[class]}), append(indexes, i)
		}
	}
	return points, indexes
}

// round is one entry of the plan.
type round struct {
	kind      string
	powerLoss bool
	point     point // after which the server crashes
	part, of  int   // the number of that point, or the fraction of the stream before a cut
	follower  bool  // under load, the victim is not the leader
	during    bool  // the power fails during whichever step comes first, instead of after point
	retry     bool  // the first attempt has missed
}

// crashes reports whether the round is to crash a server after a certain step.
func (r *round) crashes() bool { return r.point != point{} }

// find returns the index of the step after which the round crashes its victim, or -1. A retry also
// accepts another step at the same position, because file names may be random.
func (r *round) find(trace []steps.Step) int {
	points, indexes := distinct(trace, maxRepeats)
	i := slices.Index(points, r.point)
	if i < 0 && r.retry && r.kind != crashLoad && len(points) >= r.part {
		i = r.part - 1
	}
	if i < 0 {
		return -1
	}
	return indexes[i]
}

// describe names the crash after a step.
func (r *round) describe(step steps.Step) string {
	return fmt.Sprintf("after step %d of %d: %s (%s)", r.part, r.of, step, r.circumstances())
}

func (r *round) circumstances() string {
	who := map[string]string{
		crashFollower: "a recovering follower", crashLeader: "a recovering leader", crashLoad: "a server under load",
	}[r.kind]
	if r.powerLoss {
		return "power loss of " + who
	}
	return "kill of " + who
}

// overshot reports whether any of the steps began after the one at an index had ended.
func overshot(trace []steps.Step, index int) bool {
	return slices.ContainsFunc(trace, func(s steps.Step) bool { return s.Preceding > index })
}

// census is what the counting rounds have found.
type census struct {
	follower, leader         []steps.Step // of a recovery
	followerLoad, leaderLoad []steps.Step
	stream                   int64 // bytes from the leader to a follower during its recovery
}

const (
	streamParts = 5 // a link is cut between each two of them
	// triesDuring is how often a single server loses power during a step. It has no peers whose
	// replies would expose an early promise, so that takes a race with its own reply.
	triesDuring = 3
)

// planRounds returns the rounds for the kinds. Steps are tried in order, so that a violation names
// the first at which data is lost. A slow server may not get through them all, so kills precede
// power losses, and a step's repeats come last.
func planRounds(kinds []string, c *census, powerLoss bool, servers int) (all []round) {
	add := func(rounds []round) {
		all = append(all, slices.DeleteFunc(rounds, func(r round) bool { return !slices.Contains(kinds, r.kind) })...)
	}
	relay := []round{{kind: relayRecovery}}
	var cuts []round
	for part := 1; part < streamParts && c.stream > 0; part++ {
		cuts = append(cuts, round{kind: cutRecovery, part: part, of: streamParts})
	}

	add(slices.Clone(relay))
	add(recoveryRounds(crashFollower, c.follower, false))
	add(relay) // it depends on writes that are in flight, which one try may lack
	add(cuts)
	add(recoveryRounds(crashLeader, c.leader, false))
	add(loadRounds(c, false))
	if powerLoss {
		add(recoveryRounds(crashFollower, c.follower, true))
		add(loadRounds(c, true))
		add(recoveryRounds(crashLeader, c.leader, true))
	}
	if powerLoss && servers == 1 && len(c.leaderLoad) > 0 {
		add(slices.Repeat([]round{{kind: crashLoad, powerLoss: true, during: true}}, triesDuring))
	}
	slices.SortStableFunc(all, func(a, b round) int { return max(1, a.point.nth) - max(1, b.point.nth) })
	return all
}

func recoveryRounds(kind string, trace []steps.Step, powerLoss bool) (all []round) {
	points, _ := distinct(trace, maxRepeats)
	for i, p := range points {
		all = append(all, round{kind: kind, powerLoss: powerLoss, point: p, part: i + 1, of: len(points)})
	}
	return all
}

// loadRounds returns a round for each class of steps. One that both roles take alternates between
// them, and has the other role for a power loss than for a kill.
func loadRounds(c *census, powerLoss bool) (all []round) {
	points, _ := distinct(slices.Concat(c.leaderLoad, c.followerLoad), 1)
	ofLeader, _ := distinct(c.leaderLoad, 1)
	ofFollower, _ := distinct(c.followerLoad, 1)
	for i, p := range points {
		followersTurn := (i%2 == 0) == powerLoss
		follower := slices.Contains(ofFollower, p) && (followersTurn || !slices.Contains(ofLeader, p))
		all = append(all, round{
			kind: crashLoad, powerLoss: powerLoss, point: p, part: i + 1, of: len(points), follower: follower,
		})
	}
	return all
}

// Coverage lists the steps of one sort of crash.
type Coverage struct {
	What    string   // such as "kill of a recovering follower"
	Reached []string // the steps after which a server crashed
	Missed  []string

	InRecovery bool // rather than under load
}

// crashID is what two rounds share if they try the same crash.
type crashID struct {
	what  string
	point point
}

func (r *round) id() crashID { return crashID{r.circumstances(), r.point} }

// coverage sorts the crashes of a plan into those that were reached and the others.
func coverage(plan []round, reached map[crashID]bool) (all []Coverage) {
	listed := map[crashID]bool{}
	for _, r := range slices.SortedStableFunc(slices.Values(plan), func(a, b round) int { return a.part - b.part }) {
		if !r.crashes() || listed[r.id()] {
			continue
		}
		listed[r.id()] = true
		i := slices.IndexFunc(all, func(c Coverage) bool { return c.What == r.circumstances() })
		if i < 0 {
			i, all = len(all), append(all, Coverage{What: r.circumstances(), InRecovery: r.kind != crashLoad})
		}
		if reached[r.id()] {
			all[i].Reached = append(all[i].Reached, r.point.class)
		} else {
			all[i].Missed = append(all[i].Missed, r.point.class)
		}
	}
	return all
}
