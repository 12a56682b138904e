package datadir

import (
	"slices"
	"strings"
	"time"

	"quoll/transport/wire"
	"quoll/tree"
	"quoll/tree/poison"
	"quoll/zab"
)

// Txn is a txn with its operations. It is only valid during the call that receives it.
type Txn struct {
	tree.Header
	Zxid  zab.Zxid
	Epoch uint32
	Bytes int // of the txn in the log
	Ops   []tree.TxnOp
}

// describe fills in what a txn of the log did.
func (t *Txn) describe(txn zab.Txn) (err error) {
	t.Zxid = txn.Zxid
	t.Epoch = uint32(txn.Zxid.Epoch())
	t.Bytes = len(txn.Data)
	poison.Clear(t.Ops)
	t.Ops = t.Ops[:0]
	t.Header, err = tree.DescribeTxn(txn.Data, func(op *tree.TxnOp) { t.Ops = append(t.Ops, *op) })
	return err
}

// describing returns a function that gives f each txn with what it did.
func describing(f func(*Txn) error) func(zab.Txn) error {
	var t Txn
	return func(txn zab.Txn) error {
		if err := t.describe(txn); err != nil {
			return err
		}
		return f(&t)
	}
}

// Op is one operation of a txn.
type Op struct {
	Zxid    zab.Zxid
	Time    time.Time
	Session zab.SessionID
	Op      wire.Op
	Multi   bool // it is a part of a multi
	Path    string
	Bytes   int
	Count   int32 // see tree.TxnOp
	Owner   zab.SessionID
	Code    wire.Code // why it failed
}

// Filter selects operations by subtree and session.
type Filter struct {
	Path    string // and all below it; empty: any
	Session zab.SessionID
}

func (f *Filter) wants(session zab.SessionID, op *tree.TxnOp) bool {
	if f.Session != 0 && f.Session != session {
		return false
	}
	if f.Path == "" || f.Path == "/" {
		return true
	}
	rest, below := strings.CutPrefix(string(op.Path), f.Path)
	return below && (rest == "" || rest[0] == '/')
}

// Ops calls add with each operation of txn that matches the filter.
func (f *Filter) Ops(txn *Txn, add func(*Op)) {
	for i := range txn.Ops {
		op := &txn.Ops[i]
		if f.wants(txn.Session, op) {
			add(&Op{
				Zxid: txn.Zxid, Time: time.UnixMilli(txn.TimeMs), Session: txn.Session, Op: op.Op, Multi: txn.Op == wire.OpMulti,
				Path: string(op.Path), Bytes: len(op.Data), Count: op.Count, Owner: op.Owner, Code: op.Code,
			})
		}
	}
}

// Epoch summarizes the txns of one epoch.
type Epoch struct {
	Epoch  uint32
	First  zab.Zxid
	Last   zab.Zxid
	Txns   int
	Bytes  int64
	Failed int // txns with a failed operation, which use a zxid but change no znode
	Began  time.Time
	Ended  time.Time
	Ops    map[string]int // by name of the request
}

// Epochs accumulates txns by epoch.
type Epochs struct{ List []Epoch }

// Add counts the next txn.
func (e *Epochs) Add(txn *Txn) {
	at := time.UnixMilli(txn.TimeMs)
	n := len(e.List)
	if n == 0 || e.List[n-1].Epoch != txn.Epoch {
		e.List = append(e.List, Epoch{Epoch: txn.Epoch, First: txn.Zxid, Began: at, Ops: map[string]int{}})
		n++
	}
	last := &e.List[n-1]
	last.Last, last.Ended = txn.Zxid, at
	last.Txns++
	last.Bytes += int64(txn.Bytes)
	last.Ops[txn.Op.String()]++
	if slices.ContainsFunc(txn.Ops, func(op tree.TxnOp) bool { return op.Code != wire.OK }) {
		last.Failed++
	}
}
