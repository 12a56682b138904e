package workload

import (
	"slices"

	"quoll/jepsen/history"
	"quoll/transport/wire"
)

// Operations returns the operations that a workload needs, and those that it can do without.
func Operations(name string) (required, optional []wire.Op) {
	switch name {
	case "append", "counter":
		required = []wire.Op{wire.OpSetData}
	case "register", "registers":
		required = []wire.Op{wire.OpSetData, wire.OpDelete, wire.OpExists}
	case "bank":
		required = []wire.Op{wire.OpMulti, wire.OpMultiRead}
	case "queue":
		required = []wire.Op{wire.OpDelete, wire.OpGetChildren}
		optional = []wire.Op{wire.OpSetWatches2}
	case "sequence":
		optional = []wire.Op{wire.OpDelete, wire.OpCreate2, wire.OpMulti}
	case "set":
	default:
		required = []wire.Op{wire.OpSetData, wire.OpDelete, wire.OpExists, wire.OpGetChildren}
		optional = []wire.Op{wire.OpSetWatches2, wire.OpMulti, wire.OpGetEphemerals, wire.OpAddWatch}
	}
	if name == "mixed" {
		optional = append(optional, wire.OpCreate2, wire.OpCreateContainer, wire.OpCreateTTL, wire.OpSetACL,
			wire.OpMultiRead, wire.OpGetAllChildrenNumber)
	}
	// Every run ends by writing a znode and reading all of them.
	return append(required, wire.OpCreate, wire.OpGetData, wire.OpGetChildren2, wire.OpSync), append(optional,
		wire.OpGetACL)
}

// Omit keeps the clients from New or Sized from issuing some of their optional Operations.
func Omit(clients []Client, ops []wire.Op) {
	for _, c := range clients {
		if a, ok := c.(*agent); ok {
			a.omitted = ops
		}
	}
}

func (a *agent) omits(kind wire.Op) bool { return slices.Contains(a.omitted, kind) }

func (a *agent) unsupported(op history.Op) bool {
	return a.omits(op.Kind) || slices.ContainsFunc(op.Ops, a.unsupported)
}
