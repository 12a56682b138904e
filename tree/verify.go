package tree

import (
	"fmt"
	"maps"
	"math"

	"quoll/tree/slab"
)

// Verify recomputes everything that Apply maintains incrementally (the digest, counters, links,
// lists, index and memory usage) and reports any mismatch. Tests, the simulator and the inspection
// tools use it. It takes about as long as Restore.
func (t *Tree) Verify() error {
	v := verifier{tree: t, refs: make([]uint32, len(t.acls.refs)), owned: map[sessionID]ephemeralCount{}}
	if err := v.walk(); err != nil {
		return fmt.Errorf("tree: at %v: %w", t.applied, err)
	}
	if err := v.checkSessions(); err != nil {
		return fmt.Errorf("tree: at %v: %w", t.applied, err)
	}
	if err := v.checkTotals(); err != nil {
		return fmt.Errorf("tree: at %v: %w", t.applied, err)
	}
	if err := t.checkQuotas(); err != nil {
		return fmt.Errorf("tree: at %v: %w", t.applied, err)
	}
	return nil
}

// verifier counts what a walk over the tree finds.
type verifier struct {
	tree     *Tree
	sum      uint64
	hashes   int // correct entries of Tree.dataHashes
	count    int
	dataSize int64
	blocks   int
	extras   int
	reapable int
	refs     []uint32
	owned    map[sessionID]ephemeralCount
}

type ephemeralCount struct{ ephemerals, bytes uint32 }

// frame is a znode whose children are being walked.
type frame struct {
	id      NodeID
	path    uint64
	pathLen int
}

func (v *verifier) walk() error {
	t := v.tree
	stack := []frame{{id: rootID, path: seedRoot}}
	v.dataSize = 1 // "/", which is "" in front of every other path
	for len(stack) > 0 {
		f := stack[len(stack)-1]
		stack = stack[:len(stack)-1]
		n := t.at(f.id)
		if err := v.checkNode(f, n); err != nil {
			return fmt.Errorf("znode %q: %w", t.AppendPath(f.id, nil), err)
		}

		var children int32
		var names, below uint32
		k := t.extra(n)
		prev := NodeID(0) // of the first: the last
		for id := k.firstChild(); id != 0; id = t.at(id).next {
			prev = id
		}
		for id := k.firstChild(); id != 0; id = t.at(id).next {
			child := t.at(id)
			if child.parent != f.id || child.prev != prev {
				return fmt.Errorf("znode %q: child %d has parent %d and previous sibling %d", t.AppendPath(f.id, nil), id, child.parent, child.prev)
			}
			name := t.name(child)
			stack = append(stack, frame{id: id, path: slab.Hash(f.path, name), pathLen: f.pathLen + 1 + len(name)})
			children++
			below += 1 + t.extra(child).below
			names += child.nameLen
			prev = id
		}

		if names != k.names && k.names != math.MaxUint32 {
			return fmt.Errorf("znode %q: %d bytes of child names, %d counted", t.AppendPath(f.id, nil), names, k.names)
		}
		if below != k.below && f.id != rootID {
			return fmt.Errorf("znode %q: %d descendants, %d counted", t.AppendPath(f.id, nil), below, k.below)
		}
		if children != k.numChildren() {
			return fmt.Errorf("znode %q: %d children on its list, %d counted", t.AppendPath(f.id, nil), children, k.numChildren())
		}
	}
	return nil
}

