// Package replay defines the protocol that resumes a persistent watch after a reconnect: its
// records, and the position that a client keeps. docs/design/FORMATS.md describes it.
//
// The request is a setWatches2 with five empty lists, followed by an extension. A server that does
// not know the extension ignores it, sets no watch and replies without a body, so a client can send
// it to any server and need not wait for the result.
package replay

import (
	"quoll/transport/jute"
	"quoll/transport/wire"
)

// Op is the opcode of a Request.
const Op = wire.OpSetWatches2

// magic starts the extension and its response: "QWR1".
const magic = 0x51575231

// MinTag is the lowest Request.Tag. No connection state is as high.
const MinTag = 256

// Request asks for the events that some persistent watches have missed, and then sets them. Without
// watches, it only asks for the server's position.
type Request struct {
	History   uint64 // the identity of the history that Zxid belongs to; 0 if it is unknown
	Zxid      int64
	Inclusive bool  // also replay the transaction Zxid itself
	Tag       int32 // takes the place of the connection state in the replayed events

	// The connection's later requests wait for a replay, so Limit, unless it is 0, bounds its bytes.
	// Past it, a paged replay ends with the current transaction, and the client asks for the rest. In
	// any other, the watches that have further events get a gap.
	Limit int32
	Paged bool

	Persistent, Recursive []string
}

// Append appends the body of the request.
func (r *Request) Append(b []byte) []byte {
	b = jute.AppendLong(b, r.Zxid)
	for range 5 {
		b = jute.AppendInt(b, 0)
	}
	b = jute.AppendInt(b, magic)
	b = jute.AppendLong(b, int64(r.History))
	b = jute.AppendBool(b, r.Inclusive)
	b = jute.AppendInt(b, r.Tag)
	b = jute.AppendInt(b, r.Limit)
	b = jute.AppendBool(b, r.Paged)
	b = appendPaths(b, r.Persistent)
	return appendPaths(b, r.Recursive)
}

func appendPaths(b []byte, paths []string) []byte {
	b = jute.AppendInt(b, int32(len(paths)))
	for _, p := range paths {
		b = jute.AppendString(b, p)
	}
	return b
}

// Decode reads the extension that follows the standard record, and reports whether there is one.
// If it is malformed, d has an error.
func (r *Request) Decode(standard *wire.SetWatchesRequest, d *jute.Decoder) bool {
	if d.Len() < 4 || d.Int() != magic {
		return false
	}
	r.Zxid = standard.RelativeZxid
	r.History = uint64(d.Long())
	r.Inclusive = d.Bool()
	r.Tag = d.Int()
	r.Limit = d.Int()
	r.Paged = d.Bool()
	r.Persistent = wire.DecodeStrings(d)
	r.Recursive = wire.DecodeStrings(d)
	listed := len(standard.Data) + len(standard.Exist) + len(standard.Child) +
		len(standard.Persistent) + len(standard.PersistentRecursive)
	if listed > 0 || r.Limit < 0 || (r.Tag < MinTag && len(r.Persistent)+len(r.Recursive) > 0) {
		d.Fail(wire.ErrMalformed)
	}
	return true
}

// Response is the result of a Request.
type Response struct {
	History uint64 // the identity of the server's history
	Resumed bool   // false means "too old": some events are missing, and no watch was set
	PageEnd int64  // the last transaction of a page that is not the last; no watch was set then
}

// Append appends the body of the response.
func (r Response) Append(b []byte) []byte {
	b = jute.AppendInt(b, magic)
	b = jute.AppendLong(b, int64(r.History))
	b = jute.AppendBool(b, r.Resumed)
	return jute.AppendLong(b, r.PageEnd)
}

// DecodeResponse decodes the body of a successful reply. It reports false if the server cannot
// resume watches.
func DecodeResponse(body []byte) (r Response, supported bool) {
	d := jute.NewDecoder(body)
	if d.Int() != magic {
		return Response{}, false
	}
	r.History = uint64(d.Long())
	r.Resumed = d.Bool()
	r.PageEnd = d.Long()
	if d.Err() != nil {
		return Response{}, false
	}
	return r, true
}

// GapZxid is the zxid of a tagged event that says "too old" for a single watch of the request. Its
// path is that of the watch, and its type is GapType.
const GapZxid = -1

// GapType returns the event type that identifies the kind of watch in such an event.
func GapType(recursive bool) wire.EventType {
	if recursive {
		return wire.EventNodeDataChanged
	}
	return wire.EventNodeChildrenChanged
}
