// Package handshake opens a session on a raw connection, for the tools that speak the client
// protocol without a client.
package handshake

import (
	"errors"
	"fmt"
	"io"

	"quoll/transport/jute"
	"quoll/transport/wire"
)

// ErrUndecodable means that a whole frame arrived, but it was not a handshake response.
var ErrUndecodable = errors.New("cannot decode the handshake reply")

// Exchange sends request and returns the response, whose SessionID is 0 if the server refused the
// session. A nil password is sent as zeros. Exchange reads nothing beyond the response, and the
// caller sets the deadline.
func Exchange(conn io.ReadWriter, request wire.ConnectRequest) (wire.ConnectResponse, error) {
	if request.Password == nil {
		request.Password = make([]byte, wire.PasswordSize)
	}
	if _, err := conn.Write(wire.EndFrame(request.Append(wire.BeginFrame(nil)), 0)); err != nil {
		return wire.ConnectResponse{}, err
	}
	var head [wire.LengthSize]byte
	if _, err := io.ReadFull(conn, head[:]); err != nil {
		return wire.ConnectResponse{}, err
	}
	n, ok := wire.FrameLength(head, wire.MaxFrame)
	if !ok && n != 0 { // an empty frame is whole, and fails to decode
		return wire.ConnectResponse{}, fmt.Errorf("%w: invalid frame length %d", wire.ErrMalformed, n)
	}
	frame := make([]byte, n)
	if _, err := io.ReadFull(conn, frame); err != nil {
		return wire.ConnectResponse{}, err
	}
	d := jute.NewDecoder(frame)
	var response wire.ConnectResponse
	response.Decode(&d)
	if d.Err() != nil {
		return wire.ConnectResponse{}, fmt.Errorf("%w: %w", ErrUndecodable, d.Err())
	}
	return response, nil
}
