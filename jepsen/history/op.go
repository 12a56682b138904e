package history

import (
	"quoll/transport/wire"
	"quoll/zab"
)

// Op is a decoded client request. Kind determines which fields are used.
type Op struct {
	Kind    wire.Op
	Path    string
	Data    []byte          // creates, setData; nil is null
	Version int32           // delete, setData, setACL, check
	Mode    wire.CreateMode // creates
	TTLMs   int64           // createTTL
	ACL     []wire.ACL      // creates, setACL
	Watch   bool            // exists, getData, getChildren, getChildren2: set a watch

	WatchMode int32    // addWatch
	Ops       []Op     // multi, multiRead
	Rewatch   *Rewatch // setWatches2
	TimeoutMs int32    // createSession
	Password  []byte   // createSession
}

// Rewatch lists the watches that a reconnecting client restores.
type Rewatch struct {
	SinceZxid                              int64 // the last zxid that the client saw
	Data, Exist, Child, Persistent, Recurs []string
}

// Result is the actual or expected reply to an Op.
type Result struct {
	Code     wire.Code
	Path     string // creates, sync
	Data     []byte // getData
	Stat     wire.Stat
	ACL      []wire.ACL
	Children []string // in any order
	Count    int32    // getAllChildrenNumber
	Results  []Result // multi, multiRead: one per op; a failed op has Kind OpError
	Kind     wire.Op  // within Results: the type of this result
}

// IsWrite reports whether the op requires a transaction.
func (o *Op) IsWrite() bool {
	switch o.Kind {
	case wire.OpCreateSession, wire.OpCloseSession:
		return true
	default:
		return o.Kind.IsWrite()
	}
}

// Commit is an entry in the committed sequence. The simulator records all of them; a recorder of
// real processes sees none.
type Commit struct {
	Zxid    zab.Zxid
	Session zab.SessionID // the requesting session, or the one opened or closed
	Xid     zab.Xid       // 0 if no client requested it, as for expiry or container removal
	TimeMs  int64         // the leader's timestamp, treated as data
	Op      Op            // the request
	Auth    []zab.AuthID  // identities of the requesting connection
	Code    wire.Code     // the outcome that the server recorded
	Refused int           // position of the multi op rejected for lack of capacity; 0 if none
	Seen    Moment        // when a server first applied it and made it visible; zero if unknown
}
