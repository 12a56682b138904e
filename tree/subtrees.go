package tree

import (
	"cmp"
	"slices"
	"strings"
)

// SubtreeSize is the size of a top-level znode, including all its descendants.
type SubtreeSize struct {
	Name   string // the top-level znode's name; empty for the total of all the others
	Znodes int
	Bytes  int64 // paths and data, as counted by DataSize
}

func (s *SubtreeSize) add(other SubtreeSize) {
	s.Znodes += other.Znodes
	s.Bytes += other.Bytes
}

// Subtrees returns the sizes of up to limit of the largest top-level subtrees, followed by one
// entry for all the rest. Since it visits every znode, it also returns the one with the most
// children. It is safe to call from any goroutine while the tree changes.
func (v *View) Subtrees(limit int) (all []SubtreeSize, largest Family) {
	parent := rootID
	largest.Children = v.children(v.nodes.At(uint32(rootID)))
	var rest, subtree SubtreeSize
	keep := func() {
		if len(all) > limit {
			slices.SortFunc(all, func(a, b SubtreeSize) int { return cmp.Or(cmp.Compare(b.Bytes, a.Bytes), cmp.Compare(a.Name, b.Name)) })
			for _, small := range all[limit:] {
				rest.add(small)
			}
			all = all[:limit]
		}
	}

	pathLen := 0
	for id := v.firstChild(v.nodes.At(uint32(rootID))); id != 0; {
		n := v.nodes.At(uint32(id))
		if n.parent == rootID {
			subtree = SubtreeSize{Name: string(v.blocks.Bytes(n.block, int(n.nameLen)))}
		}
		pathLen += 1 + int(n.nameLen)
		subtree.add(SubtreeSize{Znodes: 1, Bytes: int64(pathLen + n.dataBytes())})
		if children := v.children(n); children > largest.Children {
			parent, largest.Children = id, children
		}

		// Descend if possible; otherwise climb until there is a next sibling.
		id = v.firstChild(n)
		if id != 0 {
			continue
		}
		for pathLen -= 1 + int(n.nameLen); n.next == 0 && n.parent != rootID; pathLen -= 1 + int(n.nameLen) {
			n = v.nodes.At(uint32(n.parent))
		}
		id = n.next
		if n.parent == rootID {
			all = append(all, subtree)
			if len(all) >= 2*limit+1 {
				keep()
			}
		}
	}

	keep()
	if rest.Znodes > 0 {
		all = append(all, rest)
	}
	largest.Parent = v.path(parent)
	return all, largest
}

// Family is a znode and its number of children.
type Family struct {
	Parent   string // the znode's path
	Children int
}

func (v *View) children(n *node) int {
	k := extraOf(&v.extras, n)
	if kindOf(k.owner) == ephemeral { // its field has another meaning
		return 0
	}
	return int(k.children)
}

func (v *View) path(id NodeID) string {
	var names []string
	for ; id != rootID; id = v.nodes.At(uint32(id)).parent {
		n := v.nodes.At(uint32(id))
		names = append(names, string(v.blocks.Bytes(n.block, int(n.nameLen))))
	}
	slices.Reverse(names)
	return "/" + strings.Join(names, "/")
}
