package zkdata

import (
	"bytes"
	"cmp"
	"iter"
	"slices"
)

// Znodes walks the tree: parents before their children, and siblings from newest to oldest. Two
// servers with the same state thus give the same walk, although their files differ in order.
func (t *Tree) Znodes() iter.Seq[*znode] {
	return func(yield func(*znode) bool) {
		w := walk{tree: t, yield: yield}
		if !t.unsorted {
			w.order = t.sorted()
		}
		w.visit(rootID)
	}
}

// Unsorted returns a read-only view of t whose walks visit siblings in the order of their memory,
// which is several times as fast.
func (t *Tree) Unsorted() *Tree {
	view := *t
	view.unsorted = true
	return &view
}

// siblingOrder lists the children of every znode from the newest to the oldest, and those of one txn
// by name. A snapshot has them in the order of a hash table, so they are scattered in memory:
// following links would wait for one cache miss after another, where a list lets them overlap.
type siblingOrder struct {
	children []uint32 // grouped by parent
	end      []uint32 // of each znode's group
}

func (o *siblingOrder) of(id uint32) []uint32 { return o.children[o.end[id-1]:o.end[id]] }

// sorted returns the order, which is kept until a znode is added or dropped.
func (s *store) sorted() *siblingOrder {
	s.sorting.Lock()
	defer s.sorting.Unlock()
	if s.order != nil {
		return s.order
	}
	o := &siblingOrder{children: make([]uint32, s.count), end: make([]uint32, s.nodes.Len())}
	for id, start := uint32(1), uint32(0); id < s.nodes.Len(); id++ {
		o.end[id], start = start, start+s.at(id).children
	}
	for id := uint32(1); id < s.nodes.Len(); id++ {
		if parent := s.at(id).parent; parent != 0 {
			o.children[o.end[parent]] = id
			o.end[parent]++
		}
	}
	var keys, spare []sortKey
	for id := uint32(1); id < s.nodes.Len(); id++ {
		group := o.of(id)
		keys = slices.Grow(keys[:0], len(group))
		for _, child := range group {
			keys = append(keys, sortKey{s.at(child).czxid, child})
		}
		if len(keys) >= radixFrom { // the comparison sort then only has to break ties
			keys, spare = radixSort(keys, spare)
		}
		slices.SortFunc(keys, func(a, b sortKey) int {
			if a.czxid != b.czxid {
				return cmp.Compare(b.czxid, a.czxid)
			}
			return bytes.Compare(s.name(s.at(b.id)), s.name(s.at(a.id)))
		})
		for i, k := range keys {
			group[i] = k.id
		}
	}
	s.order = o
	return o
}

type sortKey struct {
	czxid int64
	id    uint32
}

// radixFrom is the number of siblings from which radixSort is faster than comparisons.
const radixFrom = 256

// radixSort sorts keys by descending czxid. It alternates between the two arrays, and returns the
// result and the other one.
func radixSort(keys, spare []sortKey) (sorted, other []sortKey) {
	spare = slices.Grow(spare[:0], len(keys))[:len(keys)]
	var differ uint64
	for _, k := range keys {
		differ |= uint64(k.czxid ^ keys[0].czxid)
	}
	for shift := 0; differ>>shift != 0; shift += 8 {
		if byte(differ>>shift) == 0 {
			continue
		}
		var next [256]int
		for _, k := range keys {
			next[^byte(k.czxid>>shift)]++
		}
		for digit, start := 0, 0; digit < len(next); digit++ {
			next[digit], start = start, start+next[digit]
		}
		for _, k := range keys {
			digit := ^byte(k.czxid >> shift)
			spare[next[digit]] = k
			next[digit]++
		}
		keys, spare = spare, keys
	}
	return keys, spare
}

// warmBatch is how many siblings a walk fetches from memory at once.
const warmBatch = 32

// warm has the processor fetch these znodes into its cache, all at the same time. The result has no
// meaning: it keeps the compiler from removing the reads.
//
//go:noinline
func (s *store) warm(ids []uint32) (sum byte) {
	for _, id := range ids {
		n := s.at(id)
		sum += byte(n.czxid) + byte(n.children)
	}
	for _, id := range ids {
		n := s.at(id)
		text := s.arena.Bytes(n.block, int(n.nameLen)+int(max(n.dataLen, 0)))
		sum += text[0] + text[len(text)/2] + text[len(text)-1] // only the root has no name
	}
	return sum
}

type walk struct {
	tree  *Tree
	order *siblingOrder // nil means unsorted
	yield func(*znode) bool
	path  []byte
	znode znode
}

func (w *walk) visit(id uint32) bool {
	t := w.tree
	n := t.at(id)
	var acl []byte
	if n.acl != 0 {
		acl = t.lists.raw[n.acl-1]
	}
	w.znode = znode{
		Path: w.path, Data: t.data(n), ACL: acl,
		Stat: Stat{
			Czxid: Zxid(n.czxid), Mzxid: Zxid(n.mzxid), Pzxid: Zxid(n.pzxid), Ctime: n.ctime, Mtime: n.mtime,
			Version: n.version, Aversion: n.aversion, Creates: n.creates, Owner: n.owner, Children: int(n.children),
		},
	}
	if id == rootID {
		w.znode.Path = []byte{'/'}
	}
	if !w.yield(&w.znode) {
		return false
	}
	if n.children == 0 {
		return true
	}
	length := len(w.path)
	if w.order == nil {
		for child := n.first; child != 0; child = t.at(child).next {
			if !w.descend(length, child) {
				return false
			}
		}
		return true
	}
	for batch := range slices.Chunk(w.order.of(id), warmBatch) {
		t.warm(batch)
		for _, child := range batch {
			if !w.descend(length, child) {
				return false
			}
		}
	}
	return true
}

// descend visits a child of the znode whose path has this length.
func (w *walk) descend(length int, child uint32) bool {
	w.path = append(append(w.path[:length], '/'), w.tree.name(w.tree.at(child))...)
	return w.visit(child)
}
