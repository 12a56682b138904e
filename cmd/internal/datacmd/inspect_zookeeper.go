package datacmd

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"

	"quoll/cmd/internal/cli"
	"quoll/datadir"
	"quoll/restore"
	"quoll/transport/wire"
	"quoll/tree"
	"quoll/zab"
	"quoll/zkdata"
)

// zooKeeperData is the data of a ZooKeeper as inspect looks at them: a directory, a snapshot or a log.
type zooKeeperData struct {
	ctx   context.Context
	files *zkdata.Files
	last  zkdata.Zxid
	tree  *zkdata.Tree // nil: there is only a log
	found *zkdata.Report
}

// lookZooKeeper opens the data of a ZooKeeper. It returns nil if there are none that can be read.
func lookZooKeeper(ctx context.Context, path, logDir string) datadir.Source {
	files, err := zkdata.Find(path, logDir)
	if info, serr := os.Stat(path); serr == nil && !info.IsDir() {
		files, err = zkdata.FindFile(path)
	}
	if err != nil {
		return nil
	}
	s := &zooKeeperData{ctx: ctx, files: files}
	if s.tree, s.found, err = zkdata.Load(ctx, files, zkdata.LoadOptions{Gaps: true}); err == nil {
		s.last = s.tree.Last
		return s
	}
	if err = s.Txns(func(txn *datadir.Txn) error { s.last = zkdata.Zxid(txn.Zxid); return nil }); err != nil || s.last == 0 {
		return nil
	}
	return s
}

// Tree implements datadir.Source.
func (s *zooKeeperData) Tree(z zab.Zxid) (*tree.Tree, error) {
	if s.tree == nil {
		return nil, errors.New("a log holds txns and no tree: look into the data directory, or a snapshot")
	}
	from := s.tree
	if zkdata.Zxid(z) < s.last {
		var err error
		if from, _, err = zkdata.Load(s.ctx, s.files, zkdata.LoadOptions{Gaps: true, To: zkdata.Zxid(z)}); err != nil {
			return nil, err
		}
	}
	return restore.FromZooKeeper(from)
}

// Txns implements datadir.Source.
func (s *zooKeeperData) Txns(f func(*datadir.Txn) error) error {
	if len(s.files.Logs) == 0 {
		return errors.New("a snapshot holds a tree and no txns: look into the directory of the log, or a file of it")
	}
	for _, file := range s.files.Logs {
		if err := s.log(file.Path, f); err != nil {
			return fmt.Errorf("%s: %w", file.Path, err)
		}
	}
	return nil
}

func (s *zooKeeperData) log(path string, f func(*datadir.Txn) error) error {
	file, err := os.Open(path)
	if err != nil {
		return err
	}
	defer func() { _ = file.Close() }()
	log := zkdata.NewLogReader(file)
	var txn datadir.Txn
	for before := log.Offset(); ; before = log.Offset() {
		from, err := log.Next()
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err == nil {
			describeZooKeeper(&txn, from)
			txn.Bytes = int(log.Offset() - before)
			err = f(&txn)
		}
		if err != nil {
			return err
		}
	}
}

// describeZooKeeper fills in what a txn of a ZooKeeper did. Its types are the numbers of the requests.
func describeZooKeeper(t *datadir.Txn, from *zkdata.Txn) {
	*t = datadir.Txn{
		Header: tree.Header{Session: zab.SessionID(from.Session), Xid: zab.Xid(from.Cxid), Op: wire.Op(from.Type), TimeMs: from.TimeMs},
		Zxid:   zab.Zxid(from.Zxid), Epoch: from.Zxid.Epoch(), Ops: t.Ops[:0],
	}
	for i := range from.Ops {
		op := &from.Ops[i]
		count := op.Version
		if op.Creates != 0 {
			count = op.Creates
		}
		t.Ops = append(t.Ops, tree.TxnOp{
			Op: wire.Op(op.Type), Code: wire.Code(op.Code), Path: op.Path, Data: op.Data, Count: count, Owner: zab.SessionID(op.Owner),
		})
	}
	for _, path := range from.Closed {
		t.Ops = append(t.Ops, tree.TxnOp{Op: wire.OpDelete, Path: path})
	}
	if len(from.Ops) == 0 {
		t.Ops = append(t.Ops, tree.TxnOp{Op: t.Op, Code: wire.Code(from.Code), Count: from.TimeoutMs})
	}
}

// Last implements datadir.Source.
func (s *zooKeeperData) Last() zab.Zxid { return zab.Zxid(s.last) }

// Damage implements datadir.Source.
func (s *zooKeeperData) Damage() error {
	switch {
	case s.found == nil:
		return nil
	case s.found.Gap != "":
		return errors.New("txns are missing " + s.found.Gap)
	case s.found.Mismatch != 0:
		return fmt.Errorf("after txn %v the tree is not what ZooKeeper's digest says", s.found.Mismatch)
	}
	return nil
}

// Close implements datadir.Source.
func (s *zooKeeperData) Close() {}

// zooKeeper fills in what only the data of a ZooKeeper have, and reports whether there is a tree, and txns.
func (o *overview) zooKeeper(s *zooKeeperData) (whole, history bool) {
	o.Kind = "data of a ZooKeeper"
	for _, f := range s.files.Snapshots {
		o.Snapshots = append(o.Snapshots, snapshotFile{f.Zxid.String(), f.Size})
	}
	for _, f := range s.files.Logs {
		o.Segments++
		o.LogBytes += f.Size
	}
	if s.tree != nil {
		o.Notes = append(o.Notes, fmt.Sprintf("ZooKeeper's digest of %d znodes is %s", s.tree.Count(), cli.Hex(s.tree.Digest())))
	}
	return s.tree != nil, len(s.files.Logs) > 0
}
