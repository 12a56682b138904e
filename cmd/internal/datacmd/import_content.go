package datacmd

import (
	"maps"
	"slices"

	"quoll/cmd/internal/cli"
	"quoll/internal/source"
	"quoll/tree"
	"quoll/zab"
	"quoll/zkdata"
)

// converter turns ZooKeeper's tree into Quoll's, and counts what it holds.
type converter struct {
	tree   *zkdata.Tree
	report *importReport
}

func newConverter(t *zkdata.Tree, r *importReport, dropSessions bool) *converter {
	s := &converter{tree: t, report: r}
	for _, id := range slices.Sorted(maps.Keys(t.Sessions())) {
		switch {
		case dropSessions:
			r.droppedSessions++
			r.droppedEphemerals += t.CloseSession(id)
		case !zkdata.Ephemeral(id): // created by server 255
			r.strangeSessions++
			r.droppedEphemerals += t.CloseSession(id)
		}
	}
	return s
}

// content returns what is to be written, and completes the report.
func (s *converter) content() *tree.Content {
	s.count()
	c := source.ContentOf(s.tree)
	s.report.Sessions = len(c.Sessions)
	return c
}

// count gathers the statistics of the report.
func (s *converter) count() {
	r := s.report
	locked := map[string]int{} // znodes by list, for those that name schemes
	for z := range s.tree.Znodes() {
		r.Znodes++
		r.DataBytes += int64(len(z.Data))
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
		if _, limits := tree.Split(z.Path); string(limits) == "zookeeper_limits" {
			r.Quotas++
		}
		locked[string(z.ACL)]++
	}
	for raw, n := range locked {
		seen := []string{zab.SchemeWorld, zab.SchemeDigest, zab.SchemeIP, zab.SchemeHost, zab.SchemeSuper} // these need no setup
		for _, entry := range zkdata.DecodeACL([]byte(raw)) {
			if !slices.Contains(seen, entry.Scheme) {
				seen = append(seen, entry.Scheme)
				r.schemes[entry.Scheme] += n
			}
		}
	}
}
