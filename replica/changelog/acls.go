package changelog

import (
	"slices"

	"quoll/transport/wire"
	"quoll/zab"
)

// aclTable numbers the ACLs that records refer to. The tree stores each distinct ACL once and never
// modifies it, so its address identifies it. ID 0 is the empty ACL.
type aclTable struct {
	entries []aclEntry // by ID - 1
	ids     map[*wire.ACL]uint32
	free    []uint32
	recent  [2]uint32 // the IDs used last; a create has two ACLs
	hosts   int       // entries that name a host
	bytes   int64
}

type aclEntry struct {
	acl    []wire.ACL
	chunks int    // that refer to it
	newest uint64 // the number of the newest of them
}

// referenceBytes is the memory of an element of chunk.acls, which is up to half empty.
const referenceBytes = 8

// aclBytes returns the memory of an entry. It includes the ACL, which the tree may have released.
func aclBytes(acl []wire.ACL) int64 {
	const entryBytes, elementBytes = 128, 64
	n := entryBytes
	for i := range acl {
		n += elementBytes + len(acl[i].Scheme) + len(acl[i].ID)
	}
	return int64(n)
}

func namesHost(acl []wire.ACL) bool {
	return slices.ContainsFunc(acl, func(a wire.ACL) bool { return a.Scheme == zab.SchemeHost })
}

func (t *aclTable) at(id uint32) []wire.ACL {
	if id == 0 {
		return nil
	}
	return t.entries[id-1].acl
}

// acquire returns the ID of acl, which stays valid until c is released. c is the newest chunk, and
// has the given number.
func (t *aclTable) acquire(acl []wire.ACL, c *chunk, number uint64) uint32 {
	if len(acl) == 0 {
		return 0
	}
	id := t.find(acl)
	if e := &t.entries[id-1]; e.newest != number || e.chunks == 0 {
		e.newest = number
		e.chunks++
		c.acls = append(c.acls, id)
		t.bytes += referenceBytes
	}
	return id
}

// find returns the ID of acl, and adds it if necessary.
func (t *aclTable) find(acl []wire.ACL) uint32 {
	for _, id := range t.recent {
		if known := t.at(id); known != nil && &known[0] == &acl[0] {
			return id
		}
	}
	id := t.ids[&acl[0]]
	if id == 0 {
		id = t.add(acl)
	}
	t.recent = [2]uint32{id, t.recent[0]}
	return id
}

func (t *aclTable) add(acl []wire.ACL) (id uint32) {
	if n := len(t.free); n > 0 {
		id = t.free[n-1]
		t.free = t.free[:n-1]
	} else {
		t.entries = append(t.entries, aclEntry{})
		id = uint32(len(t.entries))
	}
	if t.ids == nil {
		t.ids = map[*wire.ACL]uint32{}
	}
	t.entries[id-1] = aclEntry{acl: acl}
	t.ids[&acl[0]] = id
	t.bytes += aclBytes(acl)
	if namesHost(acl) {
		t.hosts++
	}
	return id
}

// release drops a chunk's references.
func (t *aclTable) release(ids []uint32) {
	t.bytes -= referenceBytes * int64(len(ids))
	for _, id := range ids {
		e := &t.entries[id-1]
		e.chunks--
		if e.chunks > 0 {
			continue
		}
		delete(t.ids, &e.acl[0])
		t.bytes -= aclBytes(e.acl)
		if namesHost(e.acl) {
			t.hosts--
		}
		*e = aclEntry{}
		t.free = append(t.free, id)
	}
	if len(t.ids) == 0 {
		*t = aclTable{}
	}
}
