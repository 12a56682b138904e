package zkdata

import (
	"encoding/binary"
	"errors"
	"hash"
	"hash/adler32"
	"io"
	"slices"
	"sync"

	"quoll/transport/jute"
	"quoll/tree/poison"
)

const streamBuffer = 256 << 10

// stream decodes jute from a file. Its buffer grows only as bytes arrive, so a corrupt length
// cannot cause a large allocation. Returned slices are valid until the next call. It keeps its
// first error.
type stream struct {
	r    io.Reader
	buf  []byte
	at   int   // read offset in buf
	past int64 // bytes before buf

	// The checksum takes a sixth of a snapshot's reading time, so another goroutine adds the previous
	// buffer to it while the current one is parsed.
	sum      hash.Hash32 // Adler-32 of everything before buf[summed:], once summing is done
	summed   int
	summing  sync.WaitGroup
	previous []byte

	err error
}

func newStream(r io.Reader) *stream {
	return &stream{r: r, buf: make([]byte, 0, streamBuffer), sum: adler32.New()}
}

func (s *stream) offset() int64 { return s.past + int64(s.at) }

func (s *stream) fail(err error) {
	if s.err == nil {
		s.err = err
	}
}

// checksum returns the Adler-32 of everything that was read.
func (s *stream) checksum() uint32 {
	s.summing.Wait()
	s.sum.Write(s.buf[s.summed:s.at])
	s.summed = s.at
	return s.sum.Sum32()
}

// fill reads more input. It moves the unread bytes to the front of the buffer, and doubles the
// buffer if they fill it.
func (s *stream) fill() {
	if s.err != nil {
		return
	}
	if s.at > 0 {
		parsed := s.buf[s.summed:s.at]
		s.summing.Wait()
		if poison.Enabled {
			parsed = slices.Clone(parsed)
		}
		s.summing.Go(func() { s.sum.Write(parsed) })
		s.past += int64(s.at)
		s.buf, s.previous = append(slices.Grow(s.previous[:0], streamBuffer), s.buf[s.at:]...), s.buf
		poison.Fill(s.previous)
		s.at, s.summed = 0, 0
	}
	if len(s.buf) == cap(s.buf) {
		s.buf = append(make([]byte, 0, 2*cap(s.buf)), s.buf...)
	}
	n, err := io.ReadAtLeast(s.r, s.buf[len(s.buf):cap(s.buf)], 1)
	s.buf = s.buf[:len(s.buf)+n]
	if errors.Is(err, io.EOF) {
		err = io.ErrUnexpectedEOF
	}
	s.err = err
}

// fixed returns the next n bytes; on an error it returns nil.
func (s *stream) fixed(n int) []byte {
	if s.err != nil {
		return nil
	}
	for len(s.buf)-s.at < n {
		s.fill()
		if s.err != nil {
			return nil
		}
	}
	b := s.buf[s.at : s.at+n : s.at+n]
	s.at += n
	return b
}

// rest returns the remainder of the stream, up to most bytes, without consuming it.
func (s *stream) rest(most int) []byte {
	for len(s.buf)-s.at < most && s.err == nil {
		s.fill()
	}
	if errors.Is(s.err, io.ErrUnexpectedEOF) {
		s.err = nil
	}
	if s.err != nil {
		return nil
	}
	return s.buf[s.at:min(len(s.buf), s.at+most)]
}

func (s *stream) int() int32 {
	if b := s.fixed(4); b != nil {
		return int32(binary.BigEndian.Uint32(b))
	}
	return 0
}

func (s *stream) long() int64 {
	if b := s.fixed(8); b != nil {
		return int64(binary.BigEndian.Uint64(b))
	}
	return 0
}

// buffer reads a length and so many bytes; null is nil.
func (s *stream) buffer() []byte {
	n := s.int()
	switch {
	case s.err != nil || n == -1:
		return nil
	case n < 0:
		s.fail(corruptf("a length of %d", n))
		return nil
	case n == 0:
		return []byte{}
	}
	return s.fixed(int(n))
}

// acls returns the bytes of a vector of n access control entries, with n in front.
func (s *stream) acls(n int32) []byte {
	b := jute.AppendInt(nil, n)
	for ; n > 0 && s.err == nil; n-- {
		b = jute.AppendInt(b, s.int())
		b = jute.AppendBuffer(b, s.buffer())
		b = jute.AppendBuffer(b, s.buffer())
	}
	return b
}
