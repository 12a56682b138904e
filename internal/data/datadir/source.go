package datadir

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"

	"quoll/log"
	"quoll/log/vfs"
	"quoll/tree"
	"quoll/zab"
)

// Source is stored data that can be inspected: a server's directories, or a single snapshot, backup
// or log segment. Asking a file for something that it does not hold is an error.
type Source interface {
	// Tree returns the tree after the last txn that is not later than z.
	Tree(z zab.Zxid) (*tree.Tree, error)
	// Txns calls f with every txn in order. A txn is only valid during the call.
	Txns(f func(*Txn) error) error
	// Last returns the zxid of the last txn.
	Last() zab.Zxid
	// Damage returns the corruption that was found, or nil.
	Damage() error
	// Close releases the files.
	Close()
}

// Look opens a directory or a file.
func Look(p Place) (Source, error) {
	disk := cmp.Or(p.FS, vfs.OS())
	if _, err := disk.List(p.Dir); err == nil {
		return Open(p)
	}
	kind, err := log.KindOf(disk, p.Dir)
	switch {
	case err != nil:
		return nil, err
	case p.LogDir != "":
		return nil, fmt.Errorf("%s is a file: a log directory only applies to a data directory", p.Dir)
	case kind == log.SegmentFile:
		return openSegment(disk, p.Dir)
	case kind == log.SnapshotFile:
		return openSnapshot(disk, p.Dir)
	}
	return nil, fmt.Errorf("%s: neither a data directory nor a log segment, snapshot or backup", p.Dir)
}

// Txns implements Source.
func (s *Store) Txns(f func(*Txn) error) error { return s.Each(s.Horizon(), s.last, describing(f)) }

// Damage implements Source.
func (s *Store) Damage() error { return s.Refusal }

// Snapshot is a snapshot file, such as a backup.
type Snapshot struct {
	zxid zab.Zxid
	tree *tree.Tree
}

func openSnapshot(disk vfs.FS, name string) (*Snapshot, error) {
	t, err := ReadBackup(disk, name)
	if err != nil {
		return nil, err
	}
	return &Snapshot{zxid: t.Applied(), tree: t}, nil
}

// ReadBackup reads and verifies the tree in a snapshot file.
func ReadBackup(disk vfs.FS, name string) (*tree.Tree, error) {
	return readTree(context.Background(), disk, name)
}

func readTree(ctx context.Context, disk vfs.FS, name string) (t *tree.Tree, err error) {
	z, err := log.ReadSnapshotFile(disk, name, restorer(ctx, &t))
	return t, checkHeaderZxid(name, z, t, err)
}

// restorer returns a function that reads a tree, and fails once ctx ends.
func restorer(ctx context.Context, t **tree.Tree) func(io.Reader) error {
	return func(r io.Reader) (err error) {
		*t, err = tree.Restore(options(), readerFunc(func(b []byte) (int, error) {
			if end := context.Cause(ctx); end != nil {
				return 0, end
			}
			return r.Read(b)
		}))
		return err
	}
}

// checkHeaderZxid checks that a tree has the zxid in its file's header.
func checkHeaderZxid(name string, z zab.Zxid, t *tree.Tree, err error) error {
	if err == nil && t.Applied() != z {
		err = fmt.Errorf("%s: %w: its header has zxid %v, but its tree has %v", name, log.ErrBadSnapshot, z, t.Applied())
	}
	return err
}

// Tree implements Source.
func (s *Snapshot) Tree(z zab.Zxid) (*tree.Tree, error) {
	if z < s.zxid {
		return nil, fmt.Errorf("zxid %v: the file holds the tree at %v and nothing older", z, s.zxid)
	}
	return s.tree, nil
}

// Txns implements Source: there are none.
func (s *Snapshot) Txns(func(*Txn) error) error {
	return errors.New("a snapshot holds a tree and no txns: inspect the data directory or a log segment")
}

// Last implements Source.
func (s *Snapshot) Last() zab.Zxid { return s.zxid }

// Damage implements Source.
func (s *Snapshot) Damage() error { return nil }

// Close implements Source.
func (s *Snapshot) Close() {}

// Segment is a single log file.
type Segment struct {
	*log.Segment
	First   zab.Zxid
	Count   int // txns, excluding truncated ones
	Retired int // truncated txns

	disk       vfs.FS
	name       string
	last       zab.Zxid
	truncated  map[int]bool // truncated txns, by their index in the file
	corruption error
}

func openSegment(disk vfs.FS, name string) (*Segment, error) {
	s := &Segment{disk: disk, name: name, truncated: map[int]bool{}}
	var live []zab.Zxid
	var places []int
	n := 0
	header, err := log.ReadSegmentFile(disk, name, func(r zab.Record) error {
		switch r.Kind {
		case zab.RecordTxn:
			live, places = append(live, r.Zxid), append(places, n)
			n++
		case zab.RecordTruncate:
			for len(live) > 0 && live[len(live)-1] > r.Zxid {
				s.truncated[places[len(live)-1]] = true
				live, places = live[:len(live)-1], places[:len(live)-1]
			}
		default: // changes no txn of this file
		}
		return nil
	})
	if header == nil {
		return nil, err
	}
	s.Segment = header
	s.corruption = err
	s.last = header.Last
	s.Count, s.Retired = len(live), len(s.truncated)
	if len(live) > 0 {
		s.First, s.last = live[0], live[len(live)-1]
	}
	return s, nil
}

// Tree implements Source: there is none.
func (s *Segment) Tree(zab.Zxid) (*tree.Tree, error) {
	return nil, errors.New("a log segment holds txns and no tree: name the data directory or a snapshot")
}

// Txns implements Source.
func (s *Segment) Txns(f func(*Txn) error) error {
	n, each := 0, describing(f)
	_, err := log.ReadSegmentFile(s.disk, s.name, func(r zab.Record) error {
		if r.Kind != zab.RecordTxn {
			return nil
		}
		n++
		if s.truncated[n-1] {
			return nil
		}
		return each(zab.Txn{Zxid: r.Zxid, Data: r.Data})
	})
	if errors.As(err, new(*log.CorruptError)) {
		return nil // see Damage
	}
	return err
}

// Last implements Source.
func (s *Segment) Last() zab.Zxid { return s.last }

// Damage implements Source.
func (s *Segment) Damage() error { return s.corruption }

// Close implements Source.
func (s *Segment) Close() {}
