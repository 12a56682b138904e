package client

import (
	"errors"

	"quoll/transport/wire"
)

// Errors for requests that got no reply. Only ErrConnectionLoss and a done context leave it unknown
// whether the request took effect.
var (
	// ErrConnectionLoss means that the connection broke before the reply arrived.
	ErrConnectionLoss = errors.New("client: connection lost before the reply; the request may have taken effect")
	// ErrNotSent means that no server accepted the session in time, or that a server which was
	// stopping did not execute the request (see Options.Goodbye).
	ErrNotSent = errors.New("client: no server could be reached; the request was not sent")
	// ErrNotServing means that a server accepted the connection and closed it without replying. It
	// may be starting, have no quorum, have too many connections from this address, or lack a
	// transaction that the session has seen.
	ErrNotServing = errors.New("connection closed without a reply: the server is starting, has no quorum, or has too many connections from this address")
	// ErrSessionExpired means that a server reported the session as expired, or that
	// Options.ExpireLocally ended it.
	ErrSessionExpired = errors.New("client: session expired; dial a new one")
	// ErrClosed means that Close or Abandon was called.
	ErrClosed = errors.New("client: closed")
	// ErrTooManyPending means that Options.MaxPending requests are already waiting. The request was
	// not sent.
	ErrTooManyPending = errors.New("client: too many requests in flight; the request was not sent")
	// ErrProtocol means that the server violated the protocol. The connection was closed.
	ErrProtocol = errors.New("client: protocol violation by the server")
)

// Error is an error returned by the server. Test its code with errors.Is(err, wire.NoNode).
type Error struct {
	Op   wire.Op
	Path string
	Code wire.Code
}

// Error implements error.
func (e *Error) Error() string { return e.Op.String() + " " + e.Path + ": " + e.Code.Error() }

// Unwrap returns the code.
func (e *Error) Unwrap() error { return e.Code }
