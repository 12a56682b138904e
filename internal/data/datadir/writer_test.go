package datadir_test

import (
	"fmt"
	"io"
	"slices"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"

	"quoll/log"
	"quoll/log/vfs"
	"quoll/transport/jute"
	"quoll/transport/wire"
	"quoll/tree"
	"quoll/zab"
)

const (
	dataDir = "/var/data"
	logDir  = "/var/log"

	writerStartMs = 1_700_000_000_000
)

// writer writes the log of a server as the server does: txns of a tree, epochs, truncations, snapshots, purges.
type writer struct {
	t    require.TestingT
	disk vfs.FS
	opts log.Options
	log  *log.Log

	epoch   zab.Epoch
	txns    []zab.Txn // of the history, from the very first
	tree    *tree.Tree
	pending *tree.Pending
	session zab.SessionID
	now     int64
	result  tree.Result
	away    bool // txns do not reach the log

	digests map[zab.Zxid]uint64 // of all trees that were ever there, dead branches too
}

func newWriter(t require.TestingT, disk vfs.FS) *writer { return newWriterIn(t, disk, dataDir, logDir) }

func newWriterIn(t require.TestingT, disk vfs.FS, data, logs string) *writer {
	w := &writer{
		t: t, disk: disk, now: writerStartMs, digests: map[zab.Zxid]uint64{},
		opts: log.Options{FS: disk, Dir: logs, SnapDir: data, Server: 1, Alone: true, Autocreate: true, SegmentBytes: 4096, PreallocBytes: 6000},
	}
	w.open()
	w.rebuild()
	w.enter()
	w.start()
	return w
}

func (w *writer) open() {
	l, _, err := log.Open(w.opts)
	require.NoError(w.t, err)
	w.log = l
}

func (w *writer) append(records ...zab.Record) {
	require.NoError(w.t, w.log.Append(records))
	require.NoError(w.t, w.log.Sync())
}

// enter begins a new epoch.
func (w *writer) enter() {
	w.epoch++
	w.append(zab.Record{Kind: zab.RecordAcceptedEpoch, Epoch: w.epoch}, zab.Record{Kind: zab.RecordCurrentEpoch, Epoch: w.epoch})
}

// rebuild makes the tree of txns.
func (w *writer) rebuild() {
	w.tree = treeOf(w.txns)
	w.pending = tree.NewPending(w.tree)
}

func treeOf(txns []zab.Txn) *tree.Tree {
	t := tree.New(tree.Options{})
	var r tree.Result
	for _, txn := range txns {
		t.Apply(txn, &r)
	}
	return t
}

func (w *writer) last() zab.Zxid {
	if len(w.txns) == 0 {
		return 0
	}
	return w.txns[len(w.txns)-1].Zxid
}

// do carries out a request.
func (w *writer) do(req zab.Request) {
	z := zab.MakeZxid(w.epoch, 1)
	if last := w.last(); last.Epoch() == w.epoch {
		z = last + 1
	}
	w.now += 1000
	data := w.pending.Prepare(&req, z, w.now, nil)
	txn := zab.Txn{Zxid: z, Data: data}
	if !w.away {
		w.append(zab.Record{Kind: zab.RecordTxn, Zxid: z, Data: data})
	}
	w.txns = append(w.txns, txn)
	w.tree.Apply(txn, &w.result)
	w.pending.Committed(z)
	w.digests[z] = w.tree.Digest()
}

// start opens a session.
func (w *writer) start() {
	body := jute.AppendBuffer(jute.AppendInt(nil, 4000), make([]byte, 16))
	w.do(zab.Request{Session: 1 << 56, Op: int32(wire.OpCreateSession), Body: body})
	w.session = w.result.Opened
}

func (w *writer) create(path, data string, mode wire.CreateMode) {
	r := wire.CreateRequest{Path: []byte(path), Data: []byte(data), ACL: wire.OpenACL, Flags: mode}
	w.do(zab.Request{Session: w.session, Op: int32(wire.OpCreate2), Body: r.Append(nil)})
}

func (w *writer) set(path, data string) {
	r := wire.SetDataRequest{Path: []byte(path), Data: []byte(data), Version: -1}
	w.do(zab.Request{Session: w.session, Op: int32(wire.OpSetData), Body: r.Append(nil)})
}

func (w *writer) delete(path string) {
	r := wire.PathVersionRequest{Path: []byte(path), Version: -1}
	w.do(zab.Request{Session: w.session, Op: int32(wire.OpDelete), Body: r.Append(nil)})
}

// truncate takes the last n txns back, as a leader may ask for.
func (w *writer) truncate(n int) {
	keep := max(0, len(w.txns)-n)
	to := zab.Zxid(0)
	if keep > 0 {
		to = w.txns[keep-1].Zxid
	}
	if snaps := w.log.Snapshots(); to < w.log.Horizon() || len(snaps) > 0 && to < snaps[len(snaps)-1] {
		return // what a snapshot holds was committed
	}
	w.txns = slices.Clip(w.txns[:keep])
	w.append(zab.Record{Kind: zab.RecordTruncate, Zxid: to})
	w.enter()
	w.rebuild()
	w.start()
}

func (w *writer) snapshot() {
	z := w.tree.Applied()
	require.NoError(w.t, w.log.CreateSnapshot(z, func(to io.Writer) error {
		v := w.tree.Freeze()
		defer v.Release()
		return v.Write(to)
	}))
	w.append(zab.Record{Kind: zab.RecordSnapshot, Zxid: z})
}

func (w *writer) purge() {
	_, err := w.log.Purge(2)
	require.NoError(w.t, err)
}

// at returns the digest of the tree after the last txn up to z.
func (w *writer) at(z zab.Zxid) uint64 { return w.treeAt(z).Digest() }

func (w *writer) treeAt(z zab.Zxid) *tree.Tree {
	n := slices.IndexFunc(w.txns, func(t zab.Txn) bool { return t.Zxid > z })
	if n < 0 {
		n = len(w.txns)
	}
	return treeOf(w.txns[:n])
}

// live does n random things.
func (w *writer) live(t *rapid.T, n int) {
	paths := []string{"/a", "/b", "/a/x", "/a/y", "/b/queue", "/b/queue/n-"}
	for range n {
		path := rapid.SampledFrom(paths).Draw(t, "path")
		switch rapid.IntRange(0, 19).Draw(t, "step") {
		case 0, 1, 2, 3, 4, 5:
			w.create(path, fmt.Sprintf("%0*d", rapid.IntRange(0, 900).Draw(t, "size"), w.now), wire.Persistent)
		case 6, 7, 8:
			w.create(path, "", wire.EphemeralSequential)
		case 9, 10, 11:
			w.set(path, fmt.Sprint(w.now))
		case 12, 13:
			w.delete(path)
		case 14:
			w.do(zab.Request{Session: w.session, Op: int32(wire.OpCloseSession)})
			w.start()
		case 15:
			w.enter()
		case 16:
			w.truncate(rapid.IntRange(1, 5).Draw(t, "txns"))
		case 17, 18:
			w.snapshot()
		case 19:
			w.purge()
		}
	}
}
