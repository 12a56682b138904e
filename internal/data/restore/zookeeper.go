package restore

import (
	"io"
	"iter"
	"maps"
	"slices"

	"quoll/internal/data/zkdata"
	"quoll/tree"
	"quoll/zab"
)

// Znodes iterates over a ZooKeeper tree as Quoll znodes.
func Znodes(t *zkdata.Tree) iter.Seq[*tree.Znode] {
	return func(yield func(*tree.Znode) bool) {
		var to tree.Znode
		for z := range t.Znodes() {
			st := &z.Stat
			to = tree.Znode{
				Path: z.Path, Data: z.Data, ACL: z.ACL,
				Czxid: zab.Zxid(st.Czxid), Mzxid: zab.Zxid(st.Mzxid), Pzxid: zab.Zxid(st.Pzxid),
				Ctime: st.Ctime, Mtime: st.Mtime,
				Version: st.Version, Aversion: st.Aversion, Creates: st.Creates, Owner: zab.SessionID(st.Owner),
			}
			if !yield(&to) {
				return
			}
		}
	}
}

// FromZooKeeper converts a ZooKeeper tree to a Quoll tree.
func FromZooKeeper(from *zkdata.Tree) (*tree.Tree, error) {
	content := tree.Content{Zxid: zab.Zxid(from.Last), Znodes: Znodes(from)}
	for _, id := range slices.Sorted(maps.Keys(from.Sessions())) {
		if !zkdata.Ephemeral(id) { // of a server with the number 255
			from.CloseSession(id)
			continue
		}
		content.Sessions = append(content.Sessions, tree.Session{ID: zab.SessionID(id), TimeoutMs: from.Sessions()[id]})
	}
	r, w := io.Pipe()
	go func() { w.CloseWithError(content.Write(w)) }() // it ends with the reader
	t, err := tree.Restore(tree.Options{}, r)
	r.CloseWithError(err)
	return t, err
}
