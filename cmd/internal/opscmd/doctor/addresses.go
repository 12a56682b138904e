package doctor

import (
	"slices"

	"quoll/internal/peers"
	"quoll/transport/fourletter"
)

// Addresses notes the servers whose zoo.cfg has other addresses than the membership, and that reach
// every member. Broken connections are findings.
func Addresses(servers []Server) []string {
	return grouped(servers, func(s *Server) []string {
		if !hasOtherAddresses(s) || !reachesAll(s) {
			return nil
		}
		return []string{"zoo.cfg has other addresses than /zookeeper/config, and all members are reachable. " +
			"That is expected if addresses differ by site, or after a server has moved."}
	})
}

func hasOtherAddresses(s *Server) bool {
	return diagnosed(s) && s.Diagnosis.ServerList == peers.ListHasOtherAddresses
}

func reachesAll(s *Server) bool {
	return s.serves() && !slices.ContainsFunc(s.Diagnosis.Peers, func(p fourletter.Peer) bool {
		return p.Election.Failed() || p.Quorum.Failed()
	})
}

// onlyAddressesDiffer reports whether every member was examined, and their lists differ from the
// membership in nothing but addresses that work. The leader takes a site's edited list for a change
// that the other sites have yet to make.
func onlyAddressesDiffer(servers []Server) bool {
	examined := map[uint64]bool{}
	for i := range servers {
		s := &servers[i]
		if !diagnosed(s) || !reachesAll(s) || (s.Diagnosis.ServerList != peers.ListMatches && !hasOtherAddresses(s)) {
			return false
		}
		examined[s.Diagnosis.ID] = true
	}
	return len(with(servers, hasOtherAddresses)) > 0 &&
		!slices.ContainsFunc(servers[0].Diagnosis.Peers, func(p fourletter.Peer) bool { return !examined[p.ID] })
}
