package zkdata

import (
	"math"
	"slices"

	"quoll/transport/jute"
	"quoll/transport/wire"
	"quoll/zab"
)

// Tree is ZooKeeper's in-memory state: the znodes and sessions after one txn.
type Tree struct {
	Last Zxid // the last txn that is in the tree for certain

	*store
	lists    lists
	sessions map[int64]int32               // time-outs in ms
	owned    map[int64]map[uint32]struct{} // ephemerals by session, including sessions that have ended
	digest   uint64                        // as ZooKeeper counts it, see digest.go
	skew     [len(narrowCharsets)]uint64   // what each charset adds to digest
	end      ending                        // of the snapshot that it comes from
	scratch  []byte                        // for term
	unsorted bool                          // see Unsorted
}

// The paths that every ZooKeeper has.
const (
	zkPath     = "/zookeeper"
	quotaPath  = "/zookeeper/quota"
	configPath = "/zookeeper/config"
)

// Values of a znode's owner field that are not sessions.
const (
	OwnerContainer int64 = math.MinInt64
	ownerTTL       int64 = -1 << 56 // 0xff in the first byte | the time to live in ms
	maxTTL         int64 = 1<<40 - 1
)

// TTLMs returns the TTL that a znode's owner field encodes, or 0.
func TTLMs(owner int64) int64 {
	if owner >= ownerTTL && owner < 0 {
		return owner & maxTTL
	}
	return 0
}

// Ephemeral reports whether the owner of a znode is a session.
func Ephemeral(owner int64) bool {
	return owner != 0 && owner != OwnerContainer && (owner < ownerTTL || owner > 0)
}

// Stat is a znode's stored metadata, without its ACL.
type Stat struct {
	Czxid, Mzxid, Pzxid Zxid
	Ctime, Mtime        int64
	Version, Aversion   int32
	Creates             int32 // children ever created; what clients see as cversion is twice that, less the children
	Owner               int64 // 0; a session; OwnerContainer; or a time to live, see TTLMs
	Children            int
}

// znode is a znode of a Tree. Its byte slices alias the tree and are valid for one step of a walk.
type znode struct {
	Path []byte // "/" for the root
	Data []byte // nil: null
	ACL  []byte // a jute vector, for DecodeACL; nil if only a txn after the snapshot has it
	Stat Stat
}

// DecodeACL returns the entries of an ACL. The caller must not modify them.
func DecodeACL(list []byte) []wire.ACL {
	d := jute.NewDecoder(list)
	return wire.DecodeACLs(&d)
}

var openACL = wire.AppendACLs(nil, wire.OpenACL)

func newTree() *Tree {
	return &Tree{
		store: newStore(), lists: lists{ids: map[string]uint32{}},
		sessions: map[int64]int32{}, owned: map[int64]map[uint32]struct{}{},
	}
}

// New returns the tree of a new ZooKeeper server.
func New() *Tree {
	t := newTree()
	err := t.attach(0, nil, nil, []byte{}, node{acl: t.lists.add(openACL)})
	if err != nil {
		panic(err) // an empty arena has capacity for one znode
	}
	t.complete()
	return t
}

// Newest returns the highest zxid in the stat of any znode. Snapshots are fuzzy, so it can be
// higher than Last.
func (t *Tree) Newest() Zxid {
	var newest int64
	for id := uint32(1); id < t.nodes.Len(); id++ {
		if n := t.at(id); n.parent != 0 || id == rootID {
			newest = max(newest, n.mzxid, n.pzxid)
		}
	}
	return Zxid(newest)
}

// complete adds any missing system znodes. ZooKeeper 3.4 had no configPath.
func (t *Tree) complete() {
	readOnly := wire.AppendACLs(nil, []wire.ACL{{Perms: wire.PermRead, Scheme: zab.SchemeWorld, ID: "anyone"}})
	for _, path := range []string{zkPath, quotaPath, configPath} {
		if t.lookup([]byte(path)) != 0 {
			continue
		}
		n := node{acl: t.lists.add(openACL)}
		if path == configPath {
			n.acl = t.lists.add(readOnly)
			n.aversion = -1
			n.version = -1
		}
		above, name := split([]byte(path))
		if err := t.attach(t.lookup(above), []byte(path), name, []byte{}, n); err != nil {
			panic(err) // a new arena has capacity, and Load checks it first
		}
	}
}

// Count returns the number of znodes.
func (t *Tree) Count() int { return t.count }

// Bytes returns the memory that the names and data of all znodes occupy.
func (t *Tree) Bytes() int64 { return t.arena.Held() }

// Sessions returns the timeout of each session in milliseconds, by session ID.
func (t *Tree) Sessions() map[int64]int32 { return t.sessions }

// attach adds a znode, which counts in the digest and for its session.
func (t *Tree) attach(parent uint32, path, name, data []byte, n node) error {
	_, err := t.attachUnflushed(parent, path, name, data, n)
	t.indexer.Flush()
	return err
}

// attachUnflushed is attach for many znodes in a row, after which the caller flushes the indexer.
func (t *Tree) attachUnflushed(parent uint32, path, name, data []byte, n node) (uint32, error) {
	id, err := t.add(parent, name, data, n)
	if err != nil {
		return 0, err
	}
	t.account(+1, path, id)
	if n.owner == 0 {
		return id, nil
	}
	if _, session := t.sessions[n.owner]; session || Ephemeral(n.owner) {
		if t.owned[n.owner] == nil {
			t.owned[n.owner] = map[uint32]struct{}{}
		}
		t.owned[n.owner][id] = struct{}{}
	}
	return id, nil
}

// detach removes a znode and, should there be any, everything below it.
func (t *Tree) detach(path []byte, id uint32) {
	for child := t.at(id).first; child != 0; child = t.at(id).first {
		below := append(append(slices.Clone(path), '/'), t.name(t.at(child))...)
		t.detach(below, child)
	}
	t.account(-1, path, id)
	if owner := t.at(id).owner; owner != 0 {
		delete(t.owned[owner], id)
		if len(t.owned[owner]) == 0 {
			delete(t.owned, owner)
		}
	}
	t.drop(id)
}

// pathOf returns the path of a znode, "" for the root.
func (t *Tree) pathOf(id uint32) (b []byte) {
	for ; id != rootID; id = t.at(id).parent {
		name := t.name(t.at(id))
		b = slices.Insert(b, 0, append([]byte{'/'}, name...)...)
	}
	return b
}
