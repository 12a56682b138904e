//go:build linux

package main

import (
	"fmt"
	"maps"

	"quoll/transport/jute"
	"quoll/transport/wire"
)

// What readers count.
const (
	valuesChecked   = "values checked"
	listsChecked    = "lists checked"
	largeMultiReads = "large multiReads"
)

const (
	// copiedBytes is how much of a multiRead's values the server copies. It streams the rest from a
	// view of the tree.
	copiedBytes = 4 << 20

	largestMultiRead = 32 << 20
)

// reader reads a dataset on one connection, and checks every response.
type reader struct {
	*dataset
	c     *conn
	floor map[string]int32 // by path: the oldest version that it may get
}

// sync returns a reader that must see all that any client has seen so far.
func (d *dataset) sync(c *conn) (*reader, error) {
	d.mu.Lock()
	r := &reader{dataset: d, c: c, floor: maps.Clone(d.seen)}
	d.mu.Unlock()
	request := wire.PathRequest{Path: []byte("/")}
	return r, c.expect(wire.OpSync, request.Append, (&wire.PathResponse{Path: request.Path}).Append(nil))
}

// readAll checks the whole dataset.
func (d *dataset) readAll(c *conn) error {
	r, err := d.sync(c)
	if err != nil {
		return err
	}
	return r.multiRead()
}

// checkVersion fails if a version is stale.
func (r *reader) checkVersion(path string, version int32) error {
	if floor := r.floor[path]; version < floor {
		return fmt.Errorf("stale read: %s has version %d after a sync, but a client had seen %d", path, version, floor)
	}
	r.observe(path, version)
	return nil
}

// decodeValue checks the result of a getData, and returns its version.
func (r *reader) decodeValue(d *jute.Decoder, v value) (int32, error) {
	var got wire.DataResponse
	got.Decode(d)
	if err := v.check(got.Data, got.Stat); err != nil {
		return 0, err
	}
	r.c.tally.add(valuesChecked, 1)
	return got.Stat.Version, r.checkVersion(v.path, got.Stat.Version)
}

// decodeList checks a list of children with a stat, and returns its version.
func (r *reader) decodeList(d *jute.Decoder, l list) (int32, error) {
	names := wire.DecodeStrings(d)
	var stat wire.Stat
	stat.Decode(d)
	if err := l.check(names, stat); err != nil {
		return 0, err
	}
	r.c.tally.add(listsChecked, 1)
	return stat.Version, r.checkVersion(l.path, stat.Version)
}

func (r *reader) readValue(v value) (version int32, err error) {
	err = r.c.query(wire.OpGetData, (&wire.PathWatchRequest{Path: []byte(v.path)}).Append, func(d *jute.Decoder) error {
		version, err = r.decodeValue(d, v)
		return err
	})
	return version, err
}

func (r *reader) readList(l list) (version int32, err error) {
	request := wire.PathWatchRequest{Path: []byte(l.path)}
	err = r.c.query(wire.OpGetChildren2, request.Append, func(d *jute.Decoder) error {
		version, err = r.decodeList(d, l)
		return err
	})
	return version, err
}

// multiRead reads the whole dataset with one request.
func (r *reader) multiRead() error {
	if _, err := r.c.Write(r.multiReadRequest()); err != nil {
		return err
	}
	return r.checkMultiRead()
}

// multiReadRequest returns that request. Its filter lets all children pass, but takes the server's
// path for filtered lists.
func (r *reader) multiReadRequest() []byte {
	var ops []wire.MultiOp
	for _, v := range r.values {
		ops = append(ops, wire.MultiOp{Op: wire.OpGetData, Path: []byte(v.path)})
	}
	for _, l := range r.lists {
		ops = append(ops, wire.MultiOp{Op: wire.OpFilteredList, Path: []byte(l.path), Filter: wire.ListPersistent})
	}
	return r.c.request(wire.OpMultiRead, multiBody(ops))
}

// checkMultiRead checks its response.
func (r *reader) checkMultiRead() error {
	return r.c.decodeResponse(wire.OpMultiRead, func(d *jute.Decoder) error {
		before := d.Len()
		for _, v := range r.values {
			if err := expectResult(d, wire.OpGetData, v.path); err != nil {
				return err
			}
			if _, err := r.decodeValue(d, v); err != nil {
				return err
			}
		}
		large := before-d.Len() > copiedBytes+largestValue
		for _, l := range r.lists {
			if err := expectResult(d, wire.OpFilteredList, l.path); err != nil {
				return err
			}
			if _, err := r.decodeList(d, l); err != nil {
				return err
			}
		}
		if large {
			r.c.tally.add(largeMultiReads, 1)
		}
		return expectEnd(d)
	})
}
