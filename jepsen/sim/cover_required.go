package sim

import (
	"slices"

	"quoll/zab"
)

// RequiredSeeds is the number of seeds, with all faults enabled, from which a batch must cover
// everything in requiredOfAll.
const RequiredSeeds = 1500

// requiredOfAll lists the events that such a batch must cover to be meaningful: every synchronization
// mode, every reason for leaving a role, the states that recovery finds, and every kind of fault.
// Each occurs at least ten times in RequiredSeeds seeds.
var requiredOfAll = slices.Concat(requiredOfAny, requiredOfTwo, requiredOfThree)

// requiredOfAny is the coverage required of any ensemble, even a single voter.
var requiredOfAny = []string{
	"left: " + string(zab.NoQuorumInTime), "left: " + string(zab.CounterUsedUp),
	"recovery: empty", "recovery: log alone", "recovery: snapshot alone", "recovery: snapshot and log",
	"recovery: torn tail", "recovery: promised and not adopted",
	"crash during recovery", "recovery rehearsed",
	"snapshot failed", "power loss soon after a start", "established under the oracle",
	"session goes on at another connection", "client learns that its session is over", "watches set again",
	"log waits for capacity", "process ends after a failed fsync", "crash at sync", "crash at sync dir", "crash at write",
	"clock drifts", "expired under a later leader", "connection waits for capacity", "request too large for a frame",
	"fault: power loss", "fault: kill", "fault: crash in", "fault: down", "fault: all down", "fault: rolling restart",
	"fault: partition", "fault: one-way partition", "fault: isolate", "fault: ring", "fault: bridge", "fault: swizzle",
	"fault: deaf", "fault: links blocked", "fault: slow link", "fault: break links", "fault: slow disk", "fault: hung disk",
	"fault: full disk", "fault: fsync fails", "fault: bit rot", "fault: wipe", "fault: pause", "fault: clock jump",
	"fault: starve", "fault: stranger", "fault: snapshot", "fault: dead branch", "fault: client cut", "fault: client twin",
	"fault: client silent", "fault: client flood", "fault: client farewell", "fault: client greed", "fault: client excess", "quota exceeded", "reads wait for their client", "fault: old disk", "fault: damage",
	"output is withheld", "withheld output is released", "express renewal", "client waits like the Java client",
	"fault: pause burst", "fault: client freeze", "frozen client reads on its old connection",
	"client is let go", "client gives a silent server up", "session ends while its server hears its leader",
	"session of a client that has left ends in time", "session goes on with a longer time-out", "session goes on with a shorter time-out",
	"harm is refused", "harm is survived",
	"fault: new disk", "fault: other disk", "fault: old log", "fault: client stall", "fault: fade", "fault: close elsewhere",
	"fault: half-open", "fault: read errors", "fault: file vanishes", "fault: no descriptors",
	"fault: large deletion", "fault: memory shortage", "fault: planned stop", "stop: connection drained",
	"compaction moves a znode", "compaction moves a watched path", "watches removed in steps", "watch history trimmed",
	"znodes prefetched", "view: shared", "view: outlives a transaction", "view: replaced after a compaction",
	"response is shared", "list encoded from a view", "list streamed", "filtered list streamed", "ephemerals streamed",
	"multiRead streams its values", "event frame is shared", "burst of events",
	"read waits for memory", "watch refused for memory", "client evicted", "reader evicted during a stream",
}

// requiredOfTwo is the coverage that needs a second voter.
var requiredOfTwo = []string{
	"sync: DIFF", "promise that does not count",
	"left: " + string(zab.QuorumLost), "left: " + string(zab.DiskHangs), "left: " + string(zab.LeaderGone),
	"left: " + string(zab.LeaderSilent), "left: " + string(zab.Asked), "left: " + string(zab.DiskFull),
	"half-open link", "silent death", "oracle decides", "notification lost", "notification repeated",
	"failover beside a half-open client connection",
	"transfer by rank",
	"follower commits first", "follower commits first in a mixed ensemble",
}

// requiredOfThree is the coverage that needs a quorum with one voter absent.
var requiredOfThree = []string{
	"sync: DIFF, then from the log", "sync: TRUNC", "sync: SNAP", "left: " + string(zab.LockedOut),
	"recovery: silent", "recovery: disk full", "recovery: newest snapshot missing", "recovery: unfinished installation",
	"recovery: damaged log put aside", "recovery: damaged snapshot put aside", "crash at rename",
	"server begins from nothing", "data of another server", "older log is noticed", "older log goes on",
	"snapshot installed", "half a snapshot received", "disk wiped", "old disk restored", "sector in the wrong place",
	"damage to the end of a log is noticed", "late joiner", "follower is ahead", "pace measured with a slow voter",
	"fault: lag", "fault: roll back", "fault: second copy",
	"image of a running server", "image of a stopped server", "disk rolled back", "two processes under one ID",
	"copies swapped", "server knows that it is outdated", "outdated disk is readmitted", "lost disk is fenced",
	"catch-up from the log", "purge during a catch-up", "applied during a catch-up",
	"forced epoch", "conflict", "superseded", "recovery ignored", "guarded first start",
	"weights count", "disk is behind", "fault: transfer", "fault: new list", "fault: reconfig", "moment: change begun", "moment: change received", "moment: change ending",
	"left: " + string(zab.Removed), "left: " + string(zab.MayVote), "left: " + string(zab.Abandoned),
	"lasting fault: closed peer port", "lasting fault: hung disk", "lasting fault: reaches some peers", "lasting fault: crash loop",
}

// Required returns the events that a batch of plans within these limits must cover. Nothing is
// required of a single server, which never synchronizes, or of a batch restricted to some faults or
// one workload.
func (l *Limits) Required() []string {
	if l.Faults != nil || l.Workload != "" || l.Checks != nil || l.FaultUs != 0 {
		return nil
	}
	switch l.Voters[1] { // at most
	case 1:
		return requiredOfAny
	case 2:
		return slices.Concat(requiredOfAny, requiredOfTwo)
	}
	return requiredOfAll
}
