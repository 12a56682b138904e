package wire

import (
	"cmp"
	"strconv"
)

// Op is the type of a client request.
type Op int32

// The operations of ZooKeeper's client protocol.
const (
	OpNotification         Op = 0
	OpCreate               Op = 1
	OpDelete               Op = 2
	OpExists               Op = 3
	OpGetData              Op = 4
	OpSetData              Op = 5
	OpGetACL               Op = 6
	OpSetACL               Op = 7
	OpGetChildren          Op = 8
	OpSync                 Op = 9
	OpPing                 Op = 11
	OpGetChildren2         Op = 12
	OpCheck                Op = 13
	OpMulti                Op = 14
	OpCreate2              Op = 15
	OpReconfig             Op = 16
	OpCheckWatches         Op = 17
	OpRemoveWatches        Op = 18
	OpCreateContainer      Op = 19
	OpDeleteContainer      Op = 20
	OpCreateTTL            Op = 21
	OpMultiRead            Op = 22
	OpAuth                 Op = 100
	OpSetWatches           Op = 101
	OpSASL                 Op = 102
	OpGetEphemerals        Op = 103
	OpGetAllChildrenNumber Op = 104
	OpSetWatches2          Op = 105
	OpAddWatch             Op = 106
	OpWhoAmI               Op = 107
	OpCreateSession        Op = -10
	OpCloseSession         Op = -11
	OpError                Op = -1
)

// OpInfo describes an operation. A name is empty if the operation does not appear in that place.
type OpInfo struct {
	Name    string // as in ZooKeeper's documentation
	Metric  string // suffix of the op_count_ metric that counts it
	Abbrev  string // as the four-letter word cons shows it
	Audit   string // name in the audit log
	HasPath bool   // the request starts with the path of the znode that it reads or writes
	kind    opKind
}

// opKind says how a server handles a client's request.
type opKind uint8

const (
	notRequest opKind = iota // clients may not send it
	read                     // served from the state of the connected server
	write                    // becomes a transaction
	control                  // concerns the connection or its session
)

// ops describes every operation. It is indexed by the opcode's low byte, so two opcodes that share
// one do not compile.
var ops = [256]OpInfo{
	OpCreate:          {Name: "create", kind: write, HasPath: true, Metric: "create", Abbrev: "CREA", Audit: "create"},
	OpCreate2:         {Name: "create2", kind: write, HasPath: true, Metric: "create", Abbrev: "CREA", Audit: "create"},
	OpCreateContainer: {Name: "createContainer", kind: write, HasPath: true, Metric: "create", Abbrev: "CREA", Audit: "create"},
	OpCreateTTL:       {Name: "createTTL", kind: write, HasPath: true, Metric: "create", Abbrev: "CREA", Audit: "create"},
	OpDelete:          {Name: "delete", kind: write, HasPath: true, Metric: "delete", Abbrev: "DELE", Audit: "delete"},
	OpSetData:         {Name: "setData", kind: write, HasPath: true, Metric: "set_data", Abbrev: "SETD", Audit: "setData"},
	OpSetACL:          {Name: "setACL", kind: write, HasPath: true, Metric: "set_acl", Abbrev: "SETA", Audit: "setAcl"},
	OpMulti:           {Name: "multi", kind: write, Metric: "multi", Abbrev: "MULT", Audit: "multiOperation"},
	OpReconfig:        {Name: "reconfig", kind: write, Metric: "reconfig", Audit: "reconfig"},

	OpExists:               {Name: "exists", kind: read, HasPath: true, Metric: "exists", Abbrev: "EXIS"},
	OpGetData:              {Name: "getData", kind: read, HasPath: true, Metric: "get_data", Abbrev: "GETD"},
	OpGetACL:               {Name: "getACL", kind: read, HasPath: true, Metric: "get_acl", Abbrev: "GETA"},
	OpGetChildren:          {Name: "getChildren", kind: read, HasPath: true, Metric: "get_children", Abbrev: "GETC"},
	OpGetChildren2:         {Name: "getChildren2", kind: read, HasPath: true, Metric: "get_children", Abbrev: "GETC"},
	OpGetAllChildrenNumber: {Name: "getAllChildrenNumber", kind: read, HasPath: true, Metric: "get_all_children_number", Abbrev: "GETACN"},
	OpGetEphemerals:        {Name: "getEphemerals", kind: read, Metric: "get_ephemerals", Abbrev: "GETE"},
	OpMultiRead:            {Name: "multiRead", kind: read, Metric: "multi_read", Abbrev: "MLTR"},
	OpAddWatch:             {Name: "addWatch", kind: read, Metric: "add_watch", Abbrev: "ADDW"},
	OpCheckWatches:         {Name: "checkWatches", kind: read, Metric: "check_watches", Abbrev: "CHKW"},
	OpRemoveWatches:        {Name: "removeWatches", kind: read, Metric: "remove_watches", Abbrev: "REMW"},
	OpSetWatches:           {Name: "setWatches", kind: read, Metric: "set_watches", Abbrev: "SETW"},
	OpSetWatches2:          {Name: "setWatches2", kind: read, Metric: "set_watches", Abbrev: "STW2"},
	OpWhoAmI:               {Name: "whoAmI", kind: read, Metric: "who_am_i", Abbrev: "WHOA"},

	OpSync:                {Name: "sync", kind: control, Metric: "sync", Abbrev: "SYNC"},
	OpPing:                {Name: "ping", kind: control, Metric: "ping", Abbrev: "PING"},
	OpAuth:                {Name: "auth", kind: control, Abbrev: "AUTH"},
	OpSASL:                {Name: "sasl", kind: control},
	OpCloseSession & 0xff: {Name: "closeSession", kind: control, Metric: "close_session", Abbrev: "CLOS"},

	OpCreateSession & 0xff: {Name: "createSession", Metric: "create_session", Abbrev: "SESS"}, // clients send a handshake instead
	OpCheck:                {Name: "check", Metric: "check"},                                  // only inside a multi
	OpDeleteContainer:      {Name: "deleteContainer"},                                         // ignores ACLs, so only the leader may issue it
	OpError & 0xff:         {Name: "error"},
	OpNotification:         {Name: "notification", Abbrev: "NA"},
}

var unknownOp OpInfo

// info returns the row of o, which is empty if there is no such operation.
func (o Op) info() *OpInfo {
	if o != Op(int8(o)) {
		return cmp.Or(keeperOps[o], &unknownOp)
	}
	return &ops[uint8(o)]
}

// Info describes the operation. It returns the zero value for an unknown opcode.
func (o Op) Info() OpInfo { return *o.info() }

// String returns the name that ZooKeeper's documentation uses.
func (o Op) String() string {
	if name := o.info().Name; name != "" {
		return name
	}
	return "op " + strconv.Itoa(int(o))
}

// IsWrite reports whether a client's request of this type becomes a transaction. It excludes
// closeSession, which every caller handles separately, and check and deleteContainer, which a client
// may not send on their own.
func (o Op) IsWrite() bool { return o.info().kind == write }

// IsRead reports whether a request of this type is served from the state of the server that the
// client is connected to, including the connection's watches. sync is neither a read nor a write.
func (o Op) IsRead() bool { return o.info().kind == read }

// Known reports whether a client may send a request of this type. A server responds to any other
// with Unimplemented and closes the connection.
func (o Op) Known() bool { return o.info().kind != notRequest }
