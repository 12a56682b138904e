package source

import (
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"slices"

	"quoll/internal/data/datadir"
	"quoll/internal/data/restore"
	"quoll/internal/data/zkdata"
	"quoll/transport/wire"
	"quoll/tree"
	"quoll/zab"
)

// ZooKeeper is data that Apache ZooKeeper wrote: its directories, a snapshot or a log.
type ZooKeeper struct {
	Files  *zkdata.Files // SnapDir is empty for a single file
	State  *zkdata.Tree  // after the last txn; nil for a single log
	Report *zkdata.Report

	ctx   context.Context
	meter *Meter
	last  zkdata.Zxid
}

func (o *opener) zooKeeperDirectories(l Location) (*Source, error) {
	logDir := o.LogDir
	if l.Config != nil || l.LogDir != l.Dir {
		logDir = l.LogDir
	}
	files, err := zkdata.Find(l.Dir, logDir)
	if err != nil {
		return nil, err
	}
	s := &ZooKeeper{Files: files}
	s.State, s.Report, err = zkdata.Load(o.ctx, files, zkdata.LoadOptions{Gaps: true, BytesRead: &o.Meter.Read})
	if err != nil {
		return nil, err
	}
	return o.theirs(s, s.State.Last)
}

// zooKeeperSnapshot reads a snapshot under any name.
func (o *opener) zooKeeperSnapshot(name string, r io.Reader) (*Source, error) {
	t, report, err := zkdata.LoadSnapshot(r)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", name, err)
	}
	report.Snapshot = name
	file := zkdata.File{Path: name, Size: o.Meter.Read.Load()}
	if named, ferr := zkdata.FindFile(name); ferr == nil && len(named.Snapshots) > 0 {
		file = named.Snapshots[0]
	}
	t.Last = max(t.Last, file.Zxid)
	file.Zxid = t.Last
	return o.theirs(&ZooKeeper{Files: &zkdata.Files{Snapshots: []zkdata.File{file}}, State: t, Report: report}, t.Last)
}

// zooKeeperLog reads a log under any name. Only one that starts with the first txn holds a tree.
func (o *opener) zooKeeperLog(name string, size int64) (*Source, error) {
	s := &ZooKeeper{Files: &zkdata.Files{Logs: []zkdata.File{{Path: name, Size: size}}}, ctx: o.ctx, meter: o.Meter}
	first := &s.Files.Logs[0].Zxid
	err := s.Txns(func(txn *datadir.Txn) error {
		s.last = zkdata.Zxid(txn.Zxid)
		if *first == 0 {
			*first = s.last
		}
		return nil
	})
	if err == nil && first.Counter() == 1 && first.Epoch() <= 1 {
		s.State, s.Report, err = zkdata.Load(o.ctx, s.Files, zkdata.LoadOptions{Gaps: true})
	}
	if err != nil {
		return nil, err
	}
	return o.theirs(s, s.last)
}

func (o *opener) theirs(s *ZooKeeper, last zkdata.Zxid) (*Source, error) {
	s.ctx = o.ctx
	s.meter = o.Meter
	s.last = last
	if !o.At.Time.IsZero() {
		return nil, errors.New("a moment in ZooKeeper's files is named by its zxid: quoll inspect --path / lists the txns with their times")
	}
	if o.At.Zxid != 0 {
		return &Source{Source: s, Zxid: o.At.Zxid}, nil
	}
	return &Source{Source: s, Zxid: s.Last()}, nil
}

// Tree implements datadir.Source, except that z must be the zxid of a txn.
func (s *ZooKeeper) Tree(z zab.Zxid) (*tree.Tree, error) {
	if s.State == nil {
		return nil, errors.New("a log holds txns and no tree: name the data directory or a snapshot")
	}
	to := zkdata.Zxid(z)
	if to == s.last {
		return restore.FromZooKeeper(s.State)
	}
	for files := *s.Files; to < s.last && len(files.Logs) > 0; {
		t, report, err := zkdata.Load(s.ctx, &files, zkdata.LoadOptions{Gaps: true, To: to, BytesRead: &s.meter.Read})
		switch {
		case err != nil:
			return nil, fmt.Errorf("zxid %v: %w", z, err)
		case t.Last == to && t.Newest() <= to:
			return restore.FromZooKeeper(t)
		case t.Last != to || report.Snapshot == "":
			files.Logs = nil
		}
		// Snapshots are fuzzy, and this one holds later changes. An older one may not.
		files.Snapshots = slices.DeleteFunc(slices.Clone(files.Snapshots), func(f zkdata.File) bool { return f.Path == report.Snapshot })
	}
	return nil, fmt.Errorf("these files do not hold the tree at zxid %v; their last txn is %v", z, s.last)
}

