package log

import (
	"bytes"
	"io"
	"math/rand/v2"
	"syscall"
	"testing"

	"quoll/zab"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"
)

// countedReads counts the reads of a scanner.
type countedReads struct {
	io.ReaderAt
	n int
}

func (c *countedReads) ReadAt(b []byte, off int64) (int, error) {
	c.n++
	return c.ReaderAt.ReadAt(b, off)
}

// A scanner is ready exactly when its next record needs no read. Too often, and txns on their way to a learner are overwritten; too
// seldom, and they go in small batches.
func TestScannerKnowsWhenItReads(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		r := rand.New(rand.NewPCG(rapid.Uint64().Draw(t, "seed"), 0))
		const records = 500
		var file []byte
		var chain uint32
		for i := range uint64(records) {
			if i == 0 || r.IntN(10) == 0 {
				file = pad(file)
				file, chain = appendMark(file, 1, int64(len(file)), true, chain)
			}
			if gapAt(int64(len(file))) > 0 {
				file = pad(file)
			}
			rec := recordOf(&zab.Record{Kind: zab.RecordTxn, Zxid: zab.MakeZxid(1, i+1), Data: make([]byte, r.IntN(300))})
			file, chain = appendRecord(file, chain, &rec)
		}
		src := &countedReads{ReaderAt: bytes.NewReader(file)}
		s := newScanner(src, 1, 0, int64(len(file)), 0, nil)
		s.buf = s.buf[:sectorBytes+r.IntN(8*sectorBytes)]
		for range records {
			ready, before := s.ready(), src.n
			require.NoError(t, s.next(new(record)))
			require.Equal(t, src.n == before, ready, "at %d", s.offset())
		}
	})
}

// If the copy of a snapshot cannot be written, that is the error, and not what a decoder makes of the missing bytes.
func TestErrorOfTheCopyCounts(t *testing.T) {
	r, w := io.Pipe()
	r.CloseWithError(syscall.ENOSPC)
	part := &partReader{r: zeros{}, tee: w, left: 100}
	_, err := io.ReadAll(part)
	require.ErrorIs(t, err, syscall.ENOSPC)
	require.Equal(t, syscall.ENOSPC, sourceError(part, ErrBadSnapshot))
}
