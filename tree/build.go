package tree

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"iter"
	"slices"

	"quoll/transport/jute"
	"quoll/tree/slab"
	"quoll/zab"
)

// Content is a complete state from an external source, such as imported ZooKeeper data. It can be
// written as a snapshot without building a Tree in memory.
type Content struct {
	Zxid     zab.Zxid // the last transaction included in the state
	Sessions []Session

	// Znodes yields every znode, with parents before their children and siblings from newest to
	// oldest. It is iterated twice and must yield the same sequence both times. It may reuse a
	// Znode between iterations.
	Znodes iter.Seq[*Znode]
}

// Znode holds all the stored fields of a znode.
type Znode struct {
	Path []byte // "/" for the root
	Data []byte // nil means null
	ACL  []byte // encoded as a jute vector

	Czxid, Mzxid, Pzxid zab.Zxid
	Ctime, Mtime        int64
	Version, Aversion   int32
	Creates             int32         // number of children ever created
	Owner               zab.SessionID // a session ID, or ZooKeeper's marker for a container or TTL znode
}

// Content returns the tree as a Content, which reads it lazily: t must not change while that is used.
func (t *Tree) Content() *Content {
	c := &Content{Zxid: t.applied}
	t.EachSession(func(s *Session) bool {
		c.Sessions = append(c.Sessions, *s)
		return true
	})

	c.Znodes = func(yield func(*Znode) bool) {
		var z Znode
		for id := rootID; id != 0; id = t.nextPreorder(id, rootID) {
			n := t.at(id)
			k := t.extra(n)
			z = Znode{
				Path:     t.AppendPath(id, nil),
				Data:     t.data(n),
				ACL:      []byte(t.acls.at(n.acl).raw),
				Czxid:    n.czxid,
				Mzxid:    n.mzxid,
				Pzxid:    k.pzxid,
				Ctime:    n.ctime,
				Mtime:    n.mtime,
				Version:  n.version,
				Aversion: n.aversion,
				Creates:  k.creates,
				Owner:    k.owner,
			}
			if !yield(&z) {
				return
			}
		}
	}
	return c
}

// Write writes the state in the format of View.Write. It does not validate the content; to do that,
// read the result back with Restore.
func (c *Content) Write(w io.Writer) error { return c.WriteStamped(w, nil, nil) }

// WriteStamped is Write for content that refers to its own digest. Between the two iterations it
// calls stamp, if not nil, with the digest of the first. The second may then yield other data, but
// the same znodes with the same ACLs. With stamp, it also rejects what Restore would, before it writes
// anything, except for siblings with the same name.
//
// unsorted, if not nil, replaces the first iteration. It yields siblings in any order.
func (c *Content) WriteStamped(w io.Writer, unsorted iter.Seq[*Znode], stamp func(digest uint64)) error {
	lists := map[string]uint64{}
	var order []string
	var first builder
	count, survey := 0, c.Znodes
	if unsorted != nil {
		survey = unsorted
	}

	// The first iteration collects what precedes the znodes: their count and their ACLs.
	rules := contentRules{sessions: map[zab.SessionID]bool{}}
	for _, s := range c.Sessions {
		rules.session(s.ID)
	}
	for z := range survey {
		if _, ok := lists[string(z.ACL)]; !ok {
			lists[string(z.ACL)] = 0
			order = append(order, string(z.ACL))
			rules.acl(z)
		}
		count++
		if stamp != nil && first.err == nil {
			name, _ := first.add(z)
			rules.znode(z, name, first.ancestors)
		}
	}
	if err := cmp.Or(first.err, rules.err); stamp != nil && err != nil {
		return err
	}

	if unsorted != nil {
		slices.Sort(order) // equal states give equal bytes
	}
	b := builder{w: w, buf: make([]byte, 0, snapshotBuffer), lists: lists}
	b.header(c.Zxid, len(c.Sessions), len(order), count)
	for i, raw := range order {
		lists[raw] = uint64(i)
		b.list(raw)
	}
	for i := range c.Sessions {
		s := &c.Sessions[i]
		rec := session{id: s.ID, last: s.Last, password: s.Password, timeoutMs: s.TimeoutMs}
		b.sum += sessionTerm(&rec)
		b.session(&rec)
	}

	if stamp != nil {
		stamp(digest(first.sum+b.sum, c.Zxid, count))
	}

	for z := range c.Znodes {
		b.write(z)
		if b.err != nil {
			break
		}
	}

	b.buf = jute.AppendLong(b.buf, int64(digest(b.sum, c.Zxid, count)))
	b.flush(0)
	if b.err != nil {
		return fmt.Errorf("tree: write content %v: %w", c.Zxid, b.err)
	}
	return nil
}

// builder writes a stream of znodes and computes their digest.
type builder struct {
	snapshotWriter
	lists     map[string]uint64
	sum       uint64
	ancestors []builderFrame // from the root to the current znode

	// The current znode:
	path  []byte
	node  node
	extra extra
}

// builderFrame is a znode on the way from the root to the one that is being written.
type builderFrame struct {
	pathLen int // without the '/' of the root
	hash    uint64
	owner   zab.SessionID
}

// add makes z the current znode and adds it to the sum. It returns its name, and how many levels
// its parent is above the previous znode.
func (b *builder) add(z *Znode) (name []byte, up int) {
	path, hash := z.Path, seedRoot
	if len(b.ancestors) == 0 {
		path = nil
	} else {
		var parent []byte
		parent, name = Split(path)
		parent = bytes.TrimSuffix(parent, []byte{'/'})
		for last := b.ancestors[len(b.ancestors)-1]; !bytes.Equal(b.path[:last.pathLen], parent); up++ {
			b.ancestors = b.ancestors[:len(b.ancestors)-1]
			if len(b.ancestors) == 0 {
				b.err = errors.Join(b.err, fmt.Errorf("znode %q does not follow its parent", z.Path))
				return nil, 0
			}
			last = b.ancestors[len(b.ancestors)-1]
		}
		hash = slab.Hash(b.ancestors[len(b.ancestors)-1].hash, name)
	}

	b.path = append(b.path[:0], path...)
	b.ancestors = append(b.ancestors, builderFrame{pathLen: len(path), hash: hash, owner: z.Owner})
	b.node = node{
		czxid:    z.Czxid,
		mzxid:    z.Mzxid,
		ctime:    z.Ctime,
		mtime:    z.Mtime,
		version:  z.Version,
		aversion: z.Aversion,
		dataLen:  int32(len(z.Data)),
	}
	if z.Data == nil {
		b.node.dataLen = -1
	}
	b.extra = extra{pzxid: z.Pzxid, owner: z.Owner, creates: z.Creates}

	b.sum += createTerm(hash, &b.node, z.Owner, slab.Hash(seedACL, z.ACL)) + contentTerm(hash, &b.node, z.Data) + childrenTerm(hash, &b.extra)
	return name, up
}

func (b *builder) write(z *Znode) {
	name, up := b.add(z)
	if len(b.ancestors) > 1 { // the root has no name
		b.buf = binary.AppendUvarint(b.buf, uint64(up))
		b.buf = binary.AppendUvarint(b.buf, uint64(len(name)))
		b.bytes(name)
	}
	b.znode(&b.node, &b.extra, b.lists[string(z.ACL)], z.Data)
}
