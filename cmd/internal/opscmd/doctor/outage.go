package doctor

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"quoll/transport/fourletter"
	"quoll/transport/peers"
	"quoll/zab"
)

// This file explains an outage from the servers' replies to diag.

func diagnosed(s *Server) bool { return s.Diagnosis != nil }

func inConflict(s *Server) bool { return diagnosed(s) && s.Diagnosis.Condition.Remedy() != "" }

func having(servers []Server, c fourletter.Condition) []Server {
	return with(servers, func(s *Server) bool { return s.Diagnosis.Condition == c })
}

// bestData names the server with the most recent data of each history. Zxids of different histories
// cannot be compared, nor can those of a history that has diverged.
func bestData(servers []Server) (text string, histories int) {
	holders := with(servers, func(s *Server) bool { return diagnosed(s) && s.Diagnosis.Zxid != 0 })
	slices.SortStableFunc(holders, func(a, b Server) int {
		x, y := a.Diagnosis, b.Diagnosis
		return cmp.Or(cmp.Compare(x.History, y.History), cmp.Compare(y.Epoch, x.Epoch), cmp.Compare(y.Zxid, x.Zxid))
	})
	var best []string
	for _, s := range slices.CompactFunc(holders, func(a, b Server) bool { return a.Diagnosis.History == b.Diagnosis.History }) {
		best = append(best,
			fmt.Sprintf("%s (history %s, zxid %#x)", s.Name, cmp.Or(s.Diagnosis.History, "unknown"), s.Diagnosis.Zxid))
		if s.Diagnosis.History != "" {
			histories++
		}
	}
	if best == nil {
		return "No server that responds has any data.", 0
	}
	if len(having(with(servers, diagnosed), fourletter.LostWrites)) > 0 {
		return "Each side may have acknowledged writes that the other lacks, whichever has the higher zxid.", histories
	}
	return "The most recent data is on " + strings.Join(best, " and ") + ".", histories
}

// conflicts finds the servers that keep their files and stay out.
func conflicts(servers []Server) (all []Finding) {
	best, _ := bestData(servers)
	out := with(servers, inConflict)
	slices.SortStableFunc(out, func(a, b Server) int { return cmp.Compare(b.Diagnosis.Zxid, a.Diagnosis.Zxid) })
	for _, s := range out { // the one with the most to lose comes first
		d := s.Diagnosis
		all = append(all,
			Finding{HistoryConflict, s.Name, "has a history conflict and serves no clients: " + d.Why, best, d.Condition.Remedy() + "."})
	}
	return all
}

// scope is how much of an ensemble was examined, when no examined server is serving.
type scope uint8

const (
	someVoters  scope = iota // those that were not examined may have a quorum
	triedVoters              // those that did not respond may have one
	enoughVoters
)

func scopeOf(servers []Server) scope {
	known := with(servers, diagnosed)
	if len(known) == 0 { // nothing names the voters, so a list is taken to be complete
		switch {
		case len(servers) == 1, 2*len(with(servers, unexamined)) > len(servers):
			return someVoters
		case 2*len(with(servers, func(s *Server) bool { return s.State > Idle })) > len(servers):
			return triedVoters
		}
		return enoughVoters
	}
	d := known[0].Diagnosis
	var others zab.Set
	for _, id := range d.Voters {
		if numbered(servers, id) == nil {
			others.Add(zab.MakeServerID(id))
		}
	}
	// The IDs of servers without a reply to diag are unknown. They are taken to be voters.
	idle := len(with(servers, func(s *Server) bool { return !diagnosed(s) && s.State <= Idle }))
	silent := len(with(servers, func(s *Server) bool { return s.State > Idle && !unexamined(s) }))
	quorumWithout := func(n int) bool { return 2*(others.Len()-n) > len(d.Voters) }
	ensemble, err := ensembleOf(d)
	switch {
	case err == nil && !ensemble.Quorum(others), idle > 0 && !quorumWithout(idle):
		return enoughVoters
	case silent > 0 && !quorumWithout(idle+silent):
		return triedVoters
	default:
		return someVoters
	}
}

