package slab

const (
	bucketIDs  = 7
	bucketLoad = 5 // ids for each bucket, beyond which one is added
	mergeLoad  = 2 // and below which one is removed

	indexBits    = 7
	indexBuckets = 1 << indexBits // of a chunk
	pageBuckets  = 4096 / 64      // of a page
)

// Index finds IDs by the hash of their key; the caller compares the keys. It uses linear hashing:
// the table grows by splitting one bucket at a time, oldest first, so no insert rehashes
// everything. A bucket is one CPU cache line, because cache misses dominate the cost in a large
// index. A search, insert or removal fetches one line and rarely a second. Chaining the IDs would
// save 4 bytes each, but cost a cache miss per step.
//
// Buckets are stored apart from the records, so a split never writes to a chunk shared with a view.
// Views do not need the index.
type Index struct {
	main    buckets
	spilled buckets // 1, 2, ...: ids whose own bucket is full
	count   uint32  // of ids

	mask   uint32  // the largest 2^k - 1 below main.n: those from 0 to main.n-2^k-1 are split
	moving []entry // scratch of split
}

// bucket holds ids under their hashes, in slots from 0 on. One that is full goes on in its spill; so
// only the last of such a chain has free slots.
//
//	+-----------------------+-----------------------+---------+---------+
//	|      hashes 7 x 4     |        ids 7 x 4      | count 4 | spill 4 |
//	+-----------------------+-----------------------+---------+---------+
type bucket struct {
	hashes [bucketIDs]uint32
	ids    [bucketIDs]uint32
	count  uint32
	spill  uint32 // 0: none
}

type entry struct{ hash, id uint32 }

// buckets is a growing array of them.
type buckets struct {
	chunks []*[indexBuckets]bucket
	n      uint32
}

func (b *buckets) at(i uint32) *bucket { return &present(b.chunks[i>>indexBits])[i%indexBuckets] }

func (b *buckets) extend() uint32 {
	i := b.n
	if int(i>>indexBits) == len(b.chunks) {
		chunk := new([indexBuckets]bucket)
		for j := 0; j < indexBuckets; j += pageBuckets {
			prefault(&chunk[j])
		}
		b.chunks = append(b.chunks, chunk)
	}
	b.n++
	return i
}

// shrink removes the last bucket. It keeps one spare chunk.
func (b *buckets) shrink() {
	b.n--
	*b.at(b.n) = bucket{}
	if last := len(b.chunks) - 1; last > int(b.n>>indexBits)+1 {
		b.chunks[last] = nil
		b.chunks = b.chunks[:last]
	}
}

// Size returns the memory of the index.
func (x *Index) Size() int64 {
	return int64(len(x.main.chunks)+len(x.spilled.chunks)) * indexBuckets * 64
}

// NewIndex returns an empty Index.
func NewIndex() Index {
	var x Index
	x.main.extend()
	return x
}

// Len returns the number of IDs.
func (x *Index) Len() uint32 { return x.count }

// Search iterates over the IDs stored under a hash. It is valid until the index changes.
type Search struct {
	x    *Index
	at   *bucket
	slot uint32
	hash uint32
}

// Search returns an iterator over the IDs stored under hash.
func (x *Index) Search(hash uint32) Search {
	return Search{x: x, at: x.main.at(x.place(hash)), hash: hash}
}

// Next returns the next ID, or 0 if there are no more.
func (s *Search) Next() uint32 {
	for {
		b := s.at
		for s.slot < min(b.count, bucketIDs) {
			i := s.slot
			s.slot++
			if b.hashes[i] == s.hash {
				return b.ids[i]
			}
		}
		if b.spill == 0 {
			return 0
		}
		s.at, s.slot = s.x.spilled.at(b.spill), 0
	}
}

// Warm has the processor fetch the first buckets of these hashes into its cache, all at the same time; searches
// would wait for one after the other. The result has no meaning: it keeps the compiler from removing the reads.
//
//go:noinline
func (x *Index) Warm(hashes []uint32) (sum uint32) {
	for _, h := range hashes {
		sum += x.main.at(x.place(h)).count
	}
	return sum
}

// place returns the bucket in which ids under hash begin.
func (x *Index) place(hash uint32) uint32 {
	if b := hash & (2*x.mask + 1); b < x.main.n {
		return b
	}
	return hash & x.mask
}

// Insert adds id, which must be nonzero and not already in the index.
func (x *Index) Insert(id uint32, hash uint32) {
	x.push(entry{hash: hash, id: id})
	x.count++
	if uint64(x.count) > bucketLoad*uint64(x.main.n) {
		x.split()
	}
}

func (x *Index) push(e entry) {
	b := x.main.at(x.place(e.hash))
	for b.spill != 0 {
		b = x.spilled.at(b.spill)
	}
	if b.count == bucketIDs {
		if x.spilled.n == 0 {
			x.spilled.extend() // 0 is none
		}
		b.spill = x.spilled.extend()
		b = x.spilled.at(b.spill)
	}
	b.hashes[b.count], b.ids[b.count] = e.hash, e.id
	b.count++
}

// release frees a spill bucket that is in no chain. The last one takes its place.
func (x *Index) release(i uint32) {
	if last := x.spilled.n - 1; i != last {
		moved := x.spilled.at(last)
		b := x.main.at(x.place(moved.hashes[0]))
		for b.spill != last {
			b = x.spilled.at(b.spill)
		}
		b.spill, *x.spilled.at(i) = i, *moved
	}
	x.spilled.shrink()
}

// Remove deletes id, which must be stored under hash. The last ID in the chain takes its slot.
func (x *Index) Remove(id uint32, hash uint32) {
	var from, before *bucket // where id is; what the last spills from
	slot := 0
	last := x.main.at(x.place(hash))
	for {
		for i, other := range last.ids[:last.count] {
			if other == id {
				from, slot = last, i
			}
		}
		if last.spill == 0 {
			break
		}
		before, last = last, x.spilled.at(last.spill)
	}
	last.count--
	from.hashes[slot], from.ids[slot] = last.hashes[last.count], last.ids[last.count]
	if last.count == 0 && before != nil {
		emptied := before.spill
		before.spill = 0
		x.release(emptied)
	}
	x.count--
	if x.main.n > indexBuckets && x.count < mergeLoad*x.main.n {
		x.merge()
	}
}

// split adds a bucket and moves ids to it from the bucket that it splits.
func (x *Index) split() {
	if x.main.n > 2*x.mask+1 {
		x.mask = 2*x.mask + 1
	}
	x.evacuate(x.main.at(x.main.n & x.mask))
	x.main.extend()
	for _, e := range x.moving {
		x.push(e)
	}
}

// merge undoes the last split.
func (x *Index) merge() {
	x.evacuate(x.main.at(x.main.n - 1))
	x.main.shrink()
	if x.main.n <= x.mask {
		x.mask /= 2
	}
	for _, e := range x.moving {
		x.push(e)
	}
}

// evacuate empties the chain of b into x.moving.
func (x *Index) evacuate(b *bucket) {
	for x.moving = x.moving[:0]; ; {
		for i := range b.count {
			x.moving = append(x.moving, entry{hash: b.hashes[i], id: b.ids[i]})
		}
		next := b.spill
		b.count = 0
		if next == 0 {
			return
		}
		*b = *x.spilled.at(next)
		x.release(next)
	}
}
