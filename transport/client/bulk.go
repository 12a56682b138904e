package client

import (
	"context"
	"slices"

	"quoll/transport/wire"
)

// Bounds on what a bulk operation has in flight.
const (
	BulkRequests = 1024
	BulkBytes    = 8 << 20
)

// Bulk is Pipeline within those bounds. size returns the bytes of data that request i sends or
// receives; nil means none. A request that exceeds BulkBytes is sent alone.
func Bulk(
	ctx context.Context, n int, size func(i int) int, send func(i int, done func(Reply)), check func(i int, r Reply) error,
) error {
	if size == nil {
		return Pipeline(ctx, n, BulkRequests, send, check)
	}
	for from := 0; from < n; {
		to, bytes := from+1, size(from)
		for ; to < n; to++ {
			bytes += size(to)
			if bytes > BulkBytes {
				break
			}
		}
		err := Pipeline(ctx, to-from, BulkRequests,
			func(i int, done func(Reply)) { send(from+i, done) },
			func(i int, r Reply) error { return check(from+i, r) })
		if err != nil {
			return err
		}
		from = to
	}
	return nil
}

// Pipeline sends requests 0 to n-1 with at most width in flight, and passes each reply to check. It
// stops at, and returns, the first error from check, which runs in the caller's goroutine and may
// keep the Body.
func Pipeline(ctx context.Context, n, width int, send func(i int, done func(Reply)), check func(i int, r Reply) error) error {
	type end struct {
		i int
		r Reply
	}
	ends := make(chan end, width) // so that no callback ever waits
	sent, ended := 0, 0
	for sent < n || ended < sent {
		for sent < n && sent-ended < width {
			i := sent
			sent++
			send(i, func(r Reply) {
				r.Body = slices.Clone(r.Body) // valid only during the callback
				ends <- end{i, r}
			})
		}
		select {
		case e := <-ends:
			ended++
			if err := check(e.i, e.r); err != nil {
				return err
			}
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	}
	return nil
}

// SetACLs is SetACL for many znodes. It stops if refused returns an error; the requests that are in
// flight then may still take effect.
func (c *Client) SetACLs(ctx context.Context, paths []string, acl []wire.ACL, version int32, refused func(*Error) error) error {
	encode := func(path []byte) func([]byte) []byte {
		return (&wire.SetACLRequest{Path: path, ACL: acl, Version: version}).Append
	}
	aclBytes := len(wire.AppendACLs(nil, acl))
	return c.each(ctx, wire.OpSetACL, paths, encode, func(int) int { return aclBytes }, func(i int, r Reply) error {
		if r.Code == wire.OK {
			return nil
		}
		return refused(&Error{Op: wire.OpSetACL, Path: paths[i], Code: r.Code})
	})
}

// WatchAllChildren sets a child watch on many znodes, and calls watched for each that has one now.
// It skips those that are missing or unreadable.
func (c *Client) WatchAllChildren(ctx context.Context, paths []string, watched func(path string)) error {
	encode := func(path []byte) func([]byte) []byte { return (&wire.PathWatchRequest{Path: path, Watch: true}).Append }
	return c.each(ctx, wire.OpGetChildren, paths, encode, nil, func(i int, r Reply) error {
		if r.Code == wire.OK {
			watched(paths[i])
		} else if r.Code != wire.NoNode && r.Code != wire.NoAuth {
			return &Error{Op: wire.OpGetChildren, Path: paths[i], Code: r.Code}
		}
		return nil
	})
}

// each is Bulk with one request for each path. check receives only the replies of a server.
func (c *Client) each(
	ctx context.Context, op wire.Op, paths []string, encode func(path []byte) func([]byte) []byte,
	size func(i int) int, check func(i int, r Reply) error,
) error {
	for _, p := range paths {
		if err := c.confine(op, p); err != nil {
			return err
		}
	}
	send := func(i int, done func(Reply)) { c.Do(op, encode(c.fullPath(paths[i])), done) }
	return Bulk(ctx, len(paths), size, send, func(i int, r Reply) error {
		if r.Err != nil {
			return r.Err
		}
		return check(i, r)
	})
}