func (v scope) meaning() string {
	switch v {
	case someVoters:
		return "No client can write there, but the other voters were not examined and may be serving."
	case triedVoters:
		return "No client can write, unless the servers that do not respond are serving behind a partition. Waiting loses no data."
	default:
		return "No client can write. Waiting loses no data."
	}
}

// partitioned returns the servers of idle that cannot reach another of them.
func partitioned(idle []Server) []Server {
	return with(idle, func(s *Server) bool {
		unreachable := func(other Server) bool { return slices.Contains(s.Diagnosis.Unreachable, other.Diagnosis.ID) }
		return slices.ContainsFunc(idle, unreachable)
	})
}

// recoverAll is the remedy when no quorum of the disks is left.
const recoverAll = "stop all servers, run quoll recover zoo.cfg on each and start them; it can lose acknowledged writes."

// outage is a missing quorum that is to be explained.
type outage struct {
	idle      []Server // all have replied to diag
	scope     scope
	histories int    // how many different ones they hold
	lack      string // the start of the finding's fact
	meaning   string
}

// explainOutage names the cause of a missing quorum. All of idle have replied to diag. It reports
// false if their replies do not show it.
func explainOutage(servers, idle []Server, v scope) (Finding, bool) {
	best, histories := bestData(servers) // one whose disk is behind is not among the idle
	o := outage{idle: idle, scope: v, histories: histories, lack: "no quorum: ", meaning: v.meaning() + " " + best}
	if v == someVoters { // the others may have a quorum, and better data
		o.lack, o.meaning = "this server has no quorum: ", v.meaning()
		if len(idle) > 1 {
			o.lack = "these servers have no quorum: "
		}
	}

	// The first cause wins. The data comes last, because its remedies can lose writes.
	for _, explain := range []func() (Finding, bool){o.byOwnState, o.byNetwork, o.byCorruption, o.byAbsence, o.byData} {
		if f, ok := explain(); ok {
			return f, true
		}
	}
	return Finding{}, false
}

func (o *outage) finding(about []Server, fact, remedy string) (Finding, bool) {
	return Finding{NoQuorum, names(about), o.lack + fact, o.meaning, remedy}, true
}

// byOwnState finds servers that report why they do not vote.
func (o *outage) byOwnState() (Finding, bool) {
	if conflicting := with(o.idle, inConflict); len(conflicting) > 0 {
		return o.finding(conflicting, "these servers have a history conflict", "resolve the conflict reported for them.")
	}

	if misplaced := having(o.idle, fourletter.Misplaced); len(misplaced) > 0 {
		next := " Only if the files are lost for good, start any missing voters, and failing that " + recoverAll
		if o.scope == someVoters { // a recovery while a quorum is serving would split the ensemble
			next = " Then " + askOthers
		}
		return o.finding(misplaced, "these servers may not vote: "+misplaced[0].Diagnosis.Why,
			"correct myid, dataDir, dataLogDir or the mounts there, and restart them; no file has been changed."+next)
	}

	if full := having(o.idle, fourletter.DiskFull); len(full) > 0 {
		return o.finding(full, "these servers may not vote: their disks are full",
			"free some space there; they resume by themselves."+keepDataFiles)
	}
	return Finding{}, false
}

// byNetwork finds voters that are running but cannot connect to each other.
func (o *outage) byNetwork() (Finding, bool) {
	brokenLinks := func(links []brokenLink) (Finding, bool) {
		servers, fact, remedy := summarize(links)
		return Finding{NoQuorum, servers, o.lack + fact, o.meaning, remedy}, true
	}
	if evident := evidentBrokenLinks(o.idle); len(evident) > 0 {
		return brokenLinks(evident)
	}

	// A local proxy may forward to a loopback address, so that is a cause only if a voter is missing.
	if loopback := with(o.idle, onLoopback); len(loopback) > 0 && len(missingVoters(o.idle)) > 0 {
		return o.finding(loopback, loopbackFact, peers.LoopbackRemedy+". Start any server that is stopped.")
	}

	// Both ends have replied, so neither is stopped. The links' own errors say most, if there are any.
	cut := partitioned(o.idle)
	if len(cut) == 0 {
		return Finding{}, false
	}
	if failed := brokenLinksBetween(o.idle, o.idle); len(failed) > 0 {
		return brokenLinks(failed)
	}
	d := cut[0].Diagnosis
	return o.finding(cut, fmt.Sprintf("server %d cannot reach servers %v", d.ID, d.Unreachable), checkPorts)
}

