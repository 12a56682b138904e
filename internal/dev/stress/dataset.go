//go:build linux

package main

import (
	"fmt"
	"hash/crc64"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"

	"quoll/transport/wire"
)

// dataset is a subtree in which every value and every list of children is a function of its znode's
// path and version. Any client can therefore check all of it, on any server.
type dataset struct {
	values []value
	lists  []list

	mu   sync.Mutex
	seen map[string]int32 // by path: the latest version that a client has seen, unless that is 0
}

// value is a znode with data of least to most bytes.
type value struct {
	path        string
	least, most int
}

var pathTable = crc64.MakeTable(crc64.ECMA)

func (v value) at(version int32) []byte {
	random := rand.New(rand.NewPCG(crc64.Checksum([]byte(v.path), pathTable), uint64(version)))
	return randomValue(random, v.least+random.IntN(v.most-v.least+1))
}

// advance returns the write that leads from a version to the next.
func (v value) advance(version int32) []wire.MultiOp {
	return []wire.MultiOp{{Op: wire.OpSetData, Path: []byte(v.path), Data: v.at(version + 1), Version: version}}
}

// list is a znode whose children are numbered consecutively, starting at its version.
type list struct {
	path             string
	children, length int // length is the least of a name
}

// child returns a name that no other list has. Names sort by their numbers.
func (l list) child(number int) string {
	name := fmt.Sprintf("%07d%s", number, strings.ReplaceAll(l.path, "/", "-"))
	return name + strings.Repeat("x", max(0, l.length-len(name)))
}

func (l list) at(version int32) []string {
	names := make([]string, l.children)
	for i := range names {
		names[i] = l.child(int(version) + i)
	}
	return names
}

// advance returns the writes that lead from a version to the next.
func (l list) advance(version int32) []wire.MultiOp {
	return []wire.MultiOp{
		{Op: wire.OpSetData, Path: []byte(l.path), Version: version},
		deletion(l.path + "/" + l.child(int(version))),
		create(l.path+"/"+l.child(int(version)+l.children), nil),
	}
}

// create stores version 0 of the values, and then of the lists.
func (d *dataset) create(c *conn) error {
	var ops []wire.MultiOp
	for _, v := range d.values {
		ops = append(ops, create(v.path, v.at(0)))
	}
	for _, l := range d.lists {
		ops = append(ops, create(l.path, nil))
		for _, name := range l.at(0) {
			ops = append(ops, create(l.path+"/"+name, nil))
		}
	}
	return inBatches(c, ops)
}

// observe records that a version has been read or acknowledged.
func (d *dataset) observe(path string, version int32) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.seen == nil {
		d.seen = map[string]int32{}
	}
	if version > d.seen[path] {
		d.seen[path] = version
	}
}

// check returns an error unless these are the data and stat of one version.
func (v value) check(data []byte, stat wire.Stat) error {
	if int(stat.DataLength) != len(data) || stat.NumChildren != 0 {
		return fmt.Errorf("%w: %s has %d bytes, and the stat %+v", errWrongByte, v.path, len(data), stat)
	}
	return compare(fmt.Sprintf("version %d of %s", stat.Version, v.path), data, v.at(stat.Version))
}

// check returns an error unless these are the names, in any order, and the stat of one version.
func (l list) check(names []string, stat wire.Stat) error {
	if len(names) != l.children || int(stat.NumChildren) != l.children {
		return fmt.Errorf("%w: %s lists %d children and counts %d, want %d",
			errWrongByte, l.path, len(names), stat.NumChildren, l.children)
	}
	for i, name := range slices.Sorted(slices.Values(names)) {
		if want := l.child(int(stat.Version) + i); name != want {
			return fmt.Errorf("%w: version %d of %s has the child %.40q, want %.40q",
				errWrongByte, stat.Version, l.path, name, want)
		}
	}
	return nil
}
