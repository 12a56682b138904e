package client

import (
	"context"
	"errors"
	"time"

	"quoll/transport/wire"
	"quoll/transport/wire/goodbye"
)

// This file implements Options.Goodbye.

// moveTime is how long after a goodbye Close waits for the session to reach another server.
const moveTime = 2 * time.Second

// goodbyeState is a Client's part in the exchange. Only the session's goroutine changes it.
type goodbyeState struct {
	asking bool // the request has no reply yet

	// moving ends when Close need no longer wait for a connection. It is nil before the first
	// goodbye, and Client.mu guards it.
	moving  context.Context
	endMove context.CancelFunc
	down    int // servers in a row that could not be reached since the goodbye
}

// beginMove records a goodbye. It requires mu.
func (g *goodbyeState) beginMove(ctx context.Context) {
	g.moving, g.endMove = context.WithTimeout(ctx, moveTime)
	g.down = 0
}

// noteAttempt ends the move once an attempt to connect has succeeded, or all servers are down.
func (g *goodbyeState) noteAttempt(err error, servers int) {
	g.down++
	if errors.Is(err, ErrNotServing) {
		g.down = 0
	}
	if g.moving != nil && (err == nil || g.down >= servers) {
		g.endMove()
	}
}

// goodbyeError ends a connection on which nothing after the last reply was executed.
type goodbyeError struct{}

func (goodbyeError) Error() string {
	return "client: the server closed the connection without executing the request"
}

func (goodbyeError) Unwrap() error { return ErrNotSent }

// requestGoodbye makes the request for a goodbye the first one of a new connection. It requires mu.
func (c *Client) requestGoodbye() {
	offset := len(c.out)
	c.out = goodbye.AppendRequest(c.out)
	c.queued = append(c.queued, pending{xid: wire.XidPing})
	c.moveToFront(offset)
	c.goodbye.asking = true
}

// checkGoodbye returns goodbyeError if h ends the connection. It turns the reply to the request for
// a goodbye into that of a ping. That has no zxid, because it precedes the restored watches.
func (c *Client) checkGoodbye(h *wire.ReplyHeader) error {
	switch {
	case h.Xid == goodbye.Xid:
		return goodbyeError{}
	case !c.goodbye.asking, h.Xid != goodbye.RequestXid && h.Xid != wire.XidPing:
		return nil
	case h.Code != wire.SessionClosedNoAuth:
		h.Xid, h.Zxid = wire.XidPing, 0
		c.goodbye.asking = false
		return nil
	}

	// The server requires authentication, and executes nothing without it. On the next connection, the
	// caller's own request gets that error.
	c.opts.Goodbye = false
	c.mu.Lock()
	defer c.mu.Unlock()
	if len(c.auths) > 0 {
		return h.Code
	}
	return goodbyeError{}
}

// closeSession sends closeSession if there is a connection. After a goodbye, it waits for the next.
func (c *Client) closeSession(ctx context.Context) (err error) {
	for {
		c.mu.Lock()
		connected, moving := c.conn != nil && c.ended == nil && !c.closing, c.goodbye.moving
		mayConnect := c.conn == nil && moving != nil && moving.Err() == nil
		c.closing = c.closing || connected
		c.mu.Unlock()

		switch {
		case connected:
			if _, err = c.call(ctx, wire.OpCloseSession, "", nil); !errors.Is(err, goodbyeError{}) {
				return err
			}
		case !mayConnect:
			return err
		default:
			select {
			case <-moving.Done(): // there may be a connection now
			case <-ctx.Done():
				return err
			}
		}
	}
}
