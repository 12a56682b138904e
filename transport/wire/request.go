package wire

import (
	"errors"

	"quoll/transport/jute"
	"quoll/zab"
)

// ErrMalformed reports a complete record that contains an invalid value. Decode methods in this
// package fail only with this error or jute.ErrShort; a server responds to both with
// MarshallingError.
var ErrMalformed = errors.New("wire: record is malformed")

// CreateMode is the kind of znode to create, as given in a CreateRequest's flags.
type CreateMode int32

// The create modes. Any other value results in BadArguments. Container takes effect only with
// OpCreateContainer, and the TTL modes only with OpCreateTTL.
const (
	Persistent              CreateMode = 0
	Ephemeral               CreateMode = 1
	PersistentSequential    CreateMode = 2
	EphemeralSequential     CreateMode = 3
	Container               CreateMode = 4
	PersistentTTL           CreateMode = 5
	PersistentSequentialTTL CreateMode = 6
)

// Valid reports whether ZooKeeper knows the mode.
func (m CreateMode) Valid() bool { return m >= Persistent && m <= PersistentSequentialTTL }

// Ephemeral reports whether the znode is deleted when its session ends.
func (m CreateMode) Ephemeral() bool { return m == Ephemeral || m == EphemeralSequential }

// Sequential reports whether the parent's counter is appended to the name.
func (m CreateMode) Sequential() bool {
	return m == PersistentSequential || m == EphemeralSequential || m == PersistentSequentialTTL
}

// TTL reports whether the znode is deleted when its TTL expires.
func (m CreateMode) TTL() bool { return m == PersistentTTL || m == PersistentSequentialTTL }

// CreateRequest is the request for create, create2 and createContainer.
type CreateRequest struct {
	Path  []byte
	Data  []byte // nil encodes null
	ACL   []ACL  // read-only after Decode, see DecodeACLs
	Flags CreateMode
}

// Append appends the record.
func (r *CreateRequest) Append(b []byte) []byte {
	b = jute.AppendBuffer(b, r.Path)
	b = jute.AppendBuffer(b, r.Data)
	b = AppendACLs(b, r.ACL)
	return jute.AppendInt(b, int32(r.Flags))
}

// Decode reads the record.
func (r *CreateRequest) Decode(d *jute.Decoder) {
	r.Path = d.Buffer()
	r.Data = d.Buffer()
	r.ACL = DecodeACLs(d)
	r.Flags = CreateMode(d.Int())
}

// CreateTTLRequest creates a znode that is deleted once it has no children and has not been
// modified for its TTL.
type CreateTTLRequest struct {
	CreateRequest
	TTLMs int64
}

// Append appends the record.
func (r *CreateTTLRequest) Append(b []byte) []byte {
	return jute.AppendLong(r.CreateRequest.Append(b), r.TTLMs)
}

// Decode reads the record.
func (r *CreateTTLRequest) Decode(d *jute.Decoder) {
	r.CreateRequest.Decode(d)
	r.TTLMs = d.Long()
}

// AnyVersion in a request matches every version.
const AnyVersion int32 = -1

// PathVersionRequest is the request for delete, and for check inside a multi.
type PathVersionRequest struct {
	Path    []byte
	Version int32
}

// Append appends the record.
func (r *PathVersionRequest) Append(b []byte) []byte {
	return jute.AppendInt(jute.AppendBuffer(b, r.Path), r.Version)
}

// Decode reads the record.
func (r *PathVersionRequest) Decode(d *jute.Decoder) {
	r.Path = d.Buffer()
	r.Version = d.Int()
}

// SetDataRequest replaces the data of a znode.
type SetDataRequest struct {
	Path    []byte
	Data    []byte // nil encodes null
	Version int32
}

// Append appends the record.
func (r *SetDataRequest) Append(b []byte) []byte {
	b = jute.AppendBuffer(b, r.Path)
	b = jute.AppendBuffer(b, r.Data)
	return jute.AppendInt(b, r.Version)
}

// Decode reads the record.
func (r *SetDataRequest) Decode(d *jute.Decoder) {
	r.Path = d.Buffer()
	r.Data = d.Buffer()
	r.Version = d.Int()
}

// SetACLRequest replaces the ACL of a znode.
type SetACLRequest struct {
	Path    []byte
	ACL     []ACL // read-only after Decode, see DecodeACLs
	Version int32 // compared with Stat.Aversion
}

// Append appends the record.
func (r *SetACLRequest) Append(b []byte) []byte {
	b = jute.AppendBuffer(b, r.Path)
	b = AppendACLs(b, r.ACL)
	return jute.AppendInt(b, r.Version)
}

// Decode reads the record.
func (r *SetACLRequest) Decode(d *jute.Decoder) {
	r.Path = d.Buffer()
	r.ACL = DecodeACLs(d)
	r.Version = d.Int()
}

// PathWatchRequest is the request for exists, getData, getChildren and getChildren2.
type PathWatchRequest struct {
	Path  []byte
	Watch bool
}

// Append appends the record.
func (r *PathWatchRequest) Append(b []byte) []byte {
	return jute.AppendBool(jute.AppendBuffer(b, r.Path), r.Watch)
}

// Decode reads the record.
func (r *PathWatchRequest) Decode(d *jute.Decoder) {
	r.Path = d.Buffer()
	r.Watch = d.Bool()
}

// PathRequest is the request for getACL, sync, getAllChildrenNumber and deleteContainer. It is also
// used for getEphemerals, where Path is a plain string prefix.
type PathRequest struct {
	Path []byte
}

