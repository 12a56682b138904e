package tree

import (
	"iter"

	"quoll/transport/jute"
	"quoll/transport/wire"
	"quoll/zab"
)

// In a tree that outgrows the CPU cache, a write mostly waits for memory: for a bucket of the index,
// then for the znode, then for its name, at each level of its path. Prefetching walks the paths of
// many writes together, so that those waits overlap. It only reads, so no result depends on it.

const (
	prefetchZnodes = 256 << 10 // a smaller tree is so often in the cache that a second walk costs more
	prefetchPaths  = 64        // at a time; more would be evicted before their turn
	prefetchWrites = 32        // likewise, for writes that have no path
	prefetchBytes  = 8 << 10   // a larger write is not worth decoding twice
	prefetchText   = 128       // bytes of a znode's name and data
)

// prefetcher collects paths, and walks down all of them one level at a time.
type prefetcher struct {
	n     int
	paths [prefetchPaths]descent
	walks int64
	sum   uint32 // keeps the compiler from removing the reads
}

// descent is how far the prefetcher has come on one path.
type descent struct {
	path   []byte
	end    int // of the name of at
	shared int // bytes for which the previous path leads the way
	at     NodeID
}

func (t *Tree) outgrowsCache() bool { return t.count >= prefetchZnodes || t.options.ScaleDown > 0 }

// Prefetches returns how many batches of writes have been prefetched.
func (t *Tree) Prefetches() int64 { return t.prefetcher.walks }

// Prefetched yields txns for Apply, and loads their znodes into the CPU cache shortly before. Only
// the tree's owner may use it.
func (t *Tree) Prefetched(txns []zab.Txn) iter.Seq[zab.Txn] {
	return func(yield func(zab.Txn) bool) {
		fetched := 0
		for i, txn := range txns {
			if i == fetched {
				fetched += t.prefetch(txns[i:])
			}
			if !yield(txn) {
				return
			}
		}
	}
}

// prefetch loads the znodes of the first txns, and returns for how many it has done so.
func (t *Tree) prefetch(txns []zab.Txn) (n int) {
	if !t.outgrowsCache() {
		return len(txns)
	}
	f := t.prefetcher
	for ; n < len(txns) && f.accepts(n); n++ {
		if len(txns[n].Data) <= prefetchBytes {
			EachWrite(txns[n].Data, func(path, _ []byte) { f.add(path) })
		}
	}
	f.walk(t)
	return n
}

// Prefetch loads into the CPU cache the znodes that Prepare will need for the first of count
// requests, and returns for how many it has done so: at least one. It accepts any input.
func (p *Pending) Prefetch(count int, request func(i int) *zab.Request) (n int) {
	if !p.tree.outgrowsCache() {
		return count
	}
	f := p.tree.prefetcher
	for ; n < count && f.accepts(n); n++ {
		f.addRequest(request(n))
	}
	f.walk(p.tree)
	return n
}

// accepts reports whether a batch of that many writes has room for another, even a short multi.
func (f *prefetcher) accepts(writes int) bool {
	const spare = 8
	return writes < prefetchWrites && f.n+spare <= prefetchPaths
}

func (f *prefetcher) addRequest(req *zab.Request) {
	d := jute.NewDecoder(req.Body)
	switch {
	case wire.Op(req.Op) != wire.OpMulti:
		f.add(d.Buffer())
	case len(req.Body) <= prefetchBytes:
		ops := wire.NewMultiReader(&d, wire.OpMulti)
		for q := (request{}); ops.Next(&q); {
			f.add(q.Path)
		}
	}
}

func (f *prefetcher) add(path []byte) {
	if f.n == prefetchPaths || len(path) < 2 || len(path) > maxTrailBytes || path[0] != '/' {
		return
	}
	d := descent{path: path, at: rootID}
	if f.n > 0 {
		d.shared = sharedAncestor(f.paths[f.n-1].path, path)
	}
	f.paths[f.n] = d
	f.n++
}

// walk descends until every path has ended or is not found, and then forgets the paths.
func (f *prefetcher) walk(t *Tree) {
	if f.n > 1 { // a lone path has nothing to overlap with
		f.walks++
		for f.descend(t) {
		}
	}
	clear(f.paths[:f.n])
	f.n = 0
}

// descend takes each path down by one level, and reports whether any had one left. Each loop has
// only independent reads. Names are not compared, because a wrong znode costs nothing but time.
func (f *prefetcher) descend(t *Tree) (moved bool) {
	var hashes, ids [prefetchPaths]uint32
	var lookups [prefetchPaths]uint8 // by path: its index in hashes and ids, plus one
	n := 0
	for i := range f.paths[:f.n] {
		d := &f.paths[i]
		if d.at == 0 || d.end == len(d.path) {
			continue
		}
		name := firstName(d.path[d.end:])
		d.end += 1 + len(name)
		if d.end > d.shared {
			hashes[n] = t.hashName(d.at, name)
			n++
		}
		lookups[i] = uint8(n)
	}

	sum := t.index.Warm(hashes[:n])
	for i, hash := range hashes[:n] {
		found := t.index.Search(hash)
		ids[i] = found.Next()
	}
	for _, id := range ids[:n] {
		x := t.at(max(NodeID(id), rootID))
		sum += uint32(x.czxid) + uint32(x.acl) // its first and last field: it may straddle two cache lines
	}
	for _, id := range ids[:n] {
		sum += t.touchContents(t.at(max(NodeID(id), rootID)))
	}
	f.sum += sum

	for i, lookup := range lookups[:f.n] {
		if lookup != 0 {
			f.paths[i].at = NodeID(ids[lookup-1])
		}
	}
	return n > 0
}

// touchContents reads what a znode refers to.
func (t *Tree) touchContents(x *node) (sum uint32) {
	if text := t.arena.Bytes(x.block, min(int(x.nameLen)+x.dataBytes(), prefetchText)); len(text) > 0 {
		sum += uint32(text[0]) + uint32(text[len(text)/2]) + uint32(text[len(text)-1])
	}
	if x.extra != 0 {
		k := t.extras.At(x.extra)
		sum += uint32(k.pzxid) + k.below
	}
	return sum
}
