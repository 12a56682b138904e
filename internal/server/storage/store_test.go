package storage

import (
	"bytes"
	"context"
	"errors"
	"io"
	"log/slog"
	"path"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"quoll/config"
	"quoll/internal/flow"
	"quoll/log"
	"quoll/log/vfs"
	"quoll/transport/jute"
	"quoll/transport/metrics"
	"quoll/transport/wire"
	"quoll/tree"
	"quoll/zab"
)

const dataDir = "/data"

var errDisk = errors.New("input/output error")

// fixture is a running Store on a simulated disk. The test plays the event loop.
type fixture struct {
	*Store
	t    *testing.T
	cfg  config.Config
	mem  *vfs.Mem
	log  *log.Log
	tree *tree.Tree
	stop func()

	inject    atomic.Pointer[func(vfs.Op) vfs.Effect]
	sent      chan *vfs.Mem // for each message, the disk at the moment it was sent
	synced    chan struct{}
	full      chan bool
	failed    chan error
	snapshots chan *Snapshot
}

func withStore(t *testing.T, test func(*fixture)) {
	synctest.Test(t, func(t *testing.T) {
		f := &fixture{
			t: t, mem: vfs.NewMem(), tree: tree.New(tree.Options{}),
			sent: make(chan *vfs.Mem, 9), full: make(chan bool, 9), failed: make(chan error, 9), snapshots: make(chan *Snapshot, 9),
			synced: make(chan struct{}, 1),
		}
		f.cfg = config.Config{DataDir: dataDir, SnapRetainCount: 3, FS: vfs.NewFault(f.mem, func(op vfs.Op) vfs.Effect {
			if inject := f.inject.Load(); inject != nil {
				return (*inject)(op)
			}
			return vfs.Effect{}
		})}
		f.log, _ = openLog(t, f.cfg.FS)
		set, times := &metrics.Set{Clock: time.Now}, new(metrics.WriteTimes)
		times.Init(set)
		f.Store = New(f.log, Options{
			Config: &f.cfg, Views: new(tree.Views), Metrics: set, WriteTimes: times, Logger: slog.New(slog.DiscardHandler),
			Live:         func() *tree.Tree { return f.tree },
			Send:         func(zab.Envelope) { f.sent <- f.mem.Kill() },
			Synced:       func() { flow.Signal(f.synced) },
			DiskFull:     func(full bool) { f.full <- full },
			BeforePurge:  func(Purge) error { return nil },
			SnapshotDone: func(s *Snapshot) { f.snapshots <- s },
			Fail:         func(err error) { f.failed <- err },
		})
		ctx, cancel := context.WithCancel(t.Context())
		var wg sync.WaitGroup
		wg.Go(func() { f.Run(ctx) })
		f.stop = func() { cancel(); wg.Wait() }
		defer f.stop()
		test(f)
	})
}

func openLog(t *testing.T, disk vfs.FS) (*log.Log, *log.Recovery) {
	l, r, err := log.Open(log.Options{FS: disk, Dir: dataDir, Server: 1, SegmentBytes: 64 << 10, Autocreate: true})
	require.NoError(t, err)
	return l, r
}

// failOn makes operations of one kind fail for files whose name starts with prefix.
func (f *fixture) failOn(kind vfs.OpKind, prefix string, err error) {
	inject := func(op vfs.Op) (e vfs.Effect) {
		if op.Kind == kind && strings.HasPrefix(path.Base(op.Name), prefix) {
			e.Err = err
		}
		return e
	}
	f.inject.Store(&inject)
}

// txnAt returns a transaction that changes nothing but the tree's zxid.
func txnAt(n uint64) zab.Txn {
	data := jute.AppendInt(make([]byte, 28), int32(wire.OpDelete)) // after session, request ID and xid
	data = jute.AppendLong(data, int64(n))                         // time
	return zab.Txn{Zxid: zab.MakeZxid(1, n), Data: jute.AppendInt(data, int32(wire.NoNode))}
}

