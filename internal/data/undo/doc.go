// Package undo finds mistakes in a log, and works out what reverses them.
//
// A Finder groups transactions into incidents. A Planner replays the log from just before one, and
// returns the changes for a restore.Reversal. Witnesses check that a log belongs to an ensemble.
// Nothing here writes.
package undo

import (
	"strings"

	"quoll/internal/data/datadir"
	"quoll/transport/wire"
	"quoll/tree"
)

// kind is what an operation does to a znode.
type kind uint8

const (
	nothing kind = iota
	creates
	deletes
	setsData
	setsACL
)

func kindOf(op *tree.TxnOp) kind {
	if op.Code != wire.OK {
		return nothing
	}
	switch op.Op {
	case wire.OpCreate, wire.OpCreate2, wire.OpCreateContainer, wire.OpCreateTTL:
		return creates
	case wire.OpDelete, wire.OpDeleteContainer:
		return deletes
	case wire.OpSetData:
		return setsData
	case wire.OpSetACL:
		return setsACL
	default:
		return nothing
	}
}

// byClient reports whether a client asked for a txn's changes. The others end a session, a
// container or a TTL, or change the membership.
func byClient(txn *datadir.Txn) bool {
	return txn.Session != 0 && txn.Op != wire.OpCloseSession && txn.Op != wire.OpDeleteContainer &&
		txn.Op != wire.OpReconfig
}

// within reports whether path is top or one of its descendants.
func within(path, top string) bool {
	rest, ok := strings.CutPrefix(path, top)
	return ok && (rest == "" || rest[0] == '/' || top == "/")
}
