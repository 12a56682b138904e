package tree

import (
	"bytes"

	"quoll/transport/wire"
)

// This file tells which names a client could find by listing the tree from its root. mayRead
// reports whether an ACL gives that client READ.

// Listable reports whether every ancestor of path exists, and the client may list it. One that is
// missing may have been protected. It costs as much as Lookup, and one ACL check for each ancestor.
func (t *Tree) Listable(path []byte, mayRead func([]wire.ACL) bool) bool {
	rest := bytes.TrimPrefix(path, []byte("/"))
	for id := rootID; len(rest) > 0; {
		if id == 0 || !mayRead(t.ACL(id)) {
			return false
		}
		var name []byte
		name, rest, _ = bytes.Cut(rest, []byte("/"))
		id = t.child(id, name)
	}
	return true
}

// Listable returns the paths in a list from EachSession whose ancestors the client may all list,
// and the number of the others.
func (l List) Listable(mayRead func([]wire.ACL) bool) (paths []string, others int) {
	for l.next != 0 {
		listable := l.view.listable(l.next, mayRead)
		if path := l.Next(); listable {
			paths = append(paths, string(path))
		} else {
			others++
		}
	}
	return paths, others
}

func (v *View) listable(id NodeID, mayRead func([]wire.ACL) bool) bool {
	for id != rootID {
		id = v.nodes.At(uint32(id)).parent
		acl := v.nodes.At(uint32(id)).acl
		if !mayRead(v.acls.At(uint32(acl)).acls) {
			return false
		}
	}
	return true
}
