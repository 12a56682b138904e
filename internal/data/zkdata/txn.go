package zkdata

import (
	"errors"
	"fmt"

	"quoll/transport/jute"
	"quoll/transport/wire"
)

// The types of txns, which are those of the requests that cause them.
const (
	TypeError           int32 = -1
	TypeCreate          int32 = 1
	TypeDelete          int32 = 2
	TypeSetData         int32 = 5
	TypeSetACL          int32 = 7
	TypeCheck           int32 = 13
	TypeMulti           int32 = 14
	TypeCreate2         int32 = 15
	TypeReconfig        int32 = 16
	TypeCreateContainer int32 = 19
	TypeDeleteContainer int32 = 20
	TypeCreateTTL       int32 = 21
	TypeCreateSession   int32 = -10
	TypeCloseSession    int32 = -11
)

var typeNames = map[int32]string{
	TypeError: "error", TypeCreate: "create", TypeDelete: "delete", TypeSetData: "setData", TypeSetACL: "setACL",
	TypeCheck: "check", TypeMulti: "multi", TypeCreate2: "create2", TypeReconfig: "reconfig",
	TypeCreateContainer: "createContainer", TypeDeleteContainer: "deleteContainer", TypeCreateTTL: "createTTL",
	TypeCreateSession: "createSession", TypeCloseSession: "closeSession",
}

// typeName returns the name of a txn type, or "" for an unknown one.
func typeName(t int32) string { return typeNames[t] }

// Txn is a log entry: the changes of one request. Its byte slices are valid until the reader's next
// call.
type Txn struct {
	Session int64
	Cxid    int32 // the client's number of the request
	Zxid    Zxid
	TimeMs  int64 // of the leader, since 1970
	Type    int32

	Ops       []Op     // what happened to znodes: one, or those of a multi
	TimeoutMs int32    // of a createSession
	Closed    [][]byte // paths that a closeSession deletes; before 3.6 it deletes what the session owns and names nothing
	Code      int32    // of an error txn

	// TreeDigest is the digest of the whole tree after the txn, or 0 if the server wrote none
	// (before 3.6, or disabled).
	TreeDigest uint64
}

// Op is a change to one znode, with the results that the leader computed.
type Op struct {
	Type    int32
	Path    []byte
	Data    []byte // nil: null
	ACL     []byte // the list as a jute vector
	Owner   int64  // of a create, as in Stat
	Creates int32  // of a create: the counter of the parent after it; -1: one more
	Version int32  // of setData and setACL: the new one
	Code    int32  // of an error
}

// decode reads an entry of a log.
func (t *Txn) decode(entry []byte) error {
	d := jute.NewDecoder(entry)
	*t = Txn{
		Session: d.Long(), Cxid: d.Int(), Zxid: Zxid(d.Long()), TimeMs: d.Long(), Type: d.Int(),
		Ops: t.Ops[:0], Closed: t.Closed[:0],
	}
	switch t.Type {
	case TypeCreateSession:
		t.TimeoutMs = d.Int()
	case TypeCloseSession:
		t.decodeClosed(&d)
	case TypeError:
		t.Code = d.Int()
	case TypeMulti:
		for n := d.Count(8); n > 0; n-- {
			op := Op{Type: d.Int()}
			inner := jute.NewDecoder(d.Buffer())
			t.decodeOp(&op, &inner)
			if inner.Err() != nil {
				d.Fail(inner.Err())
			}
			if d.Err() != nil {
				break
			}
		}
	default:
		t.decodeOp(&Op{Type: t.Type}, &d)
	}
	if d.Err() == nil && d.Len() == digestBytes && d.Int() == digestVersion {
		t.TreeDigest = uint64(d.Long())
	}
	switch err := d.Err(); {
	case errors.Is(err, errVersion):
		return fmt.Errorf("txn %v of type %d: %w", t.Zxid, t.Type, err)
	case err != nil:
		return corruptf("txn %v, a %s: %w", t.Zxid, typeName(t.Type), err)
	}
	return nil
}

// digestBytes is the size of what follows a txn's record since 3.6: the digest's version and value.
const digestBytes = 4 + 8

// decodeClosed reads the paths of a closeSession, if there are any. An older server writes nothing,
// and a newer one that is configured to omit them writes only the digest.
func (t *Txn) decodeClosed(d *jute.Decoder) {
	if first := jute.NewDecoder(d.Rest()); d.Len() == 0 || (d.Len() == digestBytes && first.Int() == digestVersion) {
		return
	}
	for n := d.Count(4); n > 0 && d.Err() == nil; n-- {
		t.Closed = append(t.Closed, d.Buffer())
	}
}

func (t *Txn) decodeOp(op *Op, d *jute.Decoder) {
	switch op.Type {
	case TypeError:
		op.Code = d.Int()
	case TypeCreate, TypeCreate2, TypeCreateContainer, TypeCreateTTL:
		t.decodeCreate(op, d)
	case TypeDelete, TypeDeleteContainer:
		op.Path = d.Buffer()
	case TypeCheck:
		op.Path, op.Version = d.Buffer(), d.Int()
	case TypeSetData, TypeReconfig:
		op.Path = d.Buffer()
		op.Data = d.Buffer()
		op.Version = d.Int()
	case TypeSetACL:
		op.Path = d.Buffer()
		op.ACL = wire.RawACLs(d)
		op.Version = d.Int()
	default:
		d.Fail(errVersion)
	}
	t.Ops = append(t.Ops, *op)
}

func (t *Txn) decodeCreate(op *Op, d *jute.Decoder) {
	op.Path = d.Buffer()
	op.Data = d.Buffer()
	op.ACL = wire.RawACLs(d)
	switch op.Type {
	case TypeCreateContainer:
		op.Owner = OwnerContainer
	case TypeCreate, TypeCreate2:
		if d.Bool() {
			op.Owner = t.Session
		}
	}
	op.Creates = -1
	if d.Len() > 0 { // the first releases of 3.4 wrote none
		op.Creates = d.Int()
	}
	if op.Type == TypeCreateTTL {
		op.Owner = ownerTTL | d.Long()&maxTTL
	}
}
