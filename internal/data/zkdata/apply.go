package zkdata

import (
	"bytes"
	"slices"
)

// Apply replays a txn as ZooKeeper does at startup. The snapshot may have seen later txns, so an
// operation that does not fit is skipped: its effect is already there, or already undone. A
// parent's counters are still raised, and never lowered. Once replay has passed everything that the
// snapshot saw, the tree is exactly that of the last txn.
func (t *Tree) Apply(txn *Txn) error {
	t.Last = txn.Zxid
	switch txn.Type {
	case TypeCreateSession:
		t.sessions[txn.Session] = txn.TimeoutMs
		return nil
	case TypeCloseSession:
		t.closeSession(txn.Session, txn.Closed, txn.Zxid)
		return nil
	}
	if slices.ContainsFunc(txn.Ops, func(op Op) bool { return op.Type == TypeError }) {
		return nil // a multi that failed has changed nothing
	}
	for i := range txn.Ops {
		if err := t.apply(txn, &txn.Ops[i]); err != nil {
			return err
		}
	}
	return nil
}

func (t *Tree) apply(txn *Txn, op *Op) error {
	switch op.Type {
	case TypeCreate, TypeCreate2, TypeCreateContainer, TypeCreateTTL:
		return t.create(txn, op)
	case TypeDelete, TypeDeleteContainer:
		t.delete(op.Path, txn.Zxid)
	case TypeSetData, TypeReconfig:
		return t.change(op.Path, func(id uint32, n *node) error {
			n.version = op.Version
			n.mzxid = int64(txn.Zxid)
			n.mtime = txn.TimeMs
			return t.replace(id, op.Data)
		})
	case TypeSetACL:
		return t.change(op.Path, func(_ uint32, n *node) error {
			n.acl, n.aversion = t.lists.add(op.ACL), op.Version
			return nil
		})
	}
	return nil
}

// change applies f to a znode, if it exists, and updates the digest.
func (t *Tree) change(path []byte, f func(id uint32, n *node) error) error {
	if len(path) == 1 {
		path = nil // the root
	}
	id := t.lookup(path)
	if id == 0 {
		return nil
	}
	t.account(-1, path, id)
	err := f(id, t.at(id))
	t.account(+1, path, id)
	return err
}

func (t *Tree) create(txn *Txn, op *Op) error {
	above, name := split(op.Path)
	parent := t.lookup(above)
	if parent == 0 || len(name) == 0 || op.Path[0] != '/' {
		return nil
	}
	acl := t.lists.add(op.ACL)
	// A fuzzy snapshot may hold the parent from before this create and the child from after it, so
	// the parent's counters are updated even if the child exists.
	if n := t.at(parent); op.Creates == -1 || op.Creates > n.creates {
		t.account(-1, above, parent)
		n.creates++
		if op.Creates != -1 {
			n.creates = op.Creates
		}
		n.pzxid = int64(txn.Zxid)
		t.account(+1, above, parent)
	}
	if id := t.child(parent, name); id != 0 {
		if n := t.at(id); n.acl == 0 {
			n.acl = acl
		}
		return nil
	}
	z := int64(txn.Zxid)
	err := t.attach(parent, op.Path, name, op.Data, node{
		czxid: z, mzxid: z, pzxid: z, ctime: txn.TimeMs, mtime: txn.TimeMs, owner: op.Owner, acl: acl,
	})
	return err
}

func (t *Tree) delete(path []byte, z Zxid) {
	above, name := split(path)
	parent := t.lookup(above)
	if parent == 0 || len(name) == 0 || path[0] != '/' {
		return
	}
	if n := t.at(parent); int64(z) > n.pzxid {
		t.account(-1, above, parent)
		n.pzxid = int64(z)
		t.account(+1, above, parent)
	}
	if id := t.child(parent, name); id != 0 {
		t.detach(path, id)
	}
}

// closeSession ends a session. It deletes the paths that the txn lists, and all ephemerals that the
// session owns.
func (t *Tree) closeSession(session int64, paths [][]byte, z Zxid) {
	delete(t.sessions, session)
	for _, path := range paths {
		t.delete(path, z)
	}
	for _, path := range t.Ephemerals(session) {
		t.delete(path, z)
	}
}

// CloseSession ends a session as if it had expired after the last txn, and returns the number of
// ephemerals that it deleted.
func (t *Tree) CloseSession(session int64) int {
	n := len(t.owned[session])
	t.closeSession(session, nil, t.Last)
	return n
}

// Ephemerals returns the paths of the ephemerals of a session, in order.
func (t *Tree) Ephemerals(session int64) [][]byte {
	paths := make([][]byte, 0, len(t.owned[session]))
	for id := range t.owned[session] {
		paths = append(paths, t.pathOf(id))
	}
	slices.SortFunc(paths, bytes.Compare)
	return paths
}
