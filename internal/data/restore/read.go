package restore

import (
	"bufio"
	"errors"
	"io"

	"quoll/internal/data/zkdata"
	"quoll/log"
	"quoll/tree"
)

// Errors for input that Read cannot start on.
var (
	errEmpty   = errors.New("it is empty")
	ErrSize    = errors.New("a backup is verified against its size, which was not given")
	errUnknown = errors.New("it is neither a backup nor a ZooKeeper snapshot")
)

// Read reads and verifies a whole backup, or an Apache ZooKeeper snapshot that may be compressed,
// and returns its tree. size is the length of the file, or negative if unknown.
func Read(r io.Reader, size int64) (t *tree.Tree, err error) {
	in := bufio.NewReaderSize(r, 256<<10)
	head, err := in.Peek(log.SnapshotHead)
	if len(head) == 0 && errors.Is(err, io.EOF) {
		return nil, errEmpty
	}
	if len(head) == 0 {
		return nil, err
	}
	z, ours := log.SnapshotZxid(head)
	switch {
	case ours && size < 0:
		return nil, ErrSize
	case ours:
		err = log.ReadSnapshotFrom(in, z, size, func(r io.Reader) (err error) {
			t, err = tree.Restore(tree.Options{Go: func(f func()) { go f() }}, r) // it waits for them
			return err
		})
		return t, err
	case !zkdata.BeginsSnapshot(head):
		return nil, errUnknown
	}
	from, _, err := zkdata.LoadSnapshot(in)
	if err != nil {
		return nil, err
	}
	return FromZooKeeper(from)
}
