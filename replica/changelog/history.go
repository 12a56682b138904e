// Package changelog keeps a server's recent changes to znodes, from which watches resume.
//
// Invariants: a History holds every change after its base, in the order in which the changes were
// applied, and never more memory than its limit. Recording a change allocates nothing once the
// history is full, and adds no pointer for the garbage collector to scan.
package changelog

import (
	"encoding/binary"
	"math"
	"sort"

	"quoll/transport/wire"
	"quoll/tree"
	"quoll/tree/poison"
	"quoll/zab"
	"quoll/zab/lineage"
)

const (
	// bytesPerChange bounds the average memory of a change, with its path and ACLs. A History holds
	// fewer changes than its capacity if they are larger.
	bytesPerChange = 512

	chunkBytes    = 32 << 10
	chunkOverhead = 128 // its entry in History.chunks, which is up to half empty
	trimChunks    = 16  // released by one call of Trim

	// A record is a zxid, a type, the IDs of two ACLs and the length of the path, and then the path.
	headerBytes = 8 + 1 + 4 + 4 + 4
)

// History is a bounded log of the latest changes. It is a queue of chunks, and discards the oldest
// chunk as a whole. Readers may run concurrently with each other, but not with a method that
// modifies it.
type History struct {
	capacity int   // changes to keep
	limit    int64 // bytes that the host allows

	identity lineage.ID
	zxids    zab.History // of the transactions since the base, also those that changed nothing

	chunks []chunk
	first  uint64 // number of chunks[0]; numbers are never reused
	count  int    // changes in chunks
	bytes  int64  // of chunks
	acls   aclTable
}

type chunk struct {
	records []byte
	acls    []uint32 // the ACLs to which it holds a reference
	count   int
	last    zab.Zxid
}

func (c *chunk) size() int64 { return int64(cap(c.records) + chunkOverhead) }

// New returns a History that keeps at least the given number of changes, if memory allows. Call
// Reset before using it.
func New(capacity int) *History { return &History{capacity: capacity, limit: math.MaxInt64} }

// Reset empties the history. It continues after base, in the replicated history with this identity.
func (h *History) Reset(identity lineage.ID, base zab.Zxid) {
	*h = History{
		capacity: h.capacity, limit: h.limit, identity: identity, zxids: zab.NewHistory(base),
		first: h.next() + 1, // invalidates all readers
	}
}

// next returns the number of the next chunk.
func (h *History) next() uint64 { return h.first + uint64(len(h.chunks)) }

// HistoryID returns the identity of the replicated history, or 0 if it has none yet.
func (h *History) HistoryID() lineage.ID { return h.identity }

// SetHistoryID records the identity as of the latest transaction. If it replaces another, the earlier
// zxids may also exist in a different history, so nothing can resume from them.
func (h *History) SetHistoryID(identity lineage.ID) {
	if h.identity != 0 && h.identity != identity {
		h.Reset(identity, h.zxids.Last())
	}
	h.identity = identity
}

// Size returns the memory that the history holds.
func (h *History) Size() int64 { return h.bytes + h.acls.bytes }

// HasHostACL reports whether the ACL of some change names a host.
func (h *History) HasHostACL() bool { return h.acls.hosts > 0 }

// SetLimit bounds Size. Only Record and Trim enforce it, so it may run concurrently with readers.
func (h *History) SetLimit(bytes int64) { h.limit = bytes }

func (h *History) maxBytes() int64 {
	return max(0, min(h.limit, int64(h.capacity)*bytesPerChange+2*chunkBytes))
}

// Oversized reports whether Trim has work to do.
func (h *History) Oversized() bool { return h.Size() > h.maxBytes() }

// Trim releases a bounded amount of the memory that exceeds the limit.
func (h *History) Trim() {
	for i := 0; i < trimChunks && h.Oversized(); i++ {
		h.discard()
	}
}

// Record appends the changes of a transaction. It must be called for every transaction, in order.
func (h *History) Record(z zab.Zxid, changes []tree.Change) {
	if z <= h.zxids.Last() { // already part of the snapshot
		return
	}
	if !h.zxids.Append(z) {
		h.Reset(h.identity, z)
		return
	}
	for i := range changes {
		if !h.append(z, &changes[i]) {
			h.Reset(h.identity, z)
			return
		}
	}
	h.Trim() // new ACLs may have taken it over the limit
}