// propose appends transaction n with an acknowledgment, and waits until the writer is idle.
func (f *fixture) propose(n uint64) {
	txn := txnAt(n)
	f.Append(&zab.Actions{
		Persist:   []zab.Record{{Kind: zab.RecordTxn, Zxid: txn.Zxid, Data: txn.Data}},
		AfterSync: []zab.Envelope{{Link: 1}},
	})
	synctest.Wait()
}

// commit logs and applies transaction n.
func (f *fixture) commit(n uint64) {
	f.propose(n)
	<-f.sent
	f.tree.Apply(txnAt(n), new(tree.Result))
	f.Applied([]zab.Txn{txnAt(n)})
	f.EndTurn(txnAt(n).Zxid)
}

func (f *fixture) requireNothingAcknowledged() {
	n, grown := f.Durable()
	require.Zero(f.t, n)
	require.False(f.t, grown)
	require.Empty(f.t, f.sent)
	require.Positive(f.t, f.Unsynced())
}

func TestAcknowledgedRecordsSurvivePowerLoss(t *testing.T) {
	withStore(t, func(f *fixture) {
		for n := uint64(1); n <= 3; n++ {
			f.propose(n)
			disk := <-f.sent
			for seed := range uint64(8) {
				_, r := openLog(t, disk.PowerLoss(seed))
				require.Equal(t, txnAt(n).Zxid, r.State.History.Last())
			}
			<-f.synced
			durable, grown := f.Durable()
			require.Equal(t, n, durable)
			require.True(t, grown)
			_, grown = f.Durable()
			require.False(t, grown)
			require.Zero(t, f.Unsynced())
		}
	})
}

func TestFailedFsyncIsFatal(t *testing.T) {
	for _, cause := range []error{errDisk, vfs.ErrFull} {
		withStore(t, func(f *fixture) {
			f.failOn(vfs.OpSync, "log.", cause)
			f.propose(1)
			f.inject.Store(nil)
			time.Sleep(time.Minute)
			require.Len(t, f.failed, 1)
			require.ErrorIs(t, <-f.failed, cause)
			f.requireNothingAcknowledged()
		})
	}
}

func TestFullDiskIsWaitedOut(t *testing.T) {
	withStore(t, func(f *fixture) {
		f.failOn(vfs.OpWrite, "log.", vfs.ErrFull)
		f.propose(1)
		time.Sleep(time.Minute)
		require.Len(t, f.full, 1)
		require.True(t, <-f.full)
		f.Append(&zab.Actions{AfterSync: []zab.Envelope{{Link: 2}}}) // it promises the earlier record, too
		synctest.Wait()
		f.requireNothingAcknowledged()

		f.inject.Store(nil)
		time.Sleep(time.Second)
		require.Len(t, f.full, 1)
		require.False(t, <-f.full)
		require.Len(t, f.sent, 2)
		require.Empty(t, f.failed)
	})
}

func TestLinksWaitForTheDisk(t *testing.T) {
	withStore(t, func(f *fixture) {
		f.Admit(MaxUnsynced, nil)
		f.Admit(0, nil) // acks and votes never wait
		var admitted atomic.Bool
		go func() { f.Admit(1, nil); admitted.Store(true) }()
		f.Consume(MaxUnsynced)
		synctest.Wait()
		require.False(t, admitted.Load())
		f.EndTurn(0)
		synctest.Wait()
		require.True(t, admitted.Load())
		f.EndTurn(0)
		require.Equal(t, 1, f.Unsynced())
	})
}

// A snapshot that began before a request does not satisfy it, and two never run at once.
func TestRequestedSnapshotIsCurrent(t *testing.T) {
	withStore(t, func(f *fixture) {
		first, second := make(chan *Snapshot, 1), make(chan *Snapshot, 1)
		f.commit(1)
		f.RequestSnapshot(first)
		f.commit(2)
		f.RequestSnapshot(second)
		time.Sleep(time.Second)
		require.Len(t, f.snapshots, 1)
		f.FinishSnapshot(<-f.snapshots)
		require.Equal(t, txnAt(1).Zxid, (<-first).Zxid)
		require.Empty(t, second)
		f.FinishSnapshot(<-f.snapshots)
		require.Equal(t, txnAt(2).Zxid, (<-second).Zxid)
	})
}

