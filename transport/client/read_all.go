package client

import (
	"context"
	"slices"

	"quoll/transport/jute"
	"quoll/transport/wire"
)

// Znode is a znode that ReadAll has read.
type Znode struct {
	Data []byte
	Stat wire.Stat // as of Data
	ACL  []wire.ACL
}

// ReadAll calls f with each path and its znode, in order, or with nil if it does not exist. It
// reads the sizes first, along with the ACLs if withACL is set, so that at most BulkBytes of data
// are in flight unless znodes grow in between.
func (c *Client) ReadAll(ctx context.Context, paths []string, withACL bool, f func(path string, z *Znode) error) error {
	first := wire.OpExists
	if withACL {
		first = wire.OpGetACL
	}
	for batch := range slices.Chunk(paths, BulkRequests) {
		found := make([]wire.ACLResponse, len(batch))
		missing := make([]bool, len(batch))
		err := c.readEach(ctx, first, batch, wire.NoNode, nil, func(i int, d *jute.Decoder) error {
			switch {
			case d == nil:
				missing[i] = true
			case withACL:
				found[i].Decode(d)
			default:
				found[i].Stat.Decode(d)
			}
			return nil
		})
		if err != nil {
			return err
		}
		size := func(i int) int { return int(found[i].Stat.DataLength) }
		err = c.readEach(ctx, wire.OpGetData, batch, wire.NoNode, size, func(i int, d *jute.Decoder) error {
			if d == nil || missing[i] {
				return f(batch[i], nil)
			}
			var r wire.DataResponse
			r.Decode(d)
			if d.Err() != nil {
				return d.Err()
			}
			return f(batch[i], &Znode{Data: r.Data, Stat: r.Stat, ACL: found[i].ACL})
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// Stats returns the Stat for each path, in order, with nil for a znode that does not exist.
func (c *Client) Stats(ctx context.Context, paths []string) ([]*wire.Stat, error) {
	return c.stats(ctx, paths, wire.NoNode)
}

// VisibleStats is like Stats, but also has nil for a znode that the client may not read.
func (c *Client) VisibleStats(ctx context.Context, paths []string) ([]*wire.Stat, error) {
	return c.stats(ctx, paths, wire.NoAuth)
}

func (c *Client) stats(ctx context.Context, paths []string, absent wire.Code) ([]*wire.Stat, error) {
	stats := make([]*wire.Stat, len(paths))
	err := c.readEach(ctx, wire.OpExists, paths, absent, nil, func(i int, d *jute.Decoder) error {
		if d != nil {
			stats[i] = new(wire.Stat)
			stats[i].Decode(d)
		}
		return nil
	})
	return stats, err
}

// readEach sends one kind of read for each path. decode receives nil for a znode that does not
// exist, or whose read fails with the code absent.
func (c *Client) readEach(
	ctx context.Context, op wire.Op, paths []string, absent wire.Code, size func(i int) int,
	decode func(i int, d *jute.Decoder) error,
) error {
	encode := func(path []byte) func([]byte) []byte {
		if op == wire.OpGetACL {
			return (&wire.PathRequest{Path: path}).Append
		}
		return (&wire.PathWatchRequest{Path: path}).Append
	}
	return c.each(ctx, op, paths, encode, size, func(i int, r Reply) error {
		switch {
		case r.Code == wire.NoNode, r.Code == absent:
			return decode(i, nil)
		case r.Code != wire.OK:
			return &Error{Op: op, Path: paths[i], Code: r.Code}
		}
		d := jute.NewDecoder(r.Body)
		if err := decode(i, &d); err != nil {
			return err
		}
		return d.Err()
	})
}