// append adds a record, unless that cannot fit even in an empty history.
func (h *History) append(z zab.Zxid, change *tree.Change) bool {
	size := headerBytes + len(change.Path)
	if !h.fits(size) && !h.grow(size) {
		return false
	}
	c, number := &h.chunks[len(h.chunks)-1], h.next()-1
	at := len(c.records)
	c.records = c.records[:at+size]
	b := c.records[at:]
	binary.LittleEndian.PutUint64(b, uint64(z))
	b[8] = byte(change.Type)
	binary.LittleEndian.PutUint32(b[9:], h.acls.acquire(change.ACL, c, number))
	binary.LittleEndian.PutUint32(b[13:], h.acls.acquire(change.ParentACL, c, number))
	binary.LittleEndian.PutUint32(b[17:], uint32(len(change.Path)))
	copy(b[headerBytes:], change.Path)
	c.last = z
	c.count++
	h.count++
	return true
}

// chunkChanges is the most changes in a chunk. A history exceeds its capacity by less than twice that.
func (h *History) chunkChanges() int { return h.capacity/8 + 1 }

// fits reports whether the newest chunk can take a record.
func (h *History) fits(size int) bool {
	if len(h.chunks) == 0 {
		return false
	}
	c := &h.chunks[len(h.chunks)-1]
	return len(c.records)+size <= cap(c.records) && c.count < h.chunkChanges()
}

// grow adds a chunk for a record, and discards those that are no longer needed or no longer fit.
func (h *History) grow(size int) bool {
	size = max(size, min(chunkBytes, 64*h.chunkChanges()))
	if size > chunkBytes {
		size = (size + pageBytes - 1) / pageBytes * pageBytes
	}
	need := int64(size + chunkOverhead)
	if need > h.maxBytes() {
		return false
	}
	var spare chunk
	for len(h.chunks) > 0 && (h.count-h.chunks[0].count >= h.capacity || h.Size()+need > h.maxBytes()) {
		spare = h.discard()
	}
	if cap(spare.records) != size {
		spare = chunk{records: make([]byte, 0, size)}
	}
	h.chunks = append(h.chunks, chunk{records: spare.records[:0], acls: spare.acls[:0]})
	h.bytes += need
	return true
}

// pageBytes is the unit in which Go allocates large objects.
const pageBytes = 8 << 10

// discard removes the oldest chunk. The next one may continue its last transaction, which is then
// incomplete. That transaction becomes the base either way.
func (h *History) discard() chunk {
	c := h.chunks[0]
	poison.Fill(c.records)
	h.chunks[0] = chunk{}
	h.chunks = h.chunks[1:]
	h.first++
	h.count -= c.count
	h.bytes -= c.size()
	h.acls.release(c.acls)
	h.zxids.Rebase(c.last)
	return c
}

// Change is a recorded change. Its path is valid until the History is modified.
type Change struct {
	Zxid      zab.Zxid
	Type      wire.EventType
	Path      []byte
	ACL       []wire.ACL // as of the change
	ParentACL []wire.ACL // for a create or a delete
}

// Reader is a position in a History. It may be kept while the History is modified.
type Reader struct {
	history *History
	chunk   uint64
	offset  int
	from    zab.Zxid // earlier records are skipped
}

// After returns a Reader of the changes after transaction z or, if inclusive is true, from z on. It
// reports false if some of them are missing, or if this server has not applied a transaction z. The
// Reader then has those that are left.
func (h *History) After(z zab.Zxid, inclusive bool) (r Reader, complete bool) {
	complete = h.zxids.Contains(z) && (!inclusive || z != h.zxids.Base())
	if !inclusive {
		z++
	}
	i := sort.Search(len(h.chunks), func(i int) bool { return h.chunks[i].last >= z })
	r = Reader{history: h, chunk: h.first + uint64(i), from: z}
	if i > 0 && i == len(h.chunks) { // the newest chunk may still grow
		r.chunk--
		r.offset = len(h.chunks[i-1].records)
	}
	return r, complete
}

// Overtaken reports whether the changes that r would return next have been discarded. r must then
// not be used any more.
func (r *Reader) Overtaken() bool { return r.chunk < r.history.first }

// Next returns the next change, or false if r has reached the latest one.
func (r *Reader) Next() (Change, bool) {
	h := r.history
	for r.chunk < h.next() {
		b := h.chunks[r.chunk-h.first].records[r.offset:]
		if len(b) == 0 {
			if r.chunk+1 == h.next() {
				break
			}
			r.chunk++
			r.offset = 0
			continue
		}
		end := headerBytes + int(binary.LittleEndian.Uint32(b[17:]))
		r.offset += end
		if z := zab.Zxid(binary.LittleEndian.Uint64(b)); z >= r.from {
			return Change{
				Zxid: z, Type: wire.EventType(b[8]), Path: b[headerBytes:end:end],
				ACL:       h.acls.at(binary.LittleEndian.Uint32(b[9:])),
				ParentACL: h.acls.at(binary.LittleEndian.Uint32(b[13:])),
			}, true
		}
	}
	return Change{}, false
}
