package doctor

import (
	"fmt"
	"slices"
)

// copies finds the members that run on two hosts. One finding for each is enough.
func copies(servers []Server) (all []Finding) {
	var reported []uint64
	for i := range servers {
		for _, p := range peersOf(&servers[i]) {
			if p.Copies == nil || slices.Contains(reported, p.ID) {
				continue
			}
			reported = append(reported, p.ID)
			hosts := fmt.Sprintf("it connects to this server both from %s and from %s", p.Copies[0], p.Copies[1])
			if p.Copies[0] == "" { // conf is not in the whitelist
				hosts = `search this server's log for "two hosts" to see which`
			}
			meaning := "Two copies of a voter can each complete a quorum, which gives two leaders and loses writes."
			if p.Observer {
				meaning = "They keep breaking each other's connections, and a promotion would give two copies of a voter."
			}
			all = append(all, Finding{
				DuplicateID, servers[i].Name, fmt.Sprintf("server %d runs on two hosts: %s", p.ID, hosts), meaning,
				"check that the addresses belong to two machines. Stop and disable the one that should not run it, " +
					`and correct every zoo.cfg that names it: see "If the old host runs again" in docs/operate/MEMBERSHIP.md.`,
			})
		}
	}
	return all
}

// isCopy reports whether a server is one of two with its ID. It must not get the usual advice for a
// server that is not serving, which would help it to join.
func isCopy(s *Server, servers []Server) bool {
	return diagnosed(s) && slices.ContainsFunc(servers, func(other Server) bool {
		p := peerOf(&other, s.Diagnosis.ID)
		return p != nil && p.Copies != nil
	})
}
