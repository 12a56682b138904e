package disk

import (
	"io"
	"math/rand/v2"
)

// sectorSize is how many bytes a device writes atomically.
const sectorSize = 4096

// medium is the storage that survives a power loss.
type medium interface {
	io.ReaderAt
	io.WriterAt
}

// sector is the content of one sector after a write. It never changes.
type sector struct {
	offset int64
	data   [sectorSize]byte
}

// writeCache is the volatile cache of a device. It is not safe for concurrent use.
type writeCache struct {
	medium  medium
	written []*sector         // since the last flush, in order
	latest  map[int64]*sector // of those, by offset
}

func newWriteCache(m medium) *writeCache { return &writeCache{medium: m, latest: map[int64]*sector{}} }

// read returns what was last written, whether or not it has been flushed.
func (c *writeCache) read(b []byte, offset int64) error {
	if _, err := c.medium.ReadAt(b, offset); err != nil {
		return err
	}
	for len(b) > 0 {
		within := offset % sectorSize
		n := min(len(b), int(sectorSize-within))
		if s := c.latest[offset-within]; s != nil {
			copy(b[:n], s.data[within:])
		}
		b, offset = b[n:], offset+int64(n)
	}
	return nil
}

// write changes only the cache.
func (c *writeCache) write(b []byte, offset int64) error {
	for len(b) > 0 {
		within := offset % sectorSize
		s := &sector{offset: offset - within}
		if within > 0 || len(b) < sectorSize { // the rest of the sector stays as it is
			if err := c.read(s.data[:], s.offset); err != nil {
				return err
			}
		}
		n := copy(s.data[within:], b)
		c.written, c.latest[s.offset] = append(c.written, s), s
		b, offset = b[n:], offset+int64(n)
	}
	return nil
}

// flush makes every write durable.
func (c *writeCache) flush() error { return c.empty(c.written) }

// tear makes a seeded part of the writes durable, and discards the others.
func (c *writeCache) tear(seed uint64) error { return c.empty(survivors(c.written, seed)) }

func (c *writeCache) empty(durable []*sector) error {
	for _, s := range durable {
		if _, err := c.medium.WriteAt(s.data[:], s.offset); err != nil {
			return err
		}
	}
	c.written = nil
	clear(c.latest)
	return nil
}

// survivors chooses the writes that reach the medium as the power fails. Each has an even chance,
// regardless of the others. A sector can therefore end up with any content that it has had since
// the last flush, and a later write can survive an earlier one.
func survivors(written []*sector, seed uint64) (kept []*sector) {
	rnd := rand.New(rand.NewPCG(seed, 0x7ea4))
	for _, s := range written {
		if rnd.IntN(2) == 0 {
			kept = append(kept, s)
		}
	}
	return kept
}
