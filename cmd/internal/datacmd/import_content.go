package datacmd

import (
	"context"
	"fmt"
	"io"
	"iter"
	"maps"
	"slices"

	"quoll/cmd/internal/cli"
	"quoll/restore"
	"quoll/transport/wire"
	"quoll/tree"
	"quoll/zab"
	"quoll/zkdata"
)

// firstZxid is what the zxids of Quoll are ahead of those of ZooKeeper in a tree that moves in: an epoch and a txn. So every
// txn from then on is newer than what any client has seen, and of two servers of the ZooKeeper the one that knew more still does.
var firstZxid = zab.MakeZxid(1, 1)

// converter turns the tree of a ZooKeeper into one for us, and counts what it has.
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
		case !zkdata.Ephemeral(id): // of a server with the number 255
			r.strangeSessions++
			r.droppedEphemerals += t.CloseSession(id)
		}
	}
	return s
}

// content returns what is to be written, and completes the report.
func (s *converter) content() *tree.Content {
	s.count()
	c := &tree.Content{Zxid: zab.Zxid(s.tree.Last) + firstZxid, Znodes: s.znodes()}
	sessions := s.tree.Sessions()
	for _, id := range slices.Sorted(maps.Keys(sessions)) {
		c.Sessions = append(c.Sessions, tree.Session{ID: zab.SessionID(id), TimeoutMs: sessions[id], Password: zkdata.Password(id)})
	}
	s.report.Sessions = len(c.Sessions)
	s.report.Zxid = c.Zxid.String()
	return c
}

// znodes returns the znodes without the list of servers: the ensemble is founded anew, from its zoo.cfg.
func (s *converter) znodes() iter.Seq[*tree.Znode] {
	return func(yield func(*tree.Znode) bool) {
		for z := range restore.Znodes(s.tree) {
			if string(z.Path) == cli.ConfigPath {
				z.Data, z.Version = []byte{}, -1
			}
			if !yield(z) {
				return
			}
		}
	}
}

// count looks at every znode for the report.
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

// interruptibleReader gives up with its context.
type interruptibleReader struct {
	ctx context.Context
	r   io.Reader
}

// Read implements io.Reader.
func (r interruptibleReader) Read(b []byte) (int, error) {
	if err := r.ctx.Err(); err != nil {
		return 0, fmt.Errorf("nothing was written: %w", err)
	}
	return r.r.Read(b)
}

// interruptibleWriter gives up with its context.
type interruptibleWriter struct {
	ctx context.Context
	w   io.Writer
}

// Write implements io.Writer.
func (w interruptibleWriter) Write(b []byte) (int, error) {
	if err := w.ctx.Err(); err != nil {
		return 0, err
	}
	return w.w.Write(b)
}
