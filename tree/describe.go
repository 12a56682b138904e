package tree

import (
	"fmt"

	"quoll/transport/jute"
	"quoll/transport/wire"
	"quoll/zab"
)

// TxnOp describes one operation in a transaction, for log inspection. Its slices alias the
// transaction.
type TxnOp struct {
	Op    wire.Op
	Code  wire.Code // the error, if any; a failed operation has only Op and Code
	Path  []byte
	Data  []byte
	ACL   []byte // encoded as a jute vector (create, setACL)
	Count int32  // new version (setData), new aversion (setACL) or the parent's create count (create)
	Owner zab.SessionID
}

// DescribeTxn calls f for each operation in a transaction, in order. A multi yields its operations.
// A closeSession yields a delete for each ephemeral, followed by the closeSession itself. It is
// safe to call on untrusted input.
func DescribeTxn(data []byte, f func(*TxnOp)) (Header, error) {
	d := jute.NewDecoder(data)
	var h Header
	h.decode(&d)
	code := wire.Code(d.Int())
	op := TxnOp{Op: h.Op, Code: code}

	switch {
	case d.Err() != nil: // reported below
	case code != wire.OK:
		f(&op)
	case h.Op == wire.OpMulti:
		for n := d.Count(8); n > 0 && d.Err() == nil; n-- {
			describe(wire.Op(d.Int()), &d, f)
		}
	case h.Op == wire.OpCreateSession:
		op.Count = d.Int() // its time-out
		d.Buffer()
		f(&op)
	case h.Op == wire.OpCloseSession:
		for n := d.Count(4); n > 0 && d.Err() == nil; n-- {
			f(&TxnOp{Op: wire.OpDelete, Path: d.Buffer()})
		}
		f(&op)
	default:
		describe(h.Op, &d, f)
	}

	if err := d.Err(); err != nil {
		return h, fmt.Errorf("tree: txn of op %d, %d bytes: %w", h.Op, len(data), err)
	}
	return h, nil
}

func describe(op wire.Op, d *jute.Decoder, f func(*TxnOp)) {
	var c change
	c.decode(op, d)
	if d.Err() == nil {
		f(&TxnOp{Op: c.op, Code: c.code, Path: c.path, Data: c.data, ACL: c.acl, Count: c.count, Owner: c.owner})
	}
}

// Preorder calls f for each znode in a subtree, parents before children and the oldest sibling
// first, until f returns false. depth is 0 for top.
func (t *Tree) Preorder(top NodeID, f func(id NodeID, depth int) bool) {
	depth := 0
	for id := top; f(id, depth); {
		if first := t.firstChild(id); first != 0 {
			id, depth = t.at(first).prev, depth+1
			continue
		}
		for id != top && t.firstChild(t.at(id).parent) == id {
			id, depth = t.at(id).parent, depth-1
		}
		if id == top {
			return
		}
		id = t.at(id).prev
	}
}

// Name returns the name of a znode, which is empty for the root. It aliases the tree.
func (t *Tree) Name(n NodeID) []byte { return t.name(t.at(n)) }

// TTL returns the TTL in ms that is encoded in a znode's owner, or 0 if there is none.
func TTL(owner zab.SessionID) int64 {
	if kindOf(owner) != expiring {
		return 0
	}
	return ttlMs(owner)
}

// Owner returns a znode's stored owner, which is the session ID for an ephemeral znode and 0 for a
// persistent one.
func (t *Tree) Owner(n NodeID) zab.SessionID { return t.extra(t.at(n)).owner }

// Ephemeral reports whether a znode's stored owner is a session.
func Ephemeral(owner zab.SessionID) bool { return kindOf(owner) == ephemeral }
