package zkdata

import (
	"compress/gzip"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"quoll/tree/poison"
)

// A snapshot, in the primitives of jute:
//
//	magic "ZKSN" | version 2 | dbid 8
//	count, and for each session: id 8 | timeout ms 4
//	count, and for each access control list: key 8 | vector of entries
//	for each znode, parents first: path | data | key 8 | czxid mzxid ctime mtime | version creates aversion | owner | pzxid
//	"/" | seal
//	since 3.6, if switched on: zxid 8 | version 4 | digest 8 | seal
//	since 3.9, if switched on: zxid 8 | seal
//
// The root has the path "". A seal is the Adler-32 of everything before it, 8 bytes, and "/" again.
const (
	statBytes = 4*8 + 3*4 + 2*8
	sealBytes = 8 + 4 + 1
	// endBytes is more than what can follow the first seal.
	endBytes = 256
	// openACLKey is the key of the open ACL, which a snapshot does not list.
	openACLKey = -1
)

// ending is the optional trailer of a snapshot: the zxid and the digest at the time when it was
// complete. The snapshot holds no later txn.
type ending struct {
	written bool
	zxid    Zxid
	digest  uint64
}

// The file name suffixes of compressed snapshots, and gzip's magic number.
const (
	gzipped   = ".gz"
	snappied  = ".snappy"
	gzipMagic = "\x1f\x8b"
)

// unpacked returns the bytes of a snapshot whose name says how it is compressed.
func unpacked(name string, r io.Reader) (plain io.Reader, err error) {
	u := &unpacker{source: r}
	switch {
	case strings.HasSuffix(name, gzipped):
		u.plain, err = gzip.NewReader(sourceOf{u})
	case strings.HasSuffix(name, snappied):
		u.plain, err = newSnappyReader(sourceOf{u})
	default:
		return r, nil
	}
	if errors.Is(err, io.EOF) {
		err = corruptf("it is empty")
	}
	return u, u.classify(err)
}

// unpacker decompresses a snapshot. It distinguishes corrupt compressed data from an I/O error of
// the source.
type unpacker struct {
	source, plain io.Reader
	err           error // of the source
}

type sourceOf struct{ *unpacker }

// Read implements io.Reader.
func (s sourceOf) Read(b []byte) (int, error) {
	n, err := s.source.Read(b)
	if err != nil && !errors.Is(err, io.EOF) {
		s.err = err
	}
	return n, err
}

// Read implements io.Reader.
func (u *unpacker) Read(b []byte) (int, error) {
	n, err := u.plain.Read(b)
	return n, u.classify(err)
}

func (u *unpacker) classify(err error) error {
	switch {
	case err == nil, err == io.EOF, errors.Is(err, errDamaged): //nolint:errorlint // a wrapped io.EOF is not a clean end
		return err
	case u.err != nil:
		return u.err
	}
	return fmt.Errorf("%w: %w", errDamaged, err)
}

// ReadSnapshot reads a whole snapshot. The file name gives its compression and the txn after which
// it was started; the tree may hold later ones.
func ReadSnapshot(name string, r io.Reader) (*Tree, error) {
	z, ok := snapshotZxid(name)
	if !ok {
		return nil, fmt.Errorf("zkdata: %s is not the name of a snapshot", name)
	}
	return readSnapshot(name, z, r)
}

// BeginsSnapshot reports whether head, of at least 8 bytes, can start a snapshot, compressed or
// not.
func BeginsSnapshot(head []byte) bool {
	return packing(head) != "" || strings.HasPrefix(string(head), snapshotMagic)
}

// packing returns the file name suffix for the compression that head indicates, or "" for none.
func packing(head []byte) string {
	switch text := string(head); {
	case strings.HasPrefix(text, gzipMagic):
		return gzipped
	case strings.HasPrefix(text, snappyMagic):
		return snappied
	}
	return ""
}

// readSnapshot makes a tree of a snapshot that was begun after z.
func readSnapshot(name string, z Zxid, r io.Reader) (*Tree, error) {
	plain, err := unpacked(name, r)
	if err != nil {
		return nil, &fileError{Path: name, Err: err}
	}
	x := snapshotReader{stream: newStream(plain), tree: newTree(), lists: map[int64]uint32{}}
	x.tree.Last = z
	x.header(snapshotMagic)
	x.readSessions()
	x.readACLs()
	x.readZnodes()
	x.readEnd()
	if errors.Is(x.err, io.ErrUnexpectedEOF) {
		x.err = corruptf("it is truncated")
	}
	if x.err != nil {
		return nil, &fileError{Path: name, Offset: x.offset(), Err: x.err}
	}
	return x.tree, nil
}

type snapshotReader struct {
	*stream
	tree   *Tree
	lists  map[int64]uint32 // ids in the tree, by key
	family []ancestor       // from the root to the znode read last
	path   []byte           // of the znode read last
}

// ancestor is a znode on the way from the root to the one that is being read.
type ancestor struct {
	id      uint32
	pathLen int
}

func (x *snapshotReader) readSessions() {
	for n := x.int(); n > 0 && x.err == nil; n-- {
		id, timeout := x.long(), x.int()
		if x.err == nil {
			x.tree.sessions[id] = timeout
		}
	}
}

