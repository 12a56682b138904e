//go:build linux

package main

import (
	"context"
	"fmt"
	"math"
	"time"

	"quoll/transport/jute"
	"quoll/transport/wire"
)

const (
	// ensembleSession exceeds hangTimeout. Otherwise a client that waits for a lost event, or for
	// the rest of a response, would be disconnected as idle before it notices.
	ensembleSession = time.Minute

	batchBytes = 500_000 // up to which inBatches fills a multi
)

// withSession calls f with a new session on a server, and closes the connection after it.
func (r *ensemble) withSession(ctx context.Context, server int, f func(*conn) error) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	c, err := r.servers[server].connectAsKeeperClient(ctx, connOptions{timeout: ensembleSession})
	if err == nil {
		err = f(c)
	}
	return blame(server, err)
}

// connectAsKeeperClient opens a session that has read the feature flags, as ClickHouse does. The
// server streams large responses to its multiReads.
func (s *server) connectAsKeeperClient(ctx context.Context, o connOptions) (*conn, error) {
	c, err := s.connect(ctx, o)
	if err != nil {
		return nil, err
	}
	c.largest = largestMultiRead
	m, err := c.call(wire.OpGetData, (&wire.PathWatchRequest{Path: []byte("/keeper/feature_flags")}).Append)
	if err != nil {
		return nil, err
	}
	if m.Code == wire.NoNode { // until the server knows that all members have the extensions
		return nil, errRefused
	}
	return c, m.match(c.xid, wire.OK, m.body)
}

// query sends a request that must succeed. decode must check and consume all of the response.
func (c *conn) query(op wire.Op, body func([]byte) []byte, decode func(*jute.Decoder) error) error {
	if _, err := c.Write(c.request(op, body)); err != nil {
		return err
	}
	return c.decodeResponse(op, decode)
}

// decodeResponse is the second half of query.
func (c *conn) decodeResponse(op wire.Op, decode func(*jute.Decoder) error) error {
	m, err := c.response(op)
	if err != nil {
		return err
	}
	if m.Code != wire.OK {
		return fmt.Errorf("%v has failed: %w", op, m.Code)
	}
	d := jute.NewDecoder(m.body)
	err = decode(&d)
	if err == nil && (d.Err() != nil || d.Len() > 0) {
		return fmt.Errorf("%w: the response to %v is malformed", errWrongByte, op)
	}
	return err
}

// expectResult checks the header of the next result of a multiRead.
func expectResult(d *jute.Decoder, op wire.Op, path string) error {
	var h wire.MultiHeader
	h.Decode(d)
	if h != (wire.MultiHeader{Op: op}) {
		return fmt.Errorf("%w: the result of %v for %s has the header %+v", errWrongByte, op, path, h)
	}
	return nil
}

// expectEnd checks that a multiRead has no more results.
func expectEnd(d *jute.Decoder) error {
	var h wire.MultiHeader
	h.Decode(d)
	if h != wire.MultiEnd {
		return fmt.Errorf("%w: a multiRead ends with the header %+v", errWrongByte, h)
	}
	return nil
}

func create(path string, data []byte) wire.MultiOp {
	return wire.MultiOp{Op: wire.OpCreate, Path: []byte(path), Data: data, ACL: wire.OpenACL}
}

func deletion(path string) wire.MultiOp {
	return wire.MultiOp{Op: wire.OpDelete, Path: []byte(path), Version: wire.AnyVersion}
}

// removeRecursiveBody is a request that deletes a subtree of any size, if it exists.
func removeRecursiveBody(path string) func([]byte) []byte {
	return func(b []byte) []byte { return jute.AppendInt(jute.AppendString(b, path), math.MaxInt32) }
}

func multiBody(ops []wire.MultiOp) func([]byte) []byte {
	return func(b []byte) []byte {
		for i := range ops {
			b = ops[i].Append(b)
		}
		return wire.MultiEnd.Append(b)
	}
}

// multi executes ops in one transaction. If one of them fails, the error wraps its code.
func multi(c *conn, ops ...wire.MultiOp) error {
	return c.query(wire.OpMulti, multiBody(ops), func(d *jute.Decoder) error {
		var result wire.MultiResult
		for _, op := range ops {
			if !result.Decode(d) {
				return fmt.Errorf("%w: a multi has no result for %.40s", errWrongByte, op.Path)
			}
			if result.Code != wire.OK {
				return fmt.Errorf("%v of %.40s has failed: %w", op.Op, op.Path, result.Code)
			}
		}
		return expectEnd(d)
	})
}

// inBatches executes ops with as many multis as their size needs.
func inBatches(c *conn, ops []wire.MultiOp) error {
	for len(ops) > 0 {
		n, size := 1, len(ops[0].Append(nil))
		for ; n < len(ops); n++ {
			size += len(ops[n].Append(nil))
			if size > batchBytes {
				break
			}
		}
		if err := multi(c, ops[:n]...); err != nil {
			return err
		}
		ops = ops[n:]
	}
	return nil
}
