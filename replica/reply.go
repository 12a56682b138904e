package replica

import (
	"quoll/transport/jute"
	"quoll/transport/wire"
	"quoll/tree"
)

// appendResult appends the reply body for a successful write.
func appendResult(b []byte, r *tree.Result) []byte {
	switch r.Op {
	case wire.OpCreate, wire.OpCreateIfNotExists:
		return jute.AppendBuffer(b, r.Path)
	case wire.OpCreate2, wire.OpCreateContainer, wire.OpCreateTTL:
		return r.Stat.Append(jute.AppendBuffer(b, r.Path))
	case wire.OpSetData, wire.OpSetACL:
		return r.Stat.Append(b)
	case wire.OpReconfig:
		return r.Stat.Append(jute.AppendBuffer(b, r.Data))
	case wire.OpMulti:
		return appendMulti(b, r.Ops)
	default: // delete and closeSession have no body
		return b
	}
}

// appendMulti appends the results of a multi. Even if the multi failed, the reply header says OK;
// the individual results carry the error codes.
func appendMulti(b []byte, ops []tree.OpResult) []byte {
	for i := range ops {
		o := &ops[i]
		m := wire.MultiResult{Op: o.Op, Code: o.Code, Path: o.Path, Stat: o.Stat}
		b = m.Append(b)
	}
	return wire.MultiEnd.Append(b)
}
