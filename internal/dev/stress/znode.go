//go:build linux

package main

import (
	"bytes"
	"fmt"
	"slices"

	"quoll/transport/jute"
	"quoll/transport/wire"
	"quoll/zab"
)

// znode is the model of a znode that only one connection writes, which makes each response
// predictable.
type znode struct {
	path    []byte
	data    []byte
	stat    wire.Stat
	watched bool

	unacknowledged [][]byte // the values of the writes that have been sent since
}

// createZnode creates a znode, and returns its model.
func createZnode(c *conn, path string, data []byte) (*znode, error) {
	z := &znode{path: []byte(path), data: data}
	m, err := c.call(wire.OpCreate2, (&wire.CreateRequest{Path: z.path, Data: data, ACL: wire.OpenACL}).Append)
	if err != nil {
		return nil, err
	}
	if m.Code == wire.QuotaExceeded {
		return nil, errRefused
	}

	var got wire.PathStatResponse
	d := jute.NewDecoder(m.body)
	got.Decode(&d)
	zxid, now := zab.Zxid(m.Zxid), got.Stat.Ctime
	z.stat = wire.Stat{Czxid: zxid, Mzxid: zxid, Pzxid: zxid, Ctime: now, Mtime: now, DataLength: int32(len(data))}
	return z, m.match(c.xid, wire.OK, (&wire.PathStatResponse{Path: z.path, Stat: z.stat}).Append(nil))
}

// get returns the body of a getData request.
func (z *znode) get(watch bool) func([]byte) []byte {
	return (&wire.PathWatchRequest{Path: z.path, Watch: watch}).Append
}

// set returns the body of a setData request.
func (z *znode) set(data []byte) func([]byte) []byte {
	z.unacknowledged = append(z.unacknowledged, data)
	return (&wire.SetDataRequest{Path: z.path, Data: data, Version: wire.AnyVersion}).Append
}

// write sets the znode's data, and checks the response.
func (z *znode) write(c *conn, data []byte) error {
	if _, err := c.Write(c.request(wire.OpSetData, z.set(data))); err != nil {
		return err
	}
	return z.checkSet(c, c.xid)
}

func (z *znode) checkExists(c *conn, xid zab.Xid) error {
	m, err := c.receive()
	if err != nil {
		return err
	}
	return m.match(xid, wire.OK, z.stat.Append(nil))
}

func (z *znode) checkGet(c *conn, xid zab.Xid, watch bool) error {
	m, err := c.receive()
	if err != nil {
		return err
	}
	if watch && m.Code == wire.QuotaExceeded { // there is no memory for the watch
		return m.match(xid, m.Code, nil)
	}
	if watch {
		z.watched = true
	}
	return m.match(xid, wire.OK, (&wire.DataResponse{Data: z.data, Stat: z.stat}).Append(nil))
}

// checkSet checks the response to the oldest unacknowledged write, and the event that precedes it.
func (z *znode) checkSet(c *conn, xid zab.Xid) error {
	m, err := c.receive()
	if err != nil {
		return err
	}
	if m.Code == wire.QuotaExceeded { // the data budget is full
		z.unacknowledged = z.unacknowledged[1:]
		return m.match(xid, m.Code, nil)
	}
	if z.watched {
		err = m.match(wire.XidNotification, wire.OK, changeEvent(z.path))
		if err != nil {
			return err
		}
		z.watched = false
		m, err = c.receive()
		if err != nil {
			return err
		}
	}

	// Only the time cannot be predicted. Later responses must repeat it.
	var got wire.Stat
	d := jute.NewDecoder(slices.Concat(m.body, make([]byte, wire.StatSize))) // the body may be cut short
	got.Decode(&d)
	data, stat := z.unacknowledged[0], z.stat
	stat.Version++
	stat.DataLength = int32(len(data))
	stat.Mzxid, stat.Mtime = zab.Zxid(m.Zxid), got.Mtime
	err = m.match(xid, wire.OK, stat.Append(nil))
	if err != nil {
		return err
	}
	z.data, z.stat = data, stat
	z.unacknowledged = z.unacknowledged[1:]
	return nil
}

// checkSurvival reads the znode on a later connection. It must have its last acknowledged value, or
// that of a later write.
func (z *znode) checkSurvival(c *conn) error {
	m, err := c.call(wire.OpGetData, z.get(false))
	if err != nil {
		return err
	}
	var got wire.DataResponse
	d := jute.NewDecoder(m.body)
	got.Decode(&d)
	want := wire.DataResponse{Data: z.data, Stat: z.stat}

	// A write that the data budget has rejected takes no version, so the value may be a later one.
	if later := int(got.Stat.Version - z.stat.Version); later > 0 {
		candidates := z.unacknowledged[min(later-1, len(z.unacknowledged)):]
		if !slices.ContainsFunc(candidates, func(value []byte) bool { return bytes.Equal(value, got.Data) }) {
			return fmt.Errorf("%w: version %d of %s has a value that was not written to it",
				errWrongByte, got.Stat.Version, z.path)
		}
		want.Data, want.Stat.DataLength = got.Data, int32(len(got.Data))
		want.Stat.Version = got.Stat.Version
		want.Stat.Mzxid, want.Stat.Mtime = got.Stat.Mzxid, got.Stat.Mtime
	}
	return m.match(c.xid, wire.OK, want.Append(nil))
}

// remove deletes a znode, which an earlier attempt may already have done.
func remove(c *conn, path []byte) error {
	m, err := c.call(wire.OpDelete, (&wire.PathVersionRequest{Path: path, Version: wire.AnyVersion}).Append)
	if err != nil {
		return err
	}
	if m.Code == wire.NoNode {
		return m.match(c.xid, m.Code, nil)
	}
	return m.match(c.xid, wire.OK, nil)
}