// byCorruption finds a server that could be elected, but may be unable to sync its followers.
func (o *outage) byCorruption() (Finding, bool) {
	corrupt := with(o.idle, hasCorruptFiles)
	if len(corrupt) == 0 || !couldElect(o.idle) {
		return Finding{}, false
	}
	return o.finding(corrupt[:1], "this server "+cannotRead(&corrupt[0]),
		"start any voter that is down. Do not restart this one: "+awaitRepair)
}

// byAbsence finds voters that cannot be reached, and may simply be stopped.
func (o *outage) byAbsence() (Finding, bool) {
	missing, unsynced := missingVoters(o.idle), having(o.idle, fourletter.Unsynced)
	if len(missing) == 0 {
		return Finding{}, false
	}
	fact := fmt.Sprintf("the voters %v cannot be reached", missing)
	if len(unsynced) > 0 && o.histories > 0 {
		fact += ", and " + names(unsynced) + " cannot vote until synced by a leader"
	}

	const startThem = "start the servers that do not respond. If they are running, pass them to doctor too."
	switch outdated := having(o.idle, fourletter.Outdated); {
	case len(outdated) > 0:
		return o.finding(o.idle, fact+", and "+names(outdated)+" cannot vote with an outdated disk, which was "+
			"rolled back or is a second copy", startThem+" As for the outdated disk, "+fourletter.OutdatedAdvice+".")
	case o.scope == someVoters:
		return o.finding(o.idle, fact, askOthers+" Start those that are stopped.")
	case len(unsynced) > 0 && mayBeNew(o.idle):
		return o.finding(o.idle, fact, startThem+" "+emptyRemedy(o.idle))
	default:
		return o.finding(o.idle, fact, startThem+lastResort)
	}
}

// byData finds that the voters' disks allow no quorum.
func (o *outage) byData() (Finding, bool) {
	if o.scope == someVoters || len(o.idle) < len(o.idle[0].Diagnosis.Voters) {
		return Finding{}, false // a voter that was not heard may have what is missing
	}
	if couldElect(o.idle) {
		return Finding{}, false // the data is not the problem
	}

	unsynced := having(o.idle, fourletter.Unsynced)
	switch {
	case o.histories > 1:
		return o.finding(o.idle, "the servers hold different histories",
			"choose one. Stop the servers that hold another, run quoll rejoin zoo.cfg on each and start them, "+
				"which loses their writes.")
	case len(unsynced) == 0:
		return Finding{}, false
	case o.histories > 0:
		return o.finding(unsynced, "these servers may not vote: "+unsynced[0].Diagnosis.Why,
			"unless their disks can be brought back, "+recoverAll)
	case mayBeNew(o.idle):
		return o.finding(unsynced, "no server has a history",
			"find out whether the disks are missing or the ensemble is new. "+emptyRemedy(o.idle))
	default:
		return o.finding(unsynced, "no server has a history, but this is not a first start",
			"mount the disks or correct dataDir, and restart. "+
				"If quoll recover --dry-run finds quarantined data, "+recoverAll+" If the data is lost, use quoll restore.")
	}
}

// missingVoters returns the voters that some server cannot reach.
func missingVoters(idle []Server) (ids []uint64) {
	for i := range idle {
		ids = append(ids, idle[i].Diagnosis.Unreachable...)
	}
	slices.Sort(ids)
	return slices.Compact(ids)
}

// couldElect reports whether a majority of some history's voters may vote. Their data is then not
// the problem, and must not be touched.
func couldElect(idle []Server) bool {
	return slices.ContainsFunc(idle, func(s Server) bool {
		able := with(idle, func(o *Server) bool { return o.Diagnosis.MayVote && o.Diagnosis.History == s.Diagnosis.History })
		return 2*len(able) > len(s.Diagnosis.Voters)
	})
}
