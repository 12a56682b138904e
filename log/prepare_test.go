package log_test

import (
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	"quoll/log"
	"quoll/log/vfs"
	"quoll/zab"
)

// Prepare runs beside the writer: the log leaves the segment that is not full of zeros for one
// that is, and what was written is there after a restart whatever the two did at the same time.
func TestPreparedSegmentsTakeOver(t *testing.T) {
	disk := vfs.NewMem()
	opts := log.Options{FS: disk, Dir: "/log", Server: 1, SegmentBytes: 4 << 20, Autocreate: true}
	l, _, err := log.Open(opts)
	require.NoError(t, err)
	require.NoError(t, l.Append([]zab.Record{{Kind: zab.RecordAcceptedEpoch, Epoch: 1}, {Kind: zab.RecordCurrentEpoch, Epoch: 1}}))
	stop, done := make(chan struct{}), make(chan error)
	go func() {
		for {
			select {
			case <-stop:
				done <- nil
				return
			default:
				if fault := l.Prepare(); fault != nil {
					done <- fault
					return
				}
			}
		}
	}()
	const txns = 10_000
	data := make([]byte, 3<<10) // blocks small enough for zero-filling
	for i := range txns {
		data[0] = byte(i)
		require.NoError(t, l.Append([]zab.Record{{Kind: zab.RecordTxn, Zxid: zab.MakeZxid(1, uint64(i+1)), Data: data}}))
		if i%4 == 0 {
			require.NoError(t, l.Sync())
		}
	}
	require.NoError(t, l.Sync())
	close(stop)
	require.NoError(t, <-done)
	require.NoError(t, l.Close())

	opts.FS = disk.PowerLoss(1)
	l, recovery, err := log.Open(opts)
	require.NoError(t, err)
	require.Len(t, recovery.State.Tail, txns)
	for i, txn := range recovery.State.Tail {
		require.Equal(t, byte(i), txn.Data[0])
	}
	require.GreaterOrEqual(t, recovery.Segments, txns*len(data)/(4<<20), "segments were taken over")
	require.NoError(t, l.Close())
}

// While blocks are small, the next segment is written from its first byte to its last and synced, so
// that no fsync of the log waits for new blocks of the file. While they are large, it is only created.
func TestPreparedSegmentsAreWritten(t *testing.T) {
	written, synced, full := map[string]int64{}, map[string]int64{}, false
	disk := vfs.NewFault(vfs.NewMem(), func(op vfs.Op) vfs.Effect {
		switch {
		case op.Kind == vfs.OpWrite && full:
			return vfs.Effect{Err: syscall.ENOSPC}
		case op.Kind == vfs.OpWrite && op.Offset == written[op.Name]:
			written[op.Name] += int64(op.Len)
		case op.Kind == vfs.OpSync:
			synced[op.Name] = written[op.Name]
		}
		return vfs.Effect{}
	})
	opts := log.Options{FS: disk, Dir: "/log", Server: 1, SegmentBytes: 4 << 20, PreallocBytes: 4 << 20, Autocreate: true}
	l, _, err := log.Open(opts)
	require.NoError(t, err)
	require.NoError(t, l.Append([]zab.Record{{Kind: zab.RecordAcceptedEpoch, Epoch: 1}, {Kind: zab.RecordCurrentEpoch, Epoch: 1}}))
	last := zab.MakeZxid(1, 0)
	write := func(blocks, size int) {
		for range blocks {
			last++
			require.NoError(t, l.Append([]zab.Record{{Kind: zab.RecordTxn, Zxid: last, Data: make([]byte, size)}}))
			require.NoError(t, l.Sync())
		}
	}
	prepare := func() (filled int64) {
		require.True(t, l.PrepareDue())
		require.NoError(t, l.Prepare())
		require.False(t, l.PrepareDue())
		require.Contains(t, synced, "/log/"+log.SegmentName(2))
		return synced["/log/"+log.SegmentName(2)]
	}
	write(1, 1<<20)
	require.False(t, l.PrepareDue(), "the segment is not half full")
	write(2, 1<<20)
	require.Zero(t, prepare())
	write(100, 100)
	full = true
	require.NoError(t, l.Prepare(), "a full disk only postpones the filling")
	full = false
	require.Equal(t, opts.PreallocBytes, prepare())
	require.NoError(t, l.Close())
}