func (v *verifier) checkNode(f frame, n *node) error {
	t := v.tree
	v.sum += t.terms(f.path, n)
	if hash, ok := t.dataHashes[f.id]; ok && hash == slab.Hash(seedContent, t.data(n)) {
		v.hashes++
	}
	v.count++
	v.dataSize += int64(f.pathLen + n.dataBytes())
	v.refs[n.acl]++
	if n.block != 0 {
		v.blocks++
	}

	if f.id != rootID && t.child(n.parent, t.name(n)) != f.id {
		return fmt.Errorf("missing from the index")
	}

	k := t.extra(n)
	if n.extra != 0 {
		v.extras++
	}
	switch kindOf(k.owner) {
	case ephemeral:
		i, ok := t.sessions.byID[k.owner]
		if !ok {
			return fmt.Errorf("its session %#x does not exist", uint64(k.owner))
		}
		c := v.owned[i]
		v.owned[i] = ephemeralCount{c.ephemerals + 1, c.bytes + uint32(pathBytes(f.pathLen))}
	case container, expiring:
		v.reapable++
		if t.reapable.words[f.id/64]&(1<<(f.id%64)) == 0 {
			return fmt.Errorf("missing from the reaper's bitmap")
		}
	case persistent: // neither a session nor the reaper refers to it
	}
	return nil
}

func (v *verifier) checkSessions() error {
	t := v.tree
	live := 0
	for i := sessionID(1); i < t.sessions.slots.Len(); i++ {
		s := t.sessions.slots.At(i)
		if s.id == 0 {
			continue
		}
		live++
		v.sum += sessionTerm(s)
		if t.sessions.byID[s.id] != i {
			return fmt.Errorf("session %#x is not indexed", uint64(s.id))
		}

		listed, prev := uint32(0), NodeID(0)
		for id := s.first; id != 0; id = t.extra(t.at(id)).first {
			if k := t.extra(t.at(id)); k.owner != s.id || NodeID(k.children) != prev {
				return fmt.Errorf("session %#x: its list is broken at %d", uint64(s.id), id)
			}
			listed++
			prev = id
		}
		if found := v.owned[i]; found != (ephemeralCount{s.ephemerals, s.bytes}) || listed != s.ephemerals {
			return fmt.Errorf("session %#x: counts %d ephemerals of %d bytes, lists %d, owns %d of %d bytes",
				uint64(s.id), s.ephemerals, s.bytes, listed, found.ephemerals, found.bytes)
		}
	}

	if live != len(t.sessions.byID) {
		return fmt.Errorf("%d sessions, %d indexed", live, len(t.sessions.byID))
	}
	return nil
}

func (v *verifier) checkTotals() error {
	t := v.tree
	var ephemerals, special, lists int
	for _, c := range v.owned {
		ephemerals += int(c.ephemerals)
	}
	for _, word := range t.reapable.words {
		for ; word != 0; word &= word - 1 {
			special++
		}
	}

	for id, refs := range v.refs {
		if refs != t.acls.refs[id] {
			return fmt.Errorf("access control list %d: %d znodes have it, %d counted", id, refs, t.acls.refs[id])
		}
		if refs != 0 {
			lists++
		}
	}

	for _, c := range []struct {
		what        string
		found, kept uint64
	}{
		{"digest sum", v.sum, t.sum},
		{"remembered hashes", uint64(v.hashes), uint64(len(t.dataHashes))},
		{"znodes", uint64(v.count), uint64(t.count)},
		{"bytes", uint64(v.dataSize), uint64(t.dataSize)},
		{"ephemerals", uint64(ephemerals), uint64(t.ephemerals)},
		{"slots", uint64(v.count), uint64(t.nodes.Used())},
		{"slots of extras", uint64(v.extras), uint64(t.extras.Used())},
		{"indexed znodes", uint64(v.count - 1), uint64(t.index.Len())},
		{"blocks", uint64(v.blocks), uint64(t.arena.Used())},
		{"containers and TTL znodes", uint64(v.reapable), uint64(special)},
		{"access control lists", uint64(lists), uint64(len(t.acls.byRaw))},
	} {
		if c.found != c.kept {
			return fmt.Errorf("%s: computed %d, stored %d", c.what, c.found, c.kept)
		}
	}
	return nil
}

// checkQuotas rebuilds the quotas and compares their usage.
func (t *Tree) checkQuotas() error {
	found := t.findQuotas()
	for of, q := range t.quotas {
		if q.ended {
			q.used = t.usage(of)
			found[of] = q
		}
	}
	if !maps.Equal(found, t.quotas) {
		return fmt.Errorf("quotas: computed %+v, stored %+v", found, t.quotas)
	}
	return nil
}
