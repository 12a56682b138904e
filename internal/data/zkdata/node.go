package zkdata

import (
	"bytes"
	"errors"
	"math"
	"math/rand/v2"
	"slices"
	"sync"

	"quoll/transport/jute"
	"quoll/transport/wire"
	"quoll/tree/slab"
)

// node is a znode. It has no pointers, so that the garbage collector does not scan it.
type node struct {
	czxid, mzxid, pzxid int64
	ctime, mtime        int64
	owner               int64
	version, aversion   int32
	creates             int32

	dataLen     int32      // -1: null
	block       slab.Block // the name, then the data
	nameLen     uint32
	acl         uint32 // 0: not known yet
	parent      uint32
	first, next uint32 // first child and next sibling, unordered; next also links free slots
	prev        uint32
	children    uint32
}

const rootID = 1

var errTooLarge = errors.New("the tree is larger than this program can hold: 64 GiB of data, or two million znodes above 4 KiB")

// store is the memory of a Tree.
type store struct {
	gen   slab.Generation
	nodes slab.Table[node]
	arena slab.Arena
	seed  uint64 // random, because clients choose the names that are hashed
	free  uint32
	count int

	index   slab.Index
	indexer slab.Indexer // must be flushed after add, before index is used

	sorting sync.Mutex    // walks may be concurrent
	order   *siblingOrder // nil: not computed; see sorted
}

func newStore() *store {
	s := &store{gen: slab.NewGeneration(), seed: rand.Uint64()}
	s.nodes = slab.NewTable[node](&s.gen)
	s.arena = slab.NewArena(&s.gen)
	s.index = slab.NewIndex()
	s.indexer = slab.Indexer{Index: &s.index, Go: func(f func()) { go f() }}
	return s
}

func (s *store) at(id uint32) *node { return s.nodes.Edit(id) }

func (s *store) name(n *node) []byte { return s.arena.Bytes(n.block, int(n.nameLen)) }

func (s *store) data(n *node) []byte {
	switch {
	case n.dataLen < 0:
		return nil
	case n.dataLen == 0:
		return []byte{}
	}
	end := int(n.nameLen) + int(n.dataLen)
	return s.arena.Bytes(n.block, end)[n.nameLen:end:end]
}

func (s *store) hash(parent uint32, name []byte) uint32 {
	return uint32(slab.Hash(s.seed^slab.Spread(uint64(parent)), name))
}

// child returns the child of parent with a name, or 0.
func (s *store) child(parent uint32, name []byte) uint32 {
	for found := s.index.Search(s.hash(parent, name)); ; {
		id := found.Next()
		if id == 0 {
			return 0
		}
		if n := s.at(id); n.parent == parent && bytes.Equal(s.name(n), name) {
			return id
		}
	}
}

// lookup finds the znode of a path, 0 if there is none. The root's path is "".
func (s *store) lookup(path []byte) uint32 {
	id := uint32(rootID)
	for len(path) > 0 && id != 0 {
		if path[0] != '/' {
			return 0
		}
		name := path[1:]
		if i := bytes.IndexByte(name, '/'); i >= 0 {
			name = name[:i]
		}
		id, path = s.child(id, name), path[1+len(name):]
	}
	return id
}

// split cuts a path at its last '/'. The root's path is "".
func split(path []byte) (parent, name []byte) {
	i := max(0, bytes.LastIndexByte(path, '/'))
	return path[:i], path[min(i+1, len(path)):]
}

// place puts the name and the data of a znode into memory.
func (s *store) place(n *node, name, data []byte) error {
	if !s.arena.Room() || len(name)+len(data) > math.MaxInt32 {
		return errTooLarge
	}
	n.nameLen, n.dataLen = uint32(len(name)), int32(len(data))
	if data == nil {
		n.dataLen = -1
	}
	n.block = s.arena.Alloc(len(name) + len(data))
	text := s.arena.Edit(n.block, len(name)+len(data))
	copy(text[copy(text, name):], data)
	return nil
}

// add puts a znode below parent, which is 0 for the root.
func (s *store) add(parent uint32, name, data []byte, n node) (uint32, error) {
	if err := s.place(&n, name, data); err != nil {
		return 0, err
	}
	id := s.free
	if id != 0 {
		s.free = s.at(id).next
	} else {
		id = s.nodes.Extend()
	}
	n.parent = parent
	if parent != 0 {
		p := s.at(parent)
		n.next = p.first
		if n.next != 0 {
			s.at(n.next).prev = id
		}
		p.first = id
		p.children++
		s.indexer.Add(id, s.hash(parent, name))
	}
	*s.at(id) = n
	s.count++
	s.order = nil
	return id, nil
}

// drop removes a znode that has no children.
func (s *store) drop(id uint32) {
	n := *s.at(id)
	p := s.at(n.parent)
	p.children--
	if p.first == id {
		p.first = n.next
	} else {
		s.at(n.prev).next = n.next
	}
	if n.next != 0 {
		s.at(n.next).prev = n.prev
	}
	s.index.Remove(id, s.hash(n.parent, s.name(&n)))
	s.arena.Free(n.block)
	*s.at(id) = node{next: s.free}
	s.free = id
	s.count--
	s.order = nil
}

// replace sets the data of a znode.
func (s *store) replace(id uint32, data []byte) error {
	n := s.at(id)
	old, name := n.block, s.name(n)
	if err := s.place(n, name, data); err != nil {
		return err
	}
	s.arena.Free(old)
	return nil
}

// lists holds each distinct access control list once, as its bytes in jute. Ids begin with 1.
type lists struct {
	raw [][]byte
	ids map[string]uint32
}

func (l *lists) add(raw []byte) uint32 {
	if id, ok := l.ids[string(raw)]; ok {
		return id
	}
	// Re-encode the ACL, because clients see a null string as an empty one.
	d := jute.NewDecoder(raw)
	plain := wire.AppendACLs(nil, wire.DecodeACLs(&d))
	id, ok := l.ids[string(plain)]
	if !ok {
		l.raw = append(l.raw, slices.Clip(plain))
		id = uint32(len(l.raw))
		l.ids[string(plain)] = id
	}
	l.ids[string(raw)] = id
	return id
}
