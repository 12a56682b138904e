package wire

import (
	"encoding/binary"

	"quoll/transport/jute"
	"quoll/zab"
)

// The reserved xids. Ordinary requests use positive xids, or 0, which the server echoes in its
// reply.
const (
	XidNotification zab.Xid = -1 // server to client only
	XidPing         zab.Xid = -2 // in every reply to a ping, regardless of the request's xid
	XidAuth         zab.Xid = -4 // by convention; the reply may overtake others
	XidSetWatches   zab.Xid = -8 // by convention
)

// RequestHeader starts every client frame after the handshake.
type RequestHeader struct {
	Xid zab.Xid
	Op  Op
}

// Append appends the record.
func (h RequestHeader) Append(b []byte) []byte {
	return jute.AppendInt(jute.AppendInt(b, int32(h.Xid)), int32(h.Op))
}

// Decode reads the record.
func (h *RequestHeader) Decode(d *jute.Decoder) {
	h.Xid = zab.Xid(d.Int())
	h.Op = Op(d.Int())
}

// ReplyHeader starts every server frame after the handshake. If Code is not OK, no body follows.
type ReplyHeader struct {
	Xid  zab.Xid
	Zxid int64 // last applied zxid at the time of the reply; -1 for replayed watch events
	Code Code
}

// Append appends the record.
func (h ReplyHeader) Append(b []byte) []byte {
	b = jute.AppendInt(b, int32(h.Xid))
	b = jute.AppendLong(b, h.Zxid)
	return jute.AppendInt(b, int32(h.Code))
}

// Decode reads the record.
func (h *ReplyHeader) Decode(d *jute.Decoder) {
	h.Xid = zab.Xid(d.Int())
	h.Zxid = d.Long()
	h.Code = Code(d.Int())
}

// MultiHeader precedes each operation and each result in a multi, and terminates the list.
type MultiHeader struct {
	Op   Op
	Done bool
	Code Code // always -1 in a request
}

// MultiEnd terminates the list of operations or results in a multi.
var MultiEnd = MultiHeader{Op: -1, Done: true, Code: -1}

// Append appends the record.
func (h MultiHeader) Append(b []byte) []byte {
	b = jute.AppendInt(b, int32(h.Op))
	b = jute.AppendBool(b, h.Done)
	return jute.AppendInt(b, int32(h.Code))
}

// Decode reads the record.
func (h *MultiHeader) Decode(d *jute.Decoder) {
	h.Op = Op(d.Int())
	h.Done = d.Bool()
	h.Code = Code(d.Int())
}

// EventType says what happened to a znode or to the session.
type EventType int32

// The event types. A server sends 1 to 4; client libraries generate EventNone.
const (
	EventNone                EventType = -1 // the state of the session changed
	EventNodeCreated         EventType = 1
	EventNodeDeleted         EventType = 2
	EventNodeDataChanged     EventType = 3
	EventNodeChildrenChanged EventType = 4
)

// String returns ZooKeeper's name for the event type.
func (t EventType) String() string {
	switch t {
	case EventNone:
		return "None"
	case EventNodeCreated:
		return "NodeCreated"
	case EventNodeDeleted:
		return "NodeDeleted"
	case EventNodeDataChanged:
		return "NodeDataChanged"
	case EventNodeChildrenChanged:
		return "NodeChildrenChanged"
	default:
		return "Unknown"
	}
}

// The connection states that an event can carry. A server only ever sends StateSyncConnected.
const (
	StateExpired           int32 = -112
	StateDisconnected      int32 = 0
	StateSyncConnected     int32 = 3
	StateConnectedReadOnly int32 = 5
)

// WatcherEvent is the body of a notification.
type WatcherEvent struct {
	Type  EventType
	State int32
	Path  []byte
}

// Append appends the record.
func (e *WatcherEvent) Append(b []byte) []byte {
	b = jute.AppendInt(b, int32(e.Type))
	b = jute.AppendInt(b, e.State)
	return jute.AppendBuffer(b, e.Path)
}

// Decode reads the record.
func (e *WatcherEvent) Decode(d *jute.Decoder) {
	e.Type = EventType(d.Int())
	e.State = d.Int()
	e.Path = d.Buffer()
}

// LengthSize is the size of a frame's length prefix. The length does not include the prefix.
const LengthSize = 4

// MaxFrame is ZooKeeper's default size limit for an incoming frame (jute.maxbuffer), in bytes.
const MaxFrame = 0xfffff

// replyHeaderSize is the size of an encoded ReplyHeader.
const replyHeaderSize = 16

// BeginFrame appends a placeholder for a frame's length. Pass the previous length of b to EndFrame
// as start.
func BeginFrame(b []byte) []byte { return append(b, 0, 0, 0, 0) }

// EndFrame fills in the length of the frame that extends from start to the end of b. This lets
// callers encode a frame directly into a connection's output buffer.
func EndFrame(b []byte, start int) []byte {
	binary.BigEndian.PutUint32(b[start:], uint32(len(b)-start-LengthSize))
	return b
}

// AppendReply appends a complete reply frame that has no body.
func AppendReply(b []byte, h ReplyHeader) []byte {
	start := len(b)
	return EndFrame(h.Append(BeginFrame(b)), start)
}

// patchCode overwrites the code in an encoded reply. frame must start at the length prefix.
func patchCode(frame []byte, code Code) {
	binary.BigEndian.PutUint32(frame[LengthSize+12:], uint32(code))
}

// FailReply discards the body of the reply that extends from start to the end of b, and sets its
// code. A reply never has both an error code and a body.
func FailReply(b []byte, start int, code Code) []byte {
	b = b[:start+LengthSize+replyHeaderSize]
	patchCode(b[start:], code)
	return EndFrame(b, start)
}

// AppendEvent appends a complete notification frame.
func AppendEvent(b []byte, zxid int64, e *WatcherEvent) []byte {
	start := len(b)
	b = ReplyHeader{Xid: XidNotification, Zxid: zxid}.Append(BeginFrame(b))
	return EndFrame(e.Append(b), start)
}

// FrameLength decodes a frame's length prefix. It returns false if the length is not positive or
// exceeds limit, in which case the connection must be closed.
func FrameLength(b [LengthSize]byte, limit int) (n int, ok bool) {
	n = int(int32(binary.BigEndian.Uint32(b[:])))
	return n, n > 0 && n <= limit
}
