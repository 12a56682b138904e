package null

import (
	"fmt"

	"quoll/transport/jute"
	"quoll/transport/wire"
	"quoll/tree"
	"quoll/zab"
)

// session owns all writes.
const session = 1

// znodes adds the cost of Quoll's tree to a null ensemble: the leader prepares each write, and every
// member applies it. Nobody reads the tree, so that happens before the commit, while the bytes are
// still in the CPU cache. It is not safe for concurrent use.
type znodes struct {
	tree    *tree.Tree
	pending *tree.Pending
	result  tree.Result
	next    zab.Zxid
	records []byte
	fail    func(error)
}

// newZnodes returns an empty tree. fail is told of a rejected setData, which would cost too little.
func newZnodes(fail func(error)) *znodes {
	t := tree.New(tree.Options{})
	z := &znodes{tree: t, pending: tree.NewPending(t), next: 1<<32 + 1, fail: fail}
	z.write(wire.OpCreateSession, jute.AppendBuffer(jute.AppendInt(nil, 1), make([]byte, wire.PasswordSize)))
	return z
}

// execute prepares and applies a run of request frames. It returns a frame with the transaction of
// each, valid until the next call.
func (z *znodes) execute(requests []byte) []byte {
	z.records = z.records[:0]
	for frames := jute.NewDecoder(requests); frames.Len() > 0; {
		d := jute.NewDecoder(frames.Buffer())
		var h wire.RequestHeader
		h.Decode(&d)
		z.write(h.Op, d.Rest())
	}
	return z.records
}

func (z *znodes) write(op wire.Op, body []byte) {
	start := len(z.records)
	z.records = z.pending.Prepare(&zab.Request{Session: session, Op: int32(op), Body: body}, z.next, 0, wire.BeginFrame(z.records))
	z.records = wire.EndFrame(z.records, start)
	z.applyAll(z.records[start:])
	z.pending.Committed(z.tree.Applied())
	if op == wire.OpSetData && z.result.Code != wire.OK {
		z.fail(fmt.Errorf("the null server's tree rejected a setData: %w", z.result.Code))
	}
}

// applyAll applies what execute returned.
func (z *znodes) applyAll(records []byte) {
	for frames := jute.NewDecoder(records); frames.Len() > 0; z.next++ {
		z.tree.Apply(zab.Txn{Zxid: z.next, Data: frames.Buffer()}, &z.result)
	}
}
