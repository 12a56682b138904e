package client

import (
	"context"
	"errors"
	"time"

	"quoll/internal/goodbye"
	"quoll/transport/wire"
)

// This file implements Options.Goodbye.

// closeRetryTime is how long Close looks for another server after a goodbye.
const closeRetryTime = time.Second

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
}

// checkGoodbye returns goodbyeError if h ends the connection. Some servers respond to the request
// for a goodbye with its own xid, so it replaces that with the xid of other pings.
func (c *Client) checkGoodbye(h *wire.ReplyHeader) error {
	switch {
	case h.Xid == goodbye.Xid:
		return goodbyeError{}
	case h.Xid != goodbye.RequestXid:
		return nil
	case h.Code != wire.SessionClosedNoAuth:
		h.Xid = wire.XidPing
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

// closeSession sends closeSession, and repeats it on the next server after a goodbye.
func (c *Client) closeSession(ctx context.Context) error {
	_, err := c.call(ctx, wire.OpCloseSession, "", nil)
	if errors.Is(err, goodbyeError{}) {
		retry, cancel := context.WithTimeoutCause(ctx, closeRetryTime, err)
		defer cancel()
		_, err = c.call(retry, wire.OpCloseSession, "", nil)
	}
	return err
}
