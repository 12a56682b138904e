package zkdata

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io"

	"github.com/klauspost/compress/snappy"
)

// A snapshot with the ending .snappy is framed by the Java library that writes it:
//
//	magic 8 | version int | lowest compatible version int | { length int | block of snappy } ...
const (
	snappyMagic = "\x82SNAPPY\x00"
	// snappyBlock bounds the decompressed size of a block. The library's default is 32 KiB, but it
	// can be configured to write larger blocks.
	snappyBlock = 64 << 20
)

// snappyReader unpacks such a stream.
type snappyReader struct {
	r     io.Reader
	plain []byte
	at    int // read offset in plain
}

func newSnappyReader(r io.Reader) (*snappyReader, error) {
	head := make([]byte, len(snappyMagic)+8)
	if _, err := io.ReadFull(r, head); err != nil || string(head[:len(snappyMagic)]) != snappyMagic {
		return nil, errors.Join(corruptf("no snappy stream"), err)
	}
	return &snappyReader{r: r}, nil
}

// Read implements io.Reader.
func (s *snappyReader) Read(p []byte) (int, error) {
	for s.at == len(s.plain) {
		if err := s.block(); err != nil {
			return 0, err
		}
	}
	n := copy(p, s.plain[s.at:])
	s.at += n
	return n, nil
}

func (s *snappyReader) block() error {
	var length [4]byte
	if _, err := io.ReadFull(s.r, length[:]); err != nil {
		return err // io.EOF between two blocks is the end
	}
	n := int64(binary.BigEndian.Uint32(length[:]))
	if n > snappyBlock {
		return corruptf("a block of %d bytes", n)
	}
	// Read incrementally, so that a corrupt length cannot cause a large allocation.
	packed, err := io.ReadAll(io.LimitReader(s.r, n))
	if err == nil && int64(len(packed)) < n {
		err = io.ErrUnexpectedEOF
	}
	if err != nil {
		return err
	}
	size, err := snappy.DecodedLen(packed)
	if err != nil || size > snappyBlock {
		return corruptf("a block of snappy that unpacks to %d bytes", size)
	}
	s.plain, err = snappy.Decode(s.plain[:cap(s.plain)], packed)
	s.at = 0
	if err != nil {
		return fmt.Errorf("%w: %w", errDamaged, err)
	}
	return nil
}