func (x *snapshotReader) readACLs() {
	for n := x.int(); n > 0 && x.err == nil; n-- {
		key := x.long()
		raw := x.acls(x.int())
		if x.err == nil {
			x.lists[key] = x.tree.lists.add(raw)
		}
	}
	x.lists[openACLKey] = x.tree.lists.add(openACL)
}

func (x *snapshotReader) readZnodes() {
	for x.err == nil {
		path := x.buffer()
		if x.err != nil || (len(path) == 1 && path[0] == '/') {
			break
		}
		parent := x.parent(path)
		if x.err != nil {
			break
		}
		x.path = append(poison.Move(x.path[:0]), path...) // the next read invalidates path
		id := x.znode(parent)
		x.family = append(x.family, ancestor{id: id, pathLen: len(path)})
	}
	x.flushIndex()
	if x.err == nil && len(x.family) == 0 {
		x.fail(corruptf("it has no root"))
	}
	x.readSeal()
}

// parent returns the parent of path. Znodes come in preorder, so it is normally the previous znode
// or one of its ancestors; otherwise it is looked up in the index.
func (x *snapshotReader) parent(path []byte) uint32 {
	if len(path) == 0 {
		if len(x.family) > 0 {
			x.fail(corruptf("it has two roots"))
		}
		return 0
	}
	above, name := split(path)
	if len(x.family) == 0 || path[0] != '/' || len(name) == 0 {
		x.fail(corruptf("a znode has the invalid path %q", path))
		return 0
	}
	for n, a := range slices.Backward(x.family) {
		if a.pathLen == len(above) && string(x.path[:a.pathLen]) == string(above) {
			x.family = x.family[:n+1]
			return a.id
		}
	}
	x.flushIndex()
	id := x.tree.lookup(above)
	if id == 0 {
		x.fail(corruptf("the znode %q has no parent", path))
		return 0
	}
	x.family = append(x.family[:1], ancestor{id: id, pathLen: len(above)})
	return id
}

// znode reads what follows a path and adds the znode below parent.
func (x *snapshotReader) znode(parent uint32) uint32 {
	data := x.buffer()
	// The data must outlive the reading of the stat, so both are taken at once.
	if data != nil {
		x.at -= len(data)
		data = x.fixed(len(data) + 8 + statBytes)
	} else {
		data = x.fixed(8 + statBytes)
		if x.err == nil {
			return x.add(parent, nil, data)
		}
	}
	if x.err != nil {
		return 0
	}
	n := len(data) - 8 - statBytes
	return x.add(parent, data[:n:n], data[n:])
}

func (x *snapshotReader) add(parent uint32, data, rest []byte) uint32 {
	long := func(at int) int64 { return int64(binary.BigEndian.Uint64(rest[at:])) }
	int4 := func(at int) int32 { return int32(binary.BigEndian.Uint32(rest[at:])) }
	n := node{
		// ACLs are written before the znodes, so one that was created in between may be missing.
		// Replaying the log supplies it.
		acl:   x.lists[long(0)],
		czxid: long(8), mzxid: long(16), ctime: long(24), mtime: long(32),
		version: int4(40), creates: int4(44), aversion: int4(48), owner: long(52), pzxid: long(60),
	}
	_, name := split(x.path)
	id, err := x.tree.attachUnflushed(parent, x.path, name, data, n)
	x.fail(err)
	return id
}

// flushIndex makes the znodes read so far available to lookups, and rejects duplicates.
func (x *snapshotReader) flushIndex() {
	t := x.tree
	for _, pair := range t.indexer.Flush() {
		if a, b := t.at(pair.Older), t.at(pair.Newer); x.err == nil && a.parent == b.parent && string(t.name(a)) == string(t.name(b)) {
			x.fail(corruptf("the znode %q occurs twice", t.pathOf(pair.Newer)))
		}
	}
}

// readSeal verifies everything up to here.
func (x *snapshotReader) readSeal() {
	if x.err != nil {
		return
	}
	sum := x.checksum()
	if want := x.long(); x.err == nil && want != int64(sum) {
		x.fail(corruptf("its checksum is wrong"))
	}
	if end := x.buffer(); x.err == nil && string(end) != "/" {
		x.fail(corruptf("its end marker is missing"))
	}
}

// readEnd reads the parts that newer servers add.
func (x *snapshotReader) readEnd() {
	if x.err != nil {
		return
	}
	left := x.rest(endBytes)
	if len(left) > 8+sealBytes {
		end := ending{written: true, zxid: Zxid(x.long())}
		if version := x.int(); version == digestVersion {
			end.digest = uint64(x.long())
			x.tree.end = end
		} else {
			x.buffer() // of version 1, as text: never released
		}
		x.readSeal()
		left = x.rest(endBytes)
	}
	if len(left) > 0 && x.err == nil {
		x.long() // a txn that is in the tree for certain
		x.readSeal()
		left = x.rest(endBytes)
	}
	if len(left) > 0 && x.err == nil {
		x.fail(corruptf("it has trailing data"))
	}
}
