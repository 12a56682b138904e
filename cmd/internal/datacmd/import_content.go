package datacmd

import (
	"maps"
	"slices"

	"quoll/cmd/internal/cli"
	"quoll/restore"
	"quoll/transport/wire"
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
	c := &tree.Content{Znodes: restore.Znodes(s.tree)}
	sessions := s.tree.Sessions()
	for _, id := range slices.Sorted(maps.Keys(sessions)) {
		c.Sessions = append(c.Sessions, tree.Session{ID: zab.SessionID(id), TimeoutMs: sessions[id], Password: zkdata.Password(id)})
	}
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
		acls := zkdata.DecodeACL([]byte(raw))
		for _, scheme := range []string{zab.SchemeSASL, zab.SchemeX509} {
			if slices.ContainsFunc(acls, func(a wire.ACL) bool { return a.Scheme == scheme }) {
				r.schemes[scheme] += n
			}
		}
	}
}
