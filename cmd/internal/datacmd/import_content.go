package datacmd

import (
	"maps"
	"slices"

	"quoll/cmd/internal/cli"
	"quoll/internal/data/zkdata"
	"quoll/tree"
	"quoll/zab"
)

// closeSessions closes those of ZooKeeper's sessions that are not converted, or all of them.
func (r *importReport) closeSessions(t *zkdata.Tree, all bool) {
	for _, id := range slices.Sorted(maps.Keys(t.Sessions())) {
		switch {
		case all:
			r.droppedSessions++
			r.droppedEphemerals += t.CloseSession(id)
		case !zkdata.Ephemeral(id): // created by server 255
			r.strangeSessions++
			r.droppedEphemerals += t.CloseSession(id)
		}
	}
	r.Sessions = len(t.Sessions())
}

// count gathers the statistics of the report.
func (r *importReport) count(t *zkdata.Tree) {
	locked := map[string]*int{} // znodes by list; pointers, because an assignment would copy the key
	for z := range t.Znodes() {
		r.Znodes++
		r.DataBytes += int64(len(z.Data))
		const setDataBytes = 20
		if n := setDataBytes + len(z.Path) + len(z.Data); n > r.largestWrite {
			r.largestWrite, r.largestPath = n, string(z.Path)
		}
		switch owner := z.Stat.Owner; {
		case owner == 0:
		case owner == zkdata.OwnerContainer:
			r.Containers++
		case zkdata.TTLMs(owner) != 0:
			r.Expiring++
		default:
			r.Ephemerals++
		}
		if string(z.Path) == cli.ConfigPath {
			r.members = len(z.Data) > 0
		}
		_, name := tree.Split(z.Path)
		r.MemoryBytes += tree.ZnodeFootprint(len(name), len(z.Data))
		if string(name) == "zookeeper_limits" {
			r.Quotas++
		}
		if n := locked[string(z.ACL)]; n != nil {
			*n++
		} else {
			locked[string(z.ACL)] = new(1)
		}
	}
	for raw, n := range locked {
		r.MemoryBytes += tree.ACLFootprint(len(raw))
		seen := []string{zab.SchemeWorld, zab.SchemeDigest, zab.SchemeIP, zab.SchemeHost, zab.SchemeSuper} // these need no setup
		for _, entry := range zkdata.DecodeACL([]byte(raw)) {
			if !slices.Contains(seen, entry.Scheme) {
				seen = append(seen, entry.Scheme)
				r.schemes[entry.Scheme] += *n
			}
		}
	}
}
