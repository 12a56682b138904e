package doctor

import (
	"fmt"
	"slices"
	"strings"
)

// This file finds servers that serve different histories at the same time.

func leads(s *Server) bool { return s.serves() && s.Mode == "leader" }

// SeveralLeaders reports whether more than one of the servers serves as a leader.
func SeveralLeaders(servers []Server) bool { return len(with(servers, leads)) > 1 }

// sameSide reports whether two diagnosed servers serve under one leader. One sample may catch an
// election or a membership change halfway, so neither the epoch nor the voters alone divide them.
func sameSide(a, b *Server) bool {
	x, y := a.Diagnosis, b.Diagnosis
	return (x.History == y.History || x.History == "" || y.History == "") &&
		(x.Epoch == y.Epoch || slices.Equal(x.Voters, y.Voters))
}

// sides groups the serving members by what they serve. A leader is the first of its side. Members
// that did not reply to diag are left out, unless they lead.
func sides(servers []Server) (all [][]Server) {
	for _, s := range with(servers, leads) {
		all = append(all, []Server{s})
	}
	for _, s := range with(servers, func(s *Server) bool {
		return s.serves() && diagnosed(s) && !leads(s) && s.Mode != "standalone"
	}) {
		best := -1
		for i, side := range all {
			first := &side[0]
			if diagnosed(first) && sameSide(first, &s) && (best < 0 || first.Diagnosis.Epoch == s.Diagnosis.Epoch) {
				best = i
			}
		}
		switch {
		case best >= 0:
			all[best] = append(all[best], s)
		case !slices.ContainsFunc(all, func(side []Server) bool { return !diagnosed(&side[0]) }):
			all = append(all, []Server{s}) // otherwise it may follow a leader without a diagnosis
		}
	}
	return all
}

// describeSide describes one side of a split: its leader and the history that it serves.
func describeSide(side []Server) string {
	first := &side[0]
	var facts []string
	if leads(first) {
		facts = append(facts, "leader "+first.Name)
	}
	if d := first.Diagnosis; d != nil {
		facts = append(facts, "history "+d.History)
		if d.Parent != "" {
			facts = append(facts, "recovered from "+d.Parent)
		}
		facts = append(facts, fmt.Sprintf("voters %v", d.Voters), fmt.Sprintf("epoch %d", d.Epoch))
		if d.Forced != 0 {
			facts = append(facts, fmt.Sprintf("began epoch %d while most disks were empty or outdated", d.Forced))
		}
	}
	facts = append(facts, fmt.Sprintf("zxid %#x", first.Zxid))
	if n, ok := first.Numbers["znode_count"]; ok {
		facts = append(facts, plural(n, "znode"))
	}
	return names(side) + ": " + strings.Join(facts, ", ") + "."
}

const chooseSide = "if these are meant to be separate ensembles, pass doctor the servers of only one. Otherwise back up both " +
	"sides (quoll backup) and choose one. Stop all servers of the other, give them the server.N lines of the chosen side " +
	"and their own, run quoll rejoin zoo.cfg on each and start them, which loses the writes that only they have."

// split finds two leaders, or servers that serve two histories.
func split(servers []Server) []Finding {
	all := sides(servers)
	if len(all) < 2 {
		return nil
	}
	var firsts []Server
	var held, histories []string
	for _, side := range all {
		firsts = append(firsts, side[0])
		held = append(held, describeSide(side))
		if d := side[0].Diagnosis; d != nil && !slices.Contains(histories, d.History) {
			histories = append(histories, d.History)
		}
	}
	var facts []string
	if n := len(with(firsts, leads)); n > 1 {
		facts = append(facts, several(n, "leaders"))
	}
	remedy := chooseSide
	if len(histories) > 1 {
		facts = append(facts, several(len(histories), "histories"))
	} else {
		remedy = "a deposed leader steps down within syncLimit, and a stuck one says so after 30 s, so wait for both and " +
			"run doctor again. If the finding remains: " + remedy
	}
	if len(histories) == 1 && len(with(firsts, diagnosed)) == len(firsts) {
		facts = append(facts, several(len(all), "branches of one history"))
	}
	meaning := "Each side may acknowledge writes, and grant locks, that the other never sees; a higher zxid does not " +
		"mean more recent data. " + strings.Join(held, " ")
	return []Finding{{SplitEnsemble, names(firsts), strings.Join(facts, " and "), meaning, remedy}}
}

func several(n int, things string) string {
	if n == 2 {
		return "two " + things
	}
	return fmt.Sprint(n, " ", things)
}