// Append appends the record.
func (r *PathRequest) Append(b []byte) []byte { return jute.AppendBuffer(b, r.Path) }

// Decode reads the record.
func (r *PathRequest) Decode(d *jute.Decoder) { r.Path = d.Buffer() }

// The modes of an AddWatchRequest. Any other value results in MarshallingError.
const (
	AddWatchPersistent          int32 = 0
	AddWatchPersistentRecursive int32 = 1
)

// AddWatchRequest sets a persistent watch, which stays registered after it fires.
type AddWatchRequest struct {
	Path []byte
	Mode int32
}

// Append appends the record.
func (r *AddWatchRequest) Append(b []byte) []byte {
	return jute.AppendInt(jute.AppendBuffer(b, r.Path), r.Mode)
}

// Decode reads the record.
func (r *AddWatchRequest) Decode(d *jute.Decoder) {
	r.Path = d.Buffer()
	r.Mode = d.Int()
}

// The types of a WatcherRequest. Any other value results in MarshallingError.
const (
	WatcherChildren            int32 = 1
	WatcherData                int32 = 2
	WatcherAny                 int32 = 3
	WatcherPersistent          int32 = 4
	WatcherPersistentRecursive int32 = 5
)

// WatcherRequest is the request for checkWatches and removeWatches.
type WatcherRequest struct {
	Path []byte
	Type int32
}

// Append appends the record.
func (r *WatcherRequest) Append(b []byte) []byte {
	return jute.AppendInt(jute.AppendBuffer(b, r.Path), r.Type)
}

// Decode reads the record.
func (r *WatcherRequest) Decode(d *jute.Decoder) {
	r.Path = d.Buffer()
	r.Type = d.Int()
}

// SetWatchesRequest replays a client's watches on a new connection. setWatches carries the first
// three lists and setWatches2 all five. A null list is an error.
type SetWatchesRequest struct {
	RelativeZxid        int64 // last zxid the client has seen
	Data                []string
	Exist               []string
	Child               []string
	Persistent          []string
	PersistentRecursive []string
}

// Append appends the record of setWatches.
func (r *SetWatchesRequest) Append(b []byte) []byte {
	b = jute.AppendLong(b, r.RelativeZxid)
	b = AppendStrings(b, r.Data)
	b = AppendStrings(b, r.Exist)
	return AppendStrings(b, r.Child)
}

// Append2 appends the record of setWatches2.
func (r *SetWatchesRequest) Append2(b []byte) []byte {
	b = AppendStrings(r.Append(b), r.Persistent)
	return AppendStrings(b, r.PersistentRecursive)
}

// Decode reads the record of setWatches.
func (r *SetWatchesRequest) Decode(d *jute.Decoder) {
	r.RelativeZxid = d.Long()
	r.Data = decodePaths(d)
	r.Exist = decodePaths(d)
	r.Child = decodePaths(d)
}

// Decode2 reads the record of setWatches2.
func (r *SetWatchesRequest) Decode2(d *jute.Decoder) {
	r.Decode(d)
	r.Persistent = decodePaths(d)
	r.PersistentRecursive = decodePaths(d)
}

func decodePaths(d *jute.Decoder) []string {
	v := DecodeStrings(d)
	if v == nil {
		d.Fail(ErrMalformed)
	}
	return v
}

// AuthRequest adds an identity to a connection.
type AuthRequest struct {
	Type   int32 // 0; servers ignore it
	Scheme string
	Auth   []byte
}

// Append appends the record.
func (r *AuthRequest) Append(b []byte) []byte {
	b = jute.AppendInt(b, r.Type)
	b = jute.AppendString(b, r.Scheme)
	return jute.AppendBuffer(b, r.Auth)
}

// Decode reads the record.
func (r *AuthRequest) Decode(d *jute.Decoder) {
	r.Type = d.Int()
	r.Scheme = decodeScheme(d)
	r.Auth = d.Buffer()
}

// ReconfigRequest changes the ensemble's membership. A nil list encodes null, which means not
// given.
type ReconfigRequest struct {
	Joining    []byte
	Leaving    []byte
	NewMembers []byte
	ConfigID   int64 // zxid of the expected current configuration, or -1 for any
}

// Append appends the record.
func (r *ReconfigRequest) Append(b []byte) []byte {
	b = jute.AppendBuffer(b, r.Joining)
	b = jute.AppendBuffer(b, r.Leaving)
	b = jute.AppendBuffer(b, r.NewMembers)
	return jute.AppendLong(b, r.ConfigID)
}

// Decode reads the record.
func (r *ReconfigRequest) Decode(d *jute.Decoder) {
	r.Joining = d.Buffer()
	r.Leaving = d.Buffer()
	r.NewMembers = d.Buffer()
	r.ConfigID = d.Long()
}

// TokenRecord is both the request and the response of sasl.
type TokenRecord struct {
	Token []byte
}

// Append appends the record.
func (r *TokenRecord) Append(b []byte) []byte { return jute.AppendBuffer(b, r.Token) }

// Decode reads the record.
func (r *TokenRecord) Decode(d *jute.Decoder) { r.Token = d.Buffer() }

// AppendRequest appends a complete request frame. body appends the request record, and is nil for
// operations that have none.
func AppendRequest(b []byte, xid zab.Xid, op Op, body func(b []byte) []byte) []byte {
	start := len(b)
	b = RequestHeader{Xid: xid, Op: op}.Append(BeginFrame(b))
	if body != nil {
		b = body(b)
	}
	return EndFrame(b, start)
}
