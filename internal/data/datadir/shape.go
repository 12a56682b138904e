package datadir

import (
	"cmp"
	"slices"

	"quoll/tree"
)

// Part is a subtree, or a family of siblings whose names differ only by a number or UUID.
type Part struct {
	Path   string `json:"path"`             // in a family, # stands for the number
	Family int    `json:"family,omitempty"` // how many siblings; 0: it is a subtree
	Znodes int    `json:"znodes"`
	Bytes  int64  `json:"bytes"` // of paths and data, including descendants
}

// Shape lists the largest parts of a tree.
type Shape struct {
	Subtrees []Part `json:"subtrees"` // largest first; omits those that one child dominates
	Families []Part `json:"families"`
}

const (
	// maxFamilyPatterns bounds the name patterns tracked for the children of one znode.
	maxFamilyPatterns = 10_000
	// dominantChildPercent is the share of a subtree at which a child is shown in its place.
	dominantChildPercent = 95
)

// ShapeOf measures a tree and returns at most n parts in each list.
func ShapeOf(t *tree.Tree, n int) Shape {
	m := shapeWalker{tree: t, limit: n}
	root, _ := t.Lookup(nil)
	t.Preorder(root, func(id tree.NodeID, depth int) bool {
		m.leave(depth)
		pathLen := 0
		if depth > 0 {
			pathLen = m.open[depth-1].pathLen + 1 + len(t.Name(id))
		}
		m.open = append(m.open, branch{id: id, pathLen: pathLen, znodes: 1, bytes: int64(pathLen + len(t.Data(id)))})
		return true
	})
	m.leave(0)
	return Shape{Subtrees: m.subtrees.sorted(), Families: m.families.sorted()}
}

// shapeWalker walks over a tree.
type shapeWalker struct {
	tree     *tree.Tree
	limit    int
	open     []branch // from the root to the znode that is being walked over
	subtrees largest
	families largest
}

// branch is a subtree that is being added up.
type branch struct {
	id       tree.NodeID
	pathLen  int
	znodes   int
	bytes    int64
	child    int64 // bytes of its largest child
	families map[string]*Part
}

// leave completes the open subtrees at depth or deeper.
func (m *shapeWalker) leave(depth int) {
	for len(m.open) > depth {
		b := m.open[len(m.open)-1]
		m.open = m.open[:len(m.open)-1]
		m.complete(&b)
	}
}

func (m *shapeWalker) complete(b *branch) {
	for pattern, family := range b.families {
		if family.Family > 1 {
			m.families.add(m.limit, *family, func() string { return m.join(b.id, pattern) })
		}
	}
	if len(m.open) == 0 {
		return // b is the root, which is not listed
	}
	if b.znodes > 1 && b.child*100 < b.bytes*dominantChildPercent {
		m.subtrees.add(m.limit, Part{Znodes: b.znodes, Bytes: b.bytes}, func() string { return string(m.tree.AppendPath(b.id, nil)) })
	}
	parent := &m.open[len(m.open)-1]
	parent.znodes += b.znodes
	parent.bytes += b.bytes
	parent.child = max(parent.child, b.bytes)
	m.count(parent, b)
}

// count adds a child to its family.
func (m *shapeWalker) count(parent, b *branch) {
	var buf [64]byte
	pattern, numbered := Pattern(buf[:0], m.tree.Name(b.id))
	if !numbered {
		return
	}
	family := parent.families[string(pattern)]
	if family == nil {
		if len(parent.families) == maxFamilyPatterns {
			return
		}
		if parent.families == nil {
			parent.families = map[string]*Part{}
		}
		family = &Part{}
		parent.families[string(pattern)] = family
	}
	family.Family++
	family.Znodes += b.znodes
	family.Bytes += b.bytes
}

func (m *shapeWalker) join(parent tree.NodeID, name string) string {
	path := m.tree.AppendPath(parent, nil)
	if len(path) > 1 {
		path = append(path, '/')
	}
	return string(path) + name
}

// Pattern appends name to b with each number and UUID replaced by #, and reports whether it
// replaced any.
func Pattern(b, name []byte) (pattern []byte, numbered bool) {
	for i := 0; i < len(name); {
		n := uuidLen(name[i:])
		for n == 0 && i+n < len(name) && isDigit(name[i+n]) {
			for i+n < len(name) && isDigit(name[i+n]) {
				n++
			}
		}
		if n == 0 {
			b = append(b, name[i])
			i++
			continue
		}
		b = append(b, '#')
		i += n
		numbered = true
	}
	return b, numbered
}

func isDigit(c byte) bool { return '0' <= c && c <= '9' }

// uuidLen returns the length of the UUID that b begins with, or 0.
func uuidLen(b []byte) int {
	const form = "xxxxxxxx-xxxx-xxxx-xxxx-xxxxxxxxxxxx"
	if len(b) < len(form) {
		return 0
	}
	for i := range len(form) {
		c := b[i] | 0x20 // lower case; a digit and - have the bit
		if hex := isDigit(b[i]) || ('a' <= c && c <= 'f'); hex != (form[i] == 'x') || (!hex && b[i] != '-') {
			return 0
		}
	}
	return len(form)
}

// largest keeps the parts with the most bytes.
type largest struct{ parts []Part }

func bySize(a, b Part) int {
	return cmp.Or(cmp.Compare(b.Bytes, a.Bytes), cmp.Compare(a.Path, b.Path))
}

// add keeps a part if it is among the largest. The path is built only in that case.
func (l *largest) add(most int, p Part, path func() string) {
	if len(l.parts) >= most && (most == 0 || l.parts[len(l.parts)-1].Bytes > p.Bytes) {
		return
	}
	p.Path = path()
	i, _ := slices.BinarySearchFunc(l.parts, p, bySize)
	l.parts = slices.Insert(l.parts, i, p)
	l.parts = l.parts[:min(len(l.parts), most)]
}

func (l *largest) sorted() []Part { return append([]Part{}, l.parts...) }