func TestFailedSnapshotIsFatalOnlyIfTheLogFails(t *testing.T) {
	withStore(t, func(f *fixture) {
		reply := make(chan *Snapshot, 1)
		f.commit(1)
		for fatal, kind := range []vfs.OpKind{vfs.OpCreate, vfs.OpSyncDir} {
			f.failOn(kind, "", errDisk)
			f.RequestSnapshot(reply)
			f.FinishSnapshot(<-f.snapshots)
			require.ErrorIs(t, (<-reply).Err, errDisk)
			require.Len(t, f.failed, fatal)
		}
	})
}

func TestPurgeFollowsTheConfiguration(t *testing.T) {
	for interval, kept := range map[time.Duration]int{-1: 5, time.Hour: 3} {
		withStore(t, func(f *fixture) {
			f.cfg.PurgeInterval = interval
			for n := range uint64(5) {
				f.commit(n + 1)
				f.RequestSnapshot(make(chan *Snapshot, 1))
				f.FinishSnapshot(<-f.snapshots)
			}
			require.Len(t, f.log.Snapshots(), kept)
		})
	}
}

// receive transfers the live tree to the store in a snapshot file labeled with zxid z.
func (f *fixture) receive(z zab.Zxid) error {
	view, disk := f.tree.Freeze(), vfs.NewMem()
	defer view.Release()
	size, err := log.WriteSnapshotFile(disk, "/file", z, view.Write)
	require.NoError(f.t, err)
	file, err := disk.Open("/file")
	require.NoError(f.t, err)
	b, err := io.ReadAll(io.NewSectionReader(file, 0, size))
	require.NoError(f.t, err)
	return f.ReceiveSnapshot(z, size, bytes.NewReader(b))
}

func TestReceivedTrees(t *testing.T) {
	withStore(t, func(f *fixture) {
		for n := uint64(1); n <= 4; n++ {
			f.commit(n)
			require.NoError(t, f.receive(txnAt(n).Zxid))
		}
		require.ErrorContains(t, f.receive(txnAt(9).Zxid), "holds the tree of")
		require.Equal(t, txnAt(2).Zxid, f.TakeReceived(txnAt(2).Zxid).Applied())
		require.Panics(t, func() { f.TakeReceived(txnAt(1).Zxid) }, "older trees are discarded")
		require.Equal(t, txnAt(3).Zxid, f.TakeReceived(txnAt(3).Zxid).Applied(), "newer ones are kept")
		f.DropReceived()
		require.Panics(t, func() { f.TakeReceived(txnAt(4).Zxid) })
		require.Empty(t, f.failed)

		f.failOn(vfs.OpSyncDir, "", errDisk)
		require.ErrorIs(t, f.receive(txnAt(4).Zxid), errDisk)
		require.Len(t, f.failed, 1, "the log has failed")
	})
}

func TestOversizedTxnStopsTheServer(t *testing.T) {
	for op, advice := range map[wire.Op]string{wire.OpCloseSession: "`quoll restore", wire.OpCreate: "upgrade"} {
		withStore(t, func(f *fixture) {
			data := make([]byte, log.MaxData+1)
			jute.AppendInt(data[:28], int32(op))
			f.Append(&zab.Actions{
				Persist:   []zab.Record{{Kind: zab.RecordTxn, Zxid: zab.MakeZxid(1, 1), Data: data}},
				AfterSync: []zab.Envelope{{}},
			})
			require.ErrorContains(f.t, <-f.failed, advice)
			require.Empty(f.t, f.sent)
		})
	}
}

func TestShutdownSkipsAnOversizedTxn(t *testing.T) {
	withStore(t, func(f *fixture) {
		f.stop()
		f.Append(&zab.Actions{Persist: []zab.Record{{Kind: zab.RecordTxn, Zxid: zab.MakeZxid(1, 1), Data: make([]byte, log.MaxData+1)}}})
		require.False(f.t, f.drain())
	})
}
