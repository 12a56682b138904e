package explore

import (
	"fmt"

	"quoll/internal/human"
	"quoll/zab/zabtest"
)

// A bound only permits an event. If nothing enables that event, a complete search says nothing about
// it, although its bounds suggest otherwise.

// unusedBound is a bound that no run of a search has reached.
type unusedBound struct {
	bound   string // as the user wrote it, such as "elections=1"
	finding string // such as "no election"
	remedy  string
}

// unusedBounds compares the profile's bounds with what the runs of a finished search have used.
func (p *Profile) unusedBounds(used zabtest.Bounds) (unused []unusedBound) {
	count := func(key string, allowed, most int, event, remedy string) {
		if most >= allowed {
			return
		}
		finding := "no " + event
		if most > 0 {
			finding = "at most " + human.Count(most, event)
		}
		unused = append(unused, unusedBound{fmt.Sprintf("%s=%d", key, allowed), finding, remedy})
	}
	option := func(bound string, idle bool, event, remedy string) {
		if idle {
			unused = append(unused, unusedBound{bound, "no " + event, remedy})
		}
	}

	count("elections", p.Elections, used.Elections, "election", electionRemedy(used))
	count("writes", p.Writes, used.Writes, "write",
		"only an established leader proposes, so start a quorum, and establish it or allow an election")
	count("crashes", p.Crashes, used.Crashes, "restart",
		"a crash counts only if the server has a role or something to lose, so establish a leader or allow an election")
	count("timeouts", p.Timeouts, used.Timeouts, "timeout",
		"only a link or a leader can time out, so establish a leader or allow more elections")
	count("lost-disks", p.LostDisks, used.LostDisks, "lost disk",
		"voters without their data must not be a quorum, so add voters, or let the script synchronize all of them")
	count("snapshots", p.Snapshots, used.Snapshots, "snapshot",
		"a server must have applied a durable transaction since its last snapshot, so allow more writes")
	count("syncs", p.Syncs, used.Syncs, "sync",
		"only a server that serves clients accepts one, so start a quorum, and establish it or allow an election")

	option("reconfig="+p.Reconfig, p.Reconfig != used.Reconfig, "membership change",
		"the leader must be synchronized with a quorum of the new voters and have no change in flight, so start them")
	option("copy="+p.Copy, p.Copy != used.Copy, "start of a copy",
		"a quorum must store a watermark above it, so give the ensemble watermarks=10 and allow a write or an election")
	option("silent", p.Silent && !used.Silent, "silent recovery",
		"it follows the loss of a disk, so add or raise lost-disks")
	option("early", p.Early && !used.Early, "early link",
		"it needs an election while two servers have no role, so add or raise elections and timeouts")
	option("forwarded", p.Forwarded && !used.Forwarded, "forwarded write",
		"it is a kind of write, so add writes=1 and let a leader be established")
	return unused
}

// electionRemedy says how to get more elections.
func electionRemedy(used zabtest.Bounds) string {
	if used.Timeouts == 0 && used.Crashes == 0 {
		return "a server can win only after it has lost its role, so add timeouts=1 or crashes=1"
	}
	return "a server can win only if it may lead and has no role, so raise timeouts or crashes, or start more voters"
}
