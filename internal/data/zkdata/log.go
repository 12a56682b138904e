package zkdata

import (
	"bytes"
	"errors"
	"hash/adler32"
	"io"
)

// A log is a header of 16 bytes and then entries, in the primitives of jute:
//
//	+-------------+-----------+--------+     +-------------+-----------+-------+-----+
//	| magic "ZKLG"| version 2 | dbid 8 |     | Adler-32, 8 | length, 4 | entry | 'B' | ...
//	+-------------+-----------+--------+     +-------------+-----------+-------+-----+
//
// The file is preallocated with zeros, so an entry of length 0 marks its end.
const (
	logMagic      = "ZKLG"
	snapshotMagic = "ZKSN"
	fileVersion   = 2
	headerBytes   = 4 + 4 + 8
	endOfEntry    = 'B'
)

// header reads and validates the file header. An incomplete header is not validated.
func (s *stream) header(magic string) {
	b := s.fixed(headerBytes)
	switch {
	case b == nil:
	case !bytes.HasPrefix(b, []byte(magic)):
		s.fail(corruptf("it does not begin with %s", magic))
	case b[7] != fileVersion || b[4]|b[5]|b[6] != 0:
		s.fail(errVersion)
	}
}

// LogReader reads the txns of one log.
type LogReader struct {
	s    *stream
	txn  Txn
	torn bool
}

// NewLogReader reads a log from its first byte.
func NewLogReader(r io.Reader) *LogReader {
	l := &LogReader{s: newStream(r)}
	l.s.header(logMagic)
	return l
}

// Next returns the next txn, which is valid until the next call, or io.EOF. As in ZooKeeper, an
// incomplete entry ends the log: the server was killed while writing it.
func (l *LogReader) Next() (*Txn, error) {
	want, n := l.s.long(), l.s.int()
	if l.s.err == nil && n <= 0 {
		return nil, io.EOF
	}
	b := l.s.fixed(int(n) + 1)
	switch {
	case errors.Is(l.s.err, io.ErrUnexpectedEOF):
		l.torn = l.torn || l.s.at < len(l.s.buf)
		return nil, io.EOF
	case l.s.err != nil:
		return nil, l.s.err
	case b[n] == 0:
		l.torn = true
		return nil, io.EOF
	case b[n] != endOfEntry, int64(adler32.Checksum(b[:n])) != want:
		return nil, corruptf("a txn has a wrong checksum")
	}
	return &l.txn, l.txn.decode(b[:n])
}

// isTorn reports whether the log ended in the middle of an entry.
func (l *LogReader) isTorn() bool { return l.torn }

// Offset returns how many bytes have been read.
func (l *LogReader) Offset() int64 { return l.s.offset() }
