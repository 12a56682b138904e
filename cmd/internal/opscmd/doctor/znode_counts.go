package doctor

import (
	"fmt"
	"slices"

	"quoll/transport/fourletter"
)

// This file finds replicas of Apache ZooKeeper that have diverged. Quoll compares digests itself.
//
// ZooKeeper changes its tree and then its zxid, and srvr reads the two without a lock, so a single
// reply may pair a zxid with the count of a later one. A count that two consecutive replies repeat
// is wrong only if the server stood still in the middle of a transaction.

// Count is the zxid and the number of znodes in one reply to srvr.
type Count struct {
	Zxid   uint64
	Znodes int64
}

// confirmations is the number of zxids at which two busy servers must differ by the same amount.
const confirmations = 3

// comparison is what is known about the znode counts of two servers.
type comparison struct {
	equal, differ bool  // neither, if the replies do not tell
	a, b          Count // the evidence, if they differ
}

// Countable reports whether the server's znode count is compared with the others'.
func (s *Server) Countable() bool {
	return s.serves() && !fourletter.IsQuoll(s.Version) && s.Mode != "standalone"
}

// comparablePair excludes different releases, which create and count different znodes.
func comparablePair(a, b *Server) bool {
	return a.Name != b.Name && a.Countable() && b.Countable() && a.Version == b.Version
}

// repeated returns the counts that two consecutive replies agree on, once each.
func repeated(replies []Count) (all []Count) {
	for i := 1; i < len(replies); i++ {
		if replies[i] == replies[i-1] && !slices.Contains(all, replies[i]) {
			all = append(all, replies[i])
		}
	}
	return all
}

// quiescent reports whether nothing has changed since the first sample, a second or more ago.
func quiescent(replies []Count) bool { return len(slices.Compact(slices.Clone(replies))) == 1 }

// alignNewLeader gives a leader without a write in its epoch the zxid of its followers. It reports
// the start of that epoch, while they report the last transaction that they share with it. A
// follower may still belong to the previous leader, so all the others, at least two, must agree.
func alignNewLeader(servers []Server) []Server {
	still := with(servers, func(s *Server) bool { return s.Countable() && len(s.Counts) > 1 && quiescent(s.Counts) })
	i := slices.IndexFunc(still, func(s Server) bool { return leads(&s) && s.Counts[0].Zxid&zxidCounter == 0 })
	if i < 0 || len(still) < max(3, len(servers), voters(servers)) {
		return servers
	}

	own, last := still[i].Counts[0], still[(i+1)%len(still)].Counts[0].Zxid
	agreeing := with(still, func(s *Server) bool { return s.Counts[0].Zxid == last })
	if len(agreeing) == len(still)-1 && last < own.Zxid {
		own.Zxid = last
		still[i].Counts = []Count{own, own}
	}
	return still
}

// compareCounts compares two servers at the zxids that both have reported.
func compareCounts(a, b *Server) (c comparison) {
	zxids := map[int64]int{} // by difference
	theirs := repeated(b.Counts)
	for _, x := range repeated(a.Counts) {
		for _, y := range theirs {
			if x.Zxid != y.Zxid {
				continue
			}
			difference := x.Znodes - y.Znodes
			if difference == 0 {
				return comparison{equal: true}
			}
			zxids[difference]++
			if zxids[difference] >= confirmations || (quiescent(a.Counts) && quiescent(b.Counts)) {
				c = comparison{differ: true, a: x, b: y}
			}
		}
	}
	return c
}

// tally compares s with the other servers. It returns how many have the same count, and those that
// do not.
func tally(s *Server, servers []Server) (equal int, different []Server) {
	for _, other := range with(servers, func(other *Server) bool { return comparablePair(s, other) }) {
		switch c := compareCounts(s, &other); {
		case c.equal:
			equal++
		case c.differ:
			different = append(different, other)
		}
	}
	return equal, different
}

// NeedsCounts reports whether more replies to srvr may decide a comparison.
func NeedsCounts(servers []Server) bool {
	return slices.ContainsFunc(servers, func(s Server) bool {
		return slices.ContainsFunc(servers, func(other Server) bool {
			mayMeet := !quiescent(s.Counts) || !quiescent(other.Counts)
			return comparablePair(&s, &other) && mayMeet && compareCounts(&s, &other) == comparison{}
		})
	})
}

// uncounted returns the ZooKeeper servers that could be compared with none of the others.
func uncounted(servers []Server) []Server {
	countable := with(alignNewLeader(servers), (*Server).Countable)
	if len(countable) < 2 || SeveralLeaders(servers) {
		return nil
	}
	return with(countable, func(s *Server) bool {
		equal, different := tally(s, countable)
		return equal+len(different) == 0
	})
}

// differentCounts finds the servers whose znode count differs from another's at the same zxid. It
// leaves out a server that more servers agree with than with any that it differs from.
func differentCounts(servers []Server) (all []Finding) {
	servers = alignNewLeader(servers)
	for i := range servers {
		s := &servers[i]
		equal, different := tally(s, servers)
		rival := slices.IndexFunc(different, func(other Server) bool {
			theirs, _ := tally(&other, servers)
			return theirs >= equal
		})
		if rival < 0 {
			continue
		}
		c := compareCounts(s, &different[rival])
		all = append(all, Finding{
			Problem: Diverged, Server: s.Name,
			Fact: fmt.Sprintf("its znode count at zxid %#x is %d, but that of %s is %d",
				c.a.Zxid, c.a.Znodes, different[rival].Name, c.b.Znodes),
			Meaning: "These replicas have diverged, so clients read different data. " +
				"A migration may impose either tree on all servers.",
			Remedy: "back up every server, and compare their trees with quoll dump. Migrate a host with the wrong tree " +
				`last, once Quoll serves on the others: see "Check for diverged replicas" in docs/operate/MIGRATING.md.`,
		})
	}
	return all
}
