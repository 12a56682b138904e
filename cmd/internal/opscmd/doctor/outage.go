package doctor

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"quoll/internal/peers"
	"quoll/transport/fourletter"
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
			Finding{HistoryConflict, s.Name, "keeps its files and stays out: " + d.Why, best, d.Condition.Remedy() + "."})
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
		case len(servers) == 1:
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
	silent := len(with(servers, func(s *Server) bool { return s.State > Idle && !s.Unresolved }))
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

// explainOutage names the cause of a missing quorum. All of idle have replied to diag. It reports
// false if their replies do not show it.
func explainOutage(idle []Server, v scope) (f Finding, ok bool) {
	const recoverAll = "stop all servers, run quoll recover zoo.cfg on each and start them; it can lose acknowledged writes."
	best, histories := bestData(idle)
	lack, meaning := "no quorum: ", v.meaning()+" "+best
	ifLost := " Only if the files are lost for good, start any missing voters, and failing that " + recoverAll
	if v == someVoters { // a recovery while a quorum is serving would split the ensemble
		lack, meaning = "this server has no quorum: ", v.meaning()
		ifLost = " Then " + askOthers
		if len(idle) > 1 {
			lack = "these servers have no quorum: "
		}
	}
	finding := func(about []Server, fact, remedy string) (Finding, bool) {
		return Finding{NoQuorum, names(about), lack + fact, meaning, remedy}, true
	}
	misplaced, full := having(idle, fourletter.Misplaced), having(idle, fourletter.DiskFull)
	unsynced, conflicting := having(idle, fourletter.Unsynced), with(idle, inConflict)
	corrupt := with(idle, hasCorruptFiles)
	cut, loopback := partitioned(idle), with(idle, onLoopback)
	missing := missingVoters(idle)
	evident, failed := evidentBrokenLinks(idle), brokenLinksBetween(idle, idle)
	switch {
	case len(conflicting) > 0:
		return finding(conflicting, "these servers stay out", "resolve the conflict reported for them.")
	case len(misplaced) > 0:
		return finding(misplaced, "these servers may not vote: "+misplaced[0].Diagnosis.Why,
			"correct myid, dataDir, dataLogDir or the mounts there, and restart them; no file has been changed."+ifLost)
	case len(full) > 0:
		return finding(full, "these servers may not vote: their disks are full",
			"free some space there; they resume by themselves.")
	case len(loopback) > 0 && len(missing) > 0 && len(evident) == 0:
		return finding(loopback, loopbackFact, peers.LoopbackRemedy+". Start any server that is stopped.")
	case len(evident) > 0, len(cut) > 0 && len(failed) > 0:
		if len(evident) > 0 {
			failed = evident
		}
		servers, fact, remedy := summarize(failed)
		return Finding{NoQuorum, servers, lack + fact, meaning, remedy}, true
	case len(cut) > 0:
		return finding(cut, fmt.Sprintf("server %d cannot reach servers %v", cut[0].Diagnosis.ID, cut[0].Diagnosis.Unreachable), checkPorts)
	case len(corrupt) > 0 && couldElect(idle): // such a leader may be unable to sync its followers
		return finding(corrupt[:1], "this server "+cannotRead(&corrupt[0]),
			"start any voter that is down. Do not restart this one: "+awaitRepair)
	case len(missing) > 0:
		fact := fmt.Sprintf("the voters %v cannot be reached", missing)
		if len(unsynced) > 0 && histories > 0 {
			fact += ", and " + names(unsynced) + " cannot vote until synced by a leader"
		}
		if v == someVoters {
			return finding(idle, fact, askOthers+" Start those that are stopped.")
		}
		const startThem = "start the servers that do not respond. If they are running, pass them to doctor too."
		if len(unsynced) > 0 && mayBeNew(idle) {
			return finding(idle, fact, startThem+" "+emptyRemedy(idle))
		}
		return finding(idle, fact, startThem+lastResort)
	case v == someVoters, len(idle) < len(idle[0].Diagnosis.Voters), couldElect(idle):
		return f, false
	case histories > 1:
		return finding(idle, "the servers hold different histories",
			"choose one. Stop the servers that hold another, run quoll rejoin zoo.cfg on each and start them, which loses their writes.")
	case len(unsynced) > 0 && histories > 0:
		return finding(unsynced, "these servers may not vote: "+unsynced[0].Diagnosis.Why,
			"unless their disks can be brought back, "+recoverAll)
	case len(unsynced) > 0 && mayBeNew(idle):
		return finding(unsynced, "no server has a history",
			"find out whether the disks are missing or the ensemble is new. "+emptyRemedy(idle))
	case len(unsynced) > 0:
		return finding(unsynced, "no server has a history, but this is not a first start",
			"mount the disks or correct dataDir, and restart. "+
				"If quoll recover --dry-run finds quarantined data, "+recoverAll+" If the data is lost, use quoll restore.")
	}
	return f, false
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
