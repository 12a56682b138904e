package zkdata

import (
	"bytes"
	"encoding/binary"
	"hash/crc32"
	"slices"
	"unicode"
	"unicode/utf8"
)

// ZooKeeper's digest of a tree, version 2, is the sum of one term for each znode: the CRC-32 of its
// path, data and stat. It excludes the znodes below /zookeeper, some of which each server maintains
// locally, as well as ACLs and sessions.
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

// ZooKeeper hashes a path in the JVM's default charset, which before Java 18 follows the locale. These
// are the highest characters of ASCII and Latin-1; Java encodes any other as a question mark.
var narrowCharsets = [...]rune{unicode.MaxASCII, unicode.MaxLatin1}

// account adds the term of a znode to the digest, or with a sign of -1 removes it.
func (t *Tree) account(sign int64, path []byte, id uint32) {
	term := t.term(path, id)
	t.digest += uint64(sign) * term
	if utf8.RuneCount(path) == len(path) {
		return
	}
	for i, highest := range narrowCharsets {
		narrow := make([]byte, 0, len(path))
		for _, r := range string(path) {
			if r > highest {
				r = '?'
			}
			narrow = append(narrow, byte(r))
		}
		t.skew[i] += uint64(sign) * (t.term(narrow, id) - term)
	}
}

// hasDigest reports whether digest is that of the tree in one of the charsets.
func (t *Tree) hasDigest(digest uint64) bool {
	return digest == t.digest || slices.Contains(t.skew[:], digest-t.digest)
}

// Digest returns ZooKeeper's digest of the tree.
func (t *Tree) Digest() uint64 { return t.digest }
