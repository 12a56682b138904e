package tree

import (
	"quoll/tree/slab"
	"quoll/zab"
)

// A tree's digest is a sum of 64-bit terms, three per znode and one per session. It therefore does
// not depend on insertion order, and a transaction updates only the terms that it touches:
//
//	create    path, acl, aversion, czxid, ctime, owner   changed by setACL
//	content   path, data, version, mzxid, mtime          changed by setData
//	children  path, pzxid, creates                       changed by create and delete of a child
//	session   id, timeout, password, last request        changed by every txn of the session
//
// The terms are split so that a create need not rehash its parent's data. A path contributes the
// hash of its components, folded from the root, which a tree walk computes incrementally.
//
// ZooKeeper's digest omits ACLs, sessions and everything under /zookeeper; this one covers all
// replicated state. It detects divergence and corruption, but it does not protect against an
// attacker who chooses colliding data.
const (
	seedCreate   uint64 = 0xd1b54a32d192ed03
	seedContent  uint64 = 0xabc98388fb8fac03
	seedChildren uint64 = 0x8cb92ba72f3d8dd7
	seedSession  uint64 = 0xf1357aea2e62a9c5
	seedACL      uint64 = 0x9e6c63d0876a9a47
	seedRoot     uint64 = 0xc2b2ae3d27d4eb4f
	seedDigest   uint64 = 0xa0761d6478bd642f
)

// hashName returns the index hash of a child's name.
func (t *Tree) hashName(parent NodeID, name []byte) uint32 {
	return uint32(slab.Hash(t.options.HashSeed^slab.Spread(uint64(parent)), name))
}

// pathHash folds the names of an absolute path.
func pathHash(path []byte) uint64 {
	h := seedRoot
	for start := 1; start < len(path); {
		end := start
		for end < len(path) && path[end] != '/' {
			end++
		}
		h = slab.Hash(h, path[start:end])
		start = end + 1
	}
	return h
}

// createTerm, contentTerm and childrenTerm take the path hash of n.

func (t *Tree) createTerm(path uint64, n *node) uint64 {
	return createTerm(path, n, t.extra(n).owner, t.acls.at(n.acl).hash)
}

func (t *Tree) contentTerm(path uint64, n *node) uint64 { return contentTerm(path, n, t.data(n)) }

func (t *Tree) childrenTerm(path uint64, n *node) uint64 {
	k := t.extra(n)
	return childrenTerm(path, &k)
}

func createTerm(path uint64, n *node, owner zab.SessionID, acl uint64) uint64 {
	h := slab.Fold(path^seedCreate, acl)
	h = slab.Fold(h, uint64(uint32(n.aversion)))
	h = slab.Fold(h, uint64(n.czxid))
	h = slab.Fold(h, uint64(n.ctime))
	return slab.Fold(h, uint64(owner))
}

func contentTerm(path uint64, n *node, data []byte) uint64 {
	return hashedContentTerm(path, n, slab.Hash(seedContent, data))
}

// cachedHashBytes is the size from which setData remembers the hash of a value, so that the next one
// need not read the value that it replaces.
const cachedHashBytes = 4 << 10

// dataHash returns the hash of the data of n, whose ID is id.
func (t *Tree) dataHash(id NodeID, n *node) uint64 {
	if n.dataLen >= cachedHashBytes {
		if hash, ok := t.dataHashes[id]; ok {
			return hash
		}
	}
	return slab.Hash(seedContent, t.data(n))
}

// hashedContentTerm is contentTerm for a caller that has hashed the data with seedContent.
func hashedContentTerm(path uint64, n *node, dataHash uint64) uint64 {
	h := slab.Fold(path^seedContent, dataHash)
	h = slab.Fold(h, uint64(uint32(n.version))<<1|uint64(uint32(n.dataLen)>>31)) // null is not empty
	h = slab.Fold(h, uint64(n.mzxid))
	return slab.Fold(h, uint64(n.mtime))
}

func childrenTerm(path uint64, k *extra) uint64 {
	return slab.Fold(slab.Fold(path^seedChildren, uint64(k.pzxid)), uint64(uint32(k.creates)))
}

// terms is the whole contribution of a znode.
func (t *Tree) terms(path uint64, n *node) uint64 {
	return t.createTerm(path, n) + t.contentTerm(path, n) + t.childrenTerm(path, n)
}

func sessionTerm(s *session) uint64 {
	h := slab.Fold(seedSession, uint64(s.id))
	h = slab.Fold(h, uint64(uint32(s.timeoutMs)))
	h = slab.Hash(h, s.password[:])
	return slab.Fold(slab.Fold(h, s.last.Boot), s.last.N)
}

// Digest returns a 64-bit checksum of the tree. Equal trees at the same zxid have the same digest
// on every server; different trees collide with probability 2^-64.
func (t *Tree) Digest() uint64 { return digest(t.sum, t.applied, t.count) }

func digest(sum uint64, applied zab.Zxid, count int) uint64 {
	return slab.Fold(slab.Fold(slab.Fold(seedDigest, sum), uint64(applied)), uint64(count))
}