// Txns implements datadir.Source.
func (s *ZooKeeper) Txns(f func(*datadir.Txn) error) error {
	if len(s.Files.Logs) == 0 {
		return errors.New("a snapshot holds a tree and no txns: inspect the data directory or a log file")
	}
	for _, file := range s.Files.Logs {
		if err := s.log(file.Path, f); err != nil {
			return fmt.Errorf("%s: %w", file.Path, err)
		}
	}
	return nil
}

func (s *ZooKeeper) log(path string, f func(*datadir.Txn) error) error {
	file, err := os.Open(path)
	if err != nil {
		return err
	}
	defer func() { _ = file.Close() }()
	log := zkdata.NewLogReader(s.meter.reader(s.ctx, file))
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

// describeZooKeeper describes one of ZooKeeper's txns, whose types are the request opcodes.
func describeZooKeeper(t *datadir.Txn, from *zkdata.Txn) {
	*t = datadir.Txn{
		Session: zab.SessionID(from.Session), Xid: zab.Xid(from.Cxid), Op: wire.Op(from.Type), TimeMs: from.TimeMs,
		Zxid: zab.Zxid(from.Zxid), Epoch: from.Zxid.Epoch(), Ops: t.Ops[:0],
	}
	for i := range from.Ops {
		op := &from.Ops[i]
		count := op.Version
		if op.Creates != 0 {
			count = op.Creates
		}
		t.Ops = append(t.Ops, tree.TxnOp{
			Op: wire.Op(op.Type), Code: wire.Code(op.Code), Path: op.Path, Data: op.Data, ACL: op.ACL, Count: count,
			Owner: zab.SessionID(op.Owner),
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
func (s *ZooKeeper) Last() zab.Zxid { return zab.Zxid(s.last) }

// Damage implements datadir.Source.
func (s *ZooKeeper) Damage() error {
	switch {
	case s.Report == nil:
		return nil
	case s.Report.Gap != "":
		return fmt.Errorf("%w %s: put the missing log file back, or use the data of another server of the ensemble",
			zkdata.ErrGap, s.Report.Gap)
	case len(s.Report.Skipped) > 0 && s.State.Last < s.Files.Snapshots[len(s.Files.Snapshots)-1].Zxid:
		// A server that was synced from a snapshot has no log of the txns in it.
		return fmt.Errorf("%s; the logs cannot replace that snapshot, because they end at %v: use the data of another server of the ensemble",
			s.Report.Skipped[0], s.State.Last)
	case s.Report.Mismatch != 0:
		return fmt.Errorf("after txn %v the tree does not match ZooKeeper's digest: this server has lost data or diverged; "+
			"use the data of another server of the ensemble", s.Report.Mismatch)
	}
	return nil
}

// Close implements datadir.Source.
func (s *ZooKeeper) Close() {}

// Reconfigured returns the data of /zookeeper/config if a reconfig txn wrote it. Otherwise each server
// fills in that znode from its own zoo.cfg, and only some have saved it in a snapshot.
func Reconfigured(t *zkdata.Tree) []byte {
	for z := range t.Unsorted().Znodes() {
		if string(z.Path) == "/zookeeper/config" && z.Stat.Mzxid.Counter() != 0 {
			return slices.Clone(z.Data)
		}
	}
	return nil
}

// ContentOf returns a ZooKeeper tree as the content of a Quoll tree, in which its sessions can
// resume. It closes the sessions whose IDs are reserved in Quoll, which server 255 creates.
func ContentOf(t *zkdata.Tree) *tree.Content {
	c := &tree.Content{Znodes: restore.Znodes(t)}
	sessions := t.Sessions()
	for _, id := range slices.Sorted(maps.Keys(sessions)) {
		if zkdata.Ephemeral(id) {
			c.Sessions = append(c.Sessions, tree.Session{ID: zab.SessionID(id), TimeoutMs: sessions[id], Password: tree.DerivePassword(id)})
		} else {
			t.CloseSession(id)
		}
	}
	return c
}
