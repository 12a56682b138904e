package datacmd

import (
	"cmp"
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"

	"quoll/cmd/internal/cli"
	"quoll/internal/data/datadir"
	"quoll/internal/data/source"
	"quoll/zab"
)

// summary prints an overview of a source.
func (i *inspectCmd) summary(c *cli.Console, from *source.Source, meter *source.Meter) error {
	o := overview{File: i.File, Zxid: from.Last().String()}
	if corruption := from.Damage(); corruption != nil {
		o.Refusal = cli.Plain(corruption)
	}
	hasTxns, hasTree := true, true
	switch s := from.Source.(type) {
	case *datadir.Store:
		o.store(s)
	case *datadir.Snapshot:
		o.Kind, hasTxns = "snapshot", false
	case *source.Archive:
		o.Kind, hasTree = "archive", s.Damage() == nil
	case *source.ZooKeeper:
		hasTree, hasTxns = o.zooKeeper(s)
	case *datadir.Segment:
		o.Kind, hasTree = "segment", false
		o.Server = s.Server.String()
		o.Accepted = uint32(s.Accepted)
		o.Current = uint32(s.Current)
		o.LogBytes, o.Segments = s.End, 1
	}
	err := metered(c, "reading", meter, func() (rerr error) {
		if hasTree {
			rerr = o.tree(from, i.Top)
		}
		if hasTxns && rerr == nil {
			rerr = o.epochs(c, from)
		}
		return rerr
	})
	if err != nil {
		return err
	}
	if archive, ok := from.Source.(*source.Archive); ok {
		o.archive(archive)
	}
	if i.JSON {
		return c.JSON(o)
	}
	out := newLines(c)
	o.text(out)
	return out.flush()
}

// archive lists the runs of an archive whose txns have been read.
func (o *overview) archive(a *source.Archive) {
	for _, part := range a.Parts {
		if part.Err != nil {
			continue
		}
		run := runSummary{Run: path.Base(part.Run), First: part.First.String(), Last: part.Last.String()}
		if !part.Until.IsZero() {
			run.Until = timeText(part.Until)
		}
		o.Runs = append(o.Runs, run)
	}
	o.Notes = append(o.Notes, gapsOf(a)...)
}

// gapsOf describes what is missing from an archive whose txns have been read.
func gapsOf(a *source.Archive) (gaps []string) {
	var last zab.Zxid
	for _, part := range a.Parts {
		if part.Err != nil {
			gaps = append(gaps, fmt.Sprintf("a part of %s cannot be restored: %v", path.Base(part.Run), part.Err))
			continue
		}
		if part.Gap {
			gaps = append(gaps, fmt.Sprintf("gap after zxid %v: txns are missing, or a new history starts; %s resumes at %v",
				last, path.Base(part.Run), part.First))
		}
		last = part.Last
	}
	return gaps
}

// zooKeeper fills in what is specific to ZooKeeper's files, and reports what they hold.
func (o *overview) zooKeeper(s *source.ZooKeeper) (hasTree, hasTxns bool) {
	o.Kind = "data of a ZooKeeper"
	for _, f := range s.Files.Snapshots {
		o.Snapshots = append(o.Snapshots, snapshotFile{f.Zxid.String(), f.Size})
	}
	for _, f := range s.Files.Logs {
		o.Segments++
		o.LogBytes += f.Size
	}
	if s.State != nil {
		o.Notes = append(o.Notes, fmt.Sprintf("ZooKeeper's digest of %d znodes is %s", s.State.Count(), cli.Hex(s.State.Digest())))
	}
	return s.State != nil, len(s.Files.Logs) > 0
}

func (o *overview) store(s *datadir.Store) {
	r := s.Recovery
	o.Kind, o.Server = "data directory", s.Server.String()
	o.Accepted, o.Current = uint32(r.State.AcceptedEpoch), uint32(r.State.CurrentEpoch)
	o.First = s.First().String()
	o.Segments = r.Segments
	o.LogBytes = r.Bytes
	for _, snap := range s.Snapshots() {
		o.Snapshots = append(o.Snapshots, snapshotFile{snap.Zxid.String(), snap.Bytes})
	}
}

func (o *overview) tree(s datadir.Source, top int) error {
	t, err := s.Tree(s.Last())
	if err != nil {
		return err
	}
	o.Tree = &treeSummary{
		Znodes: t.NodeCount() - 1, Ephemerals: t.EphemeralCount(), Sessions: t.SessionCount(), Bytes: t.DataSize(),
		Digest: cli.Hex(t.Digest()), Members: datadir.Members(t), Shape: datadir.ShapeOf(t, top),
	}
	return nil
}

func (o *overview) epochs(c *cli.Console, s datadir.Source) error {
	var epochs datadir.Epochs
	err := s.Txns(func(txn *datadir.Txn) error { epochs.Add(txn); return c.Ctx.Err() })
	for _, e := range epochs.List {
		o.Epochs = append(o.Epochs, epochSummary{
			Epoch: e.Epoch, First: e.First.String(), Last: e.Last.String(), Txns: e.Txns, Failed: e.Failed, Bytes: e.Bytes,
			Began: timeText(e.Began), Ended: timeText(e.Ended), Ops: e.Ops,
		})
	}
	return err
}

// opsText lists what an epoch did, the most frequent first.
func opsText(e *epochSummary) string {
	names := slices.SortedFunc(maps.Keys(e.Ops), func(a, b string) int {
		return cmp.Or(cmp.Compare(e.Ops[b], e.Ops[a]), cmp.Compare(a, b))
	})
	var parts []string
	for _, name := range names {
		parts = append(parts, fmt.Sprintf("%d %s", e.Ops[name], name))
	}
	text := strings.Join(parts, ", ")
	if e.Failed > 0 {
		text += fmt.Sprintf(" (%d failed)", e.Failed)
	}
	return text
}
