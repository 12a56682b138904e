package zkdata

import (
	"bytes"
	"encoding/binary"
	"hash/crc32"
)

// ZooKeeper's digest of a tree, version 2: the sum of one term for each znode, the CRC-32 of its path, its data and its
// stat. What is below /zookeeper does not count, since servers keep some of it for themselves; access control
// lists and sessions do not count either.
const digestVersion = 2

// term is what a znode adds to the digest.
func (t *Tree) term(path []byte, id uint32) uint64 {
	if bytes.HasPrefix(path, []byte(zkPath+"/")) {
		return 0
	}
	n := t.at(id)
	b := append(append(t.scratch[:0], path...), t.data(n)...) // one long CRC is faster than three short ones
	for _, v := range [...]int64{n.czxid, n.mzxid, n.pzxid, n.ctime, n.mtime} {
		b = binary.BigEndian.AppendUint64(b, uint64(v))
	}
	for _, v := range [...]int32{n.version, n.creates, n.aversion} {
		b = binary.BigEndian.AppendUint32(b, uint32(v))
	}
	t.scratch = binary.BigEndian.AppendUint64(b, uint64(n.owner))
	return uint64(crc32.ChecksumIEEE(t.scratch))
}

// Digest returns ZooKeeper's digest of the tree.
func (t *Tree) Digest() uint64 { return t.digest }
