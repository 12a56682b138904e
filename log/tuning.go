package log

// This file spares the kernel work around a block's fsync. None of it changes the log's contents.

const (
	// zeroAheadMaxBlock is the mean block size up to which the log writes zeros ahead of itself.
	zeroAheadMaxBlock = 16 << 10
	// zeroAheadBytes is how many it writes at once: enough that it delays only one of 500 lone writes.
	zeroAheadBytes = 256 << 10
	// A durable block is evicted from the page cache if it has minEvictBytes bytes, in records of
	// largeRecord bytes on average.
	minEvictBytes, largeRecord = 128 << 10, 4 << 10
)

var zeroBuffer [zeroAheadBytes]byte

// zeroAhead writes zeros after the block that ends at end, unless they are there. In space that is
// merely preallocated, every fsync also has to persist metadata, because the file system marks the
// space as written. The zeros do that once for many blocks. They double the bytes written, so they
// pay only while blocks are small. The mean lags, so a block of four times zeroAheadMaxBlock gets
// none either.
func (l *Log) zeroAhead(s *segment, end int64, blockBytes int) error {
	l.meanBlock += (blockBytes - l.meanBlock) / 16
	n := min(zeroAheadBytes, l.opts.PreallocBytes-l.opts.PreallocBytes%sectorBytes-end)
	if end <= s.zeroed || n <= 0 || max(l.meanBlock, blockBytes/4) >= zeroAheadMaxBlock {
		return nil
	}
	if _, err := s.file.WriteAt(zeroBuffer[:n], end); err != nil && !isFull(err) { // not every file system reserves space
		return l.fail("write", l.segmentPath(s), err)
	}
	s.zeroed = end + n
	return nil
}

// evict drops a block of large records from the page cache once it is durable. They would otherwise
// fill the cache at the speed of the disk, and getting fresh pages costs more than copying into them.
// Small records arrive too slowly for that to matter, and a restart gains from finding them cached.
func evict(s *segment, end int64, blockBytes, records int) {
	if f, ok := s.file.(interface{ Evict(upTo int64) }); ok && blockBytes >= max(minEvictBytes, records*largeRecord) {
		f.Evict(end)
	}
}
