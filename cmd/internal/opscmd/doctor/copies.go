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
			all = append(all, Finding{
				DuplicateID, servers[i].Name, fmt.Sprintf("server %d runs on two hosts: %s", p.ID, hosts),
				"Two copies of a voter can each complete a quorum, which gives two leaders and loses writes.",
				"stop and disable the host that should not run it, such as the old one after a move. Then correct " +
					`every zoo.cfg that names that host: see "If the old host runs again" in docs/operate/MEMBERSHIP.md.`,
			})
		}
	}
	return all
}
