// Package goodbye defines how a server that stops tells a client that none of its unanswered
// requests was executed. docs/design/FORMATS.md describes it.
//
// A client asks with a ping that has a reserved xid. That is a valid request for every server, so
// the client need not wait for the response.
package goodbye

import (
	"bytes"

	"quoll/transport/wire"
)

const (
	// RequestXid marks the ping with which a client asks for a goodbye: "QGB1", negated. That ping
	// must be the connection's first request apart from authentication.
	RequestXid = -0x51474231
	// Xid marks the goodbye, which is a reply header without a body.
	Xid = RequestXid - 1
)

// AppendRequest appends the frame that asks for a goodbye.
func AppendRequest(b []byte) []byte { return wire.AppendRequest(b, RequestXid, wire.OpPing, nil) }

// IsRequest reports whether a frame, without its length, asks for a goodbye.
func IsRequest(frame []byte) bool { return bytes.Equal(frame, request[wire.LengthSize:]) }

var request = AppendRequest(nil)

// Append appends the goodbye.
func Append(b []byte) []byte { return wire.AppendReply(b, wire.ReplyHeader{Xid: Xid, Zxid: -1}) }
