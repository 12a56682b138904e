package log_test

import (
	"runtime"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	"quoll/log"
	"quoll/log/vfs"
	"quoll/zab"
)

// openForBlocks opens a log with segments of 4 MiB. write syncs that many blocks of one txn each.
func openForBlocks(t *testing.T, disk vfs.FS) (l *log.Log, write func(blocks, size int)) {
	t.Helper()
	l, _, err := log.Open(log.Options{FS: disk, Dir: "/log", Server: 1, SegmentBytes: 4 << 20, Autocreate: true})
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, l.Close()) })
	require.NoError(t, l.Append([]zab.Record{{Kind: zab.RecordAcceptedEpoch, Epoch: 1}, {Kind: zab.RecordCurrentEpoch, Epoch: 1}}))
	last := zab.MakeZxid(1, 0)
	return l, func(blocks, size int) {
		for range blocks {
			last++
			require.NoError(t, l.Append([]zab.Record{{Kind: zab.RecordTxn, Zxid: last, Data: make([]byte, size)}}))
			require.NoError(t, l.Sync())
		}
	}
}

func TestOnlySmallBlocksLandOnZeros(t *testing.T) {
	const piece = 256 << 10
	var written int64 // how far the segment has been written
	pieces, fresh, full := 0, 0, false
	_, write := openForBlocks(t, vfs.NewFault(vfs.NewMem(), func(op vfs.Op) vfs.Effect {
		if op.Kind != vfs.OpWrite || op.Name != "/log/"+log.SegmentName(1) {
			return vfs.Effect{}
		}
		end := op.Offset + int64(op.Len)
		switch {
		case op.Len == piece && full:
			return vfs.Effect{Err: syscall.ENOSPC}
		case op.Len == piece:
			pieces++
		case end > written:
			fresh++
		}
		written = max(written, end)
		return vfs.Effect{}
	}))
	fresh = 0
	write(1500, 100)
	require.Equal(t, []int{3, 3}, []int{pieces, fresh}, "one block in 500 reaches unwritten space")
	write(10, 100<<10)
	require.Equal(t, 3, pieces)
	full = true
	write(100, 100) // a disk that has room for the blocks alone
	require.Equal(t, 3, pieces)
}

// evictingFS records how far its files were evicted, and how far they were durable then.
type evictingFS struct {
	vfs.FS
	evictions *[][2]int64
}

type evictingFile struct {
	vfs.File
	evictions       *[][2]int64
	written, synced int64
}

func (d evictingFS) Create(name string) (vfs.File, error) {
	f, err := d.FS.Create(name)
	return &evictingFile{File: f, evictions: d.evictions}, err
}

func (f *evictingFile) WriteAt(b []byte, at int64) (int, error) {
	f.written = at + int64(len(b))
	return f.File.WriteAt(b, at)
}

func (f *evictingFile) Sync() error {
	f.synced = f.written
	return f.File.Sync()
}

func (f *evictingFile) Evict(upTo int64) {
	*f.evictions = append(*f.evictions, [2]int64{upTo, f.synced})
}

func TestLargeBlocksAreEvictedOnceDurable(t *testing.T) {
	var evictions [][2]int64
	l, write := openForBlocks(t, evictingFS{vfs.NewMem(), &evictions})
	write(10, 64<<10)
	require.Empty(t, evictions)
	write(3, 200<<10)
	require.Len(t, evictions, 3)
	for _, e := range evictions {
		require.Equal(t, e[1], e[0])
	}
	for i := range uint64(1000) {
		require.NoError(t, l.Append([]zab.Record{{Kind: zab.RecordTxn, Zxid: zab.MakeZxid(1, 14+i), Data: make([]byte, 200)}}))
	}
	require.NoError(t, l.Sync())
	require.Len(t, evictions, 3, "small records stay cached")
}

func TestLargeBatchIsBufferedOnce(t *testing.T) {
	const count, size = 32, 500_000
	l, _ := openForBlocks(t, vfs.NewMem())
	require.NoError(t, l.Sync())
	data := make([]byte, size)
	var batch []zab.Record
	for i := range uint64(count) {
		batch = append(batch, zab.Record{Kind: zab.RecordTxn, Zxid: zab.MakeZxid(1, i+1), Data: data})
	}

	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	require.NoError(t, l.Append(batch))
	runtime.ReadMemStats(&after)
	require.Less(t, after.TotalAlloc-before.TotalAlloc, uint64(2*count*size))
	require.NoError(t, l.Sync())
}
