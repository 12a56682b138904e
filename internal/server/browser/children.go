package browser

import (
	"bytes"
	"cmp"
	"slices"
	"strings"

	"quoll/tree"
	"quoll/zab"
)

// contender is a child that queues for a lock, an election or a semaphore.
type contender struct {
	Name  string  `json:"name"`
	Kind  string  `json:"kind"`
	Holds bool    `json:"holds"` // never set for a lease, because only clients know their number
	Owner string  `json:"owner"` // empty, like Data, if the viewer may not read the child
	Data  content `json:"data"`
}

const sequenceDigits = 10

// marker is what precedes the sequence number in a contender's name.
type marker struct{ text, kind, recipe string }

var markers = []marker{
	{"lock-", "exclusive", "Curator and go-zookeeper mutex"},
	{"__WRIT__", "exclusive", "Curator read-write lock"},
	{"__READ__", "shared", "Curator read-write lock"},
	{"__lock__", "exclusive", "kazoo"},
	{"__rlock__", "shared", "kazoo"},
	{"latch-", "election", "Curator latch"},
	{"lease-", "lease", "Curator semaphore"},
}

// markerOf returns nil unless name is a contender's.
func markerOf(name []byte) *marker {
	head := len(name) - sequenceDigits
	for i := range markers {
		m := &markers[i]
		if head >= len(m.text) && string(name[head-len(m.text):head]) == m.text && len(bytes.Trim(name[head:], "0123456789")) == 0 {
			return m
		}
	}
	return nil
}

func bySequence(a, b []byte) int {
	return cmp.Or(bytes.Compare(a[len(a)-sequenceDigits:], b[len(b)-sequenceDigits:]), bytes.Compare(a, b))
}

// keepFirst adds name to a sorted page and drops what no longer fits.
func keepFirst(page [][]byte, name []byte, order func(a, b []byte) int) [][]byte {
	if len(page) == pageSize && order(name, page[pageSize-1]) > 0 {
		return page
	}
	i, _ := slices.BinarySearchFunc(page, name, order)
	return slices.Insert(page[:min(len(page), pageSize-1)], i, name)
}

// list selects a page of children and the head of the lock queue, in one pass and constant memory.
// A page starts after a name rather than at an offset, so concurrent changes neither repeat nor
// hide other children.
func (z *znode) list(children tree.List, prefix, after []byte) {
	var page, queue [][]byte
	for name := range children.All {
		if markerOf(name) != nil {
			z.Contenders++
			queue = keepFirst(queue, name, bySequence)
		}
		if !bytes.HasPrefix(name, prefix) {
			continue
		}
		z.Matches++
		if bytes.Compare(name, after) <= 0 {
			z.Offset++
		} else {
			page = keepFirst(page, name, bytes.Compare)
		}
	}
	for _, name := range page {
		z.Children = append(z.Children, string(name))
	}
	shared := true // so far
	for i, name := range queue {
		kind := markerOf(name).kind
		z.Mixed = z.Mixed || markerOf(name).recipe != markerOf(queue[0]).recipe
		shared = shared && kind == "shared"
		z.Queue = append(z.Queue, contender{Name: string(name), Kind: kind, Holds: shared || (i == 0 && kind != "lease")})
	}
}

// describeQueue adds each contender's session and data, as far as its own ACL allows.
func (b *Browser) describeQueue(ids []zab.AuthID, parent string, queue []contender) {
	for i := range queue {
		c := &queue[i]
		b.ReadTree(func(*tree.Tree) {
			child, _ := b.Inspect(ids, []byte(strings.TrimSuffix(parent, "/")+"/"+c.Name)) // empty on failure
			c.Owner, c.Data = owner(&child.Stat), newContent(child.Data, maxContender, hexLine)
		})
	}
}
