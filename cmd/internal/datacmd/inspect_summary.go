package datacmd

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"quoll/cmd/internal/cli"
	"quoll/datadir"
)

// summary prints what is in a data directory or a file.
func (i *inspectCmd) summary(c *cli.Console, source datadir.Source) error {
	o := overview{File: i.File, Zxid: source.Last().String()}
	if damage := source.Damage(); damage != nil {
		o.Refusal = cli.Plain(damage)
	}
	history, whole := true, true
	switch s := source.(type) {
	case *datadir.Store:
		o.store(s)
	case *datadir.Snapshot:
		o.Kind, history = "snapshot", false
	case *zooKeeperData:
		whole, history = o.zooKeeper(s)
	case *datadir.Segment:
		o.Kind, whole = "segment", false
		o.Server, o.Accepted, o.Current = s.Server.String(), uint32(s.Accepted), uint32(s.Current)
		o.LogBytes, o.Segments = s.End, 1
	}
	var err error
	if whole {
		err = o.tree(source, i.Top)
	}
	if history && err == nil {
		err = o.epochs(c, source)
	}
	if err != nil {
		return err
	}
	if i.JSON {
		return c.JSON(o)
	}
	out := newLines(c)
	o.text(out)
	return out.flush()
}

func (o *overview) store(s *datadir.Store) {
	r := s.Recovery
	o.Kind, o.Server = "data directory", s.Server.String()
	o.Accepted, o.Current = uint32(r.State.AcceptedEpoch), uint32(r.State.CurrentEpoch)
	o.First, o.Segments, o.LogBytes = s.First().String(), r.Segments, r.Bytes
	for _, snap := range s.Snapshots() {
		o.Snapshots = append(o.Snapshots, snapshotFile{snap.Zxid.String(), snap.Bytes})
	}
}

func (o *overview) tree(source datadir.Source, top int) error {
	t, err := source.Tree(source.Last())
	if err != nil {
		return err
	}
	o.Tree = &treeSummary{
		Znodes: t.NodeCount() - 1, Ephemerals: t.EphemeralCount(), Sessions: t.SessionCount(), Bytes: t.DataSize(),
		Digest: cli.Hex(t.Digest()), Members: datadir.Members(t), Shape: datadir.ShapeOf(t, top),
	}
	return nil
}

func (o *overview) epochs(c *cli.Console, source datadir.Source) error {
	var epochs datadir.Epochs
	err := source.Txns(func(txn *datadir.Txn) error { epochs.Add(txn); return c.Ctx.Err() })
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
