package tree

import (
	"bytes"
	"encoding/binary"
	"math/bits"

	"quoll/tree/slab"
)

// maxTrailBytes is the length of the longest path that a trail remembers.
const maxTrailBytes = 1 << 10

// trail holds the znodes along the path that the tree's owner looked up last. Consecutive writes,
// and above all the ops of a multi, have much of their paths in common, and a lookup resumes where
// they differ. Readers run concurrently, so they do not use it.
type trail struct {
	path  []byte // of the last step
	steps []step // without the root
}

// step is a znode on a trail.
type step struct {
	id   NodeID
	end  uint32 // of its name in the path
	hash uint64 // see pathHash
}

// resolve is Lookup for the tree's owner. It returns 0 if the znode does not exist, and otherwise
// also the pathHash.
func (t *Tree) resolve(path []byte) (id NodeID, hash uint64) {
	if len(path) < 2 || len(path) > maxTrailBytes || path[0] != '/' {
		id, _ = t.Lookup(path)
		return id, pathHash(path)
	}
	r := t.trail
	at := r.retreat(path)
	for int(at.end) < len(path) {
		name := firstName(path[at.end:])
		id := t.child(at.id, name)
		if id == 0 {
			return 0, 0
		}
		end := at.end + 1 + uint32(len(name))
		r.path = append(r.path, path[at.end:end]...)
		at = step{id: id, end: end, hash: slab.Hash(at.hash, name)}
		r.steps = append(r.steps, at)
	}
	return at.id, at.hash
}

// retreat drops the steps that do not lead to path, and returns the last one that remains.
func (r *trail) retreat(path []byte) step {
	shared := sharedAncestor(r.path, path)
	r.path = r.path[:shared]
	for n := len(r.steps); n > 0; n-- {
		if last := r.steps[n-1]; int(last.end) == shared {
			r.steps = r.steps[:n]
			return last
		}
	}
	r.steps = r.steps[:0]
	return step{id: rootID, hash: seedRoot}
}

// forget removes a znode that is being deleted or moved, and those below it.
func (r *trail) forget(id NodeID) {
	end := uint32(0)
	for i, s := range r.steps {
		if s.id == id {
			r.path, r.steps = r.path[:end], r.steps[:i]
			return
		}
		end = s.end
	}
}

// firstName returns the name after the slash with which path begins.
func firstName(path []byte) []byte {
	if i := bytes.IndexByte(path[1:], '/'); i >= 0 {
		return path[1 : 1+i]
	}
	return path[1:]
}

// sharedAncestor returns the length of the longest path that is, or is above, both a and b. For the
// root that is 0.
func sharedAncestor(a, b []byte) int {
	n := commonPrefix(a, b)
	if (n == len(a) || a[n] == '/') && (n == len(b) || b[n] == '/') {
		return n
	}
	return max(bytes.LastIndexByte(a[:n], '/'), 0)
}

// commonPrefix returns how many bytes at the start of a and b are equal.
func commonPrefix(a, b []byte) int {
	n, i := min(len(a), len(b)), 0
	for ; i+8 <= n; i += 8 {
		if diff := binary.LittleEndian.Uint64(a[i:]) ^ binary.LittleEndian.Uint64(b[i:]); diff != 0 {
			return i + bits.TrailingZeros64(diff)/8
		}
	}
	for i < n && a[i] == b[i] {
		i++
	}
	return i
}
