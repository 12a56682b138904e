package opscmd

import (
	"bytes"
	"io"
	"net"
	"os"
)

const (
	spoolFileFrom = 1 << 20  // bytes from which a spool uses a file
	spoolMemory   = 64 << 20 // bytes that it holds in memory if it cannot
)

// spool holds back what is written to it until flush, so that a slow consumer does not delay the
// producer. Only if the temporary file fails and the memory is full does a Write wait for out.
type spool struct {
	out io.Writer

	file     *os.File // holds the oldest bytes
	fileErr  error    // after an error, nothing is added to the file
	unlinked bool

	pieces net.Buffers // follow those in the file
	size   int64       // of pieces
}

// Write implements io.Writer.
func (s *spool) Write(b []byte) (int, error) {
	s.pieces = append(s.pieces, bytes.Clone(b))
	s.size += int64(len(b))
	if s.size >= spoolFileFrom && s.fileErr == nil {
		s.fileErr = s.spill()
	}
	if s.size > spoolMemory {
		return len(b), s.flush()
	}
	return len(b), nil
}

// spill moves as much as possible from memory to the file.
func (s *spool) spill() error {
	if s.file == nil {
		file, err := os.CreateTemp("", "quoll-4lw-")
		if err != nil {
			return err
		}
		s.file = file
		s.unlinked = os.Remove(file.Name()) == nil // Windows cannot remove an open file
	}
	n, err := s.pieces.WriteTo(s.file)
	s.size -= n
	return err
}

// flush writes everything to out, and releases the file.
func (s *spool) flush() error {
	defer s.discard()
	if s.file != nil {
		if _, err := s.file.Seek(0, io.SeekStart); err != nil {
			return err
		}
		if _, err := io.Copy(s.out, s.file); err != nil {
			return err
		}
	}
	_, err := s.pieces.WriteTo(s.out)
	return err
}

func (s *spool) discard() {
	if s.file != nil {
		_ = s.file.Close() // its contents are no longer needed
		if !s.unlinked {
			_ = os.Remove(s.file.Name()) // at worst it stays in the temporary directory
		}
	}
	*s = spool{out: s.out}
}
