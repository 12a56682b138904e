package log

import (
	"errors"
	"hash/crc32"
	"io"
	"slices"
)

// cp writes into a file that exists, so an older copy can replace the open segment without changing
// its identity. Such a copy lacks the latest blocks.

// blockSample identifies the first sector of a block.
type blockSample struct {
	segment *segment
	offset  int64
	crc     uint32
}

func (p *pendingBlock) sample() blockSample {
	return blockSample{p.segment, p.base, crc32.Checksum(p.buf[:sectorBytes], castagnoli)}
}

// changed reports whether the file has other bytes there, or none. An I/O error proves nothing.
func (s blockSample) changed() bool {
	if s.segment == nil {
		return false
	}
	sector := make([]byte, sectorBytes)
	if n, err := s.segment.file.ReadAt(sector, s.offset); n < len(sector) {
		return errors.Is(err, io.EOF)
	}
	return crc32.Checksum(sector, castagnoli) != s.crc
}

// detectOverwrite checks the latest block, and that of the previous call, because a busy log has
// already written beyond the end of the copy. The caller holds g.mu.
func (l *Log) detectOverwrite(g *guard) {
	l.mu.Lock()
	samples := []blockSample{g.sample, l.lastBlock}
	g.sample = l.lastBlock
	l.mu.Unlock()
	for _, s := range slices.Compact(samples) {
		if s.changed() {
			s.segment.overwritten.Store(true)
		}
	}
}
