package log

import (
	"testing"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"

	"quoll/log/datafiles"
	"quoll/log/vfs"
	"quoll/zab"
)

func tableAt(n uint64) zab.Watermarks {
	return zab.Watermarks{HistoryID: 7}.Raised(
		zab.Watermark{Server: zab.ServerZero, Position: zab.MakeZxid(1, n)},
		zab.Watermark{Server: 2, Position: zab.MakeZxid(1, n)},
	)
}

func openForWatermarks(t require.TestingT, disk vfs.FS, noSync bool) (*Log, *zab.State) {
	l, rec, err := Open(Options{FS: disk, Dir: "/log", Server: 1, Autocreate: true, SegmentBytes: 4096, NoSync: noSync})
	require.NoError(t, err)
	return l, &rec.State
}

// storeWithTxn stores table n, and transaction n after it.
func storeWithTxn(l *Log, n uint64, first bool) error {
	l.SetWatermarks(tableAt(n), first)
	records := []zab.Record{{Kind: zab.RecordTxn, Zxid: zab.MakeZxid(1, n), Data: []byte("x")}}
	if n == 1 {
		epoch := []zab.Record{{Kind: zab.RecordAcceptedEpoch, Epoch: 1}, {Kind: zab.RecordCurrentEpoch, Epoch: 1}}
		records = append(epoch, records...)
	}
	if err := l.Append(records); err != nil {
		return err
	}
	return l.Sync()
}

// Wherever the power fails, a log has the table that preceded each record that was reported as
// durable, or each record at all if the table had to come first.
func TestWatermarksPrecedeTheirRecords(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		mem, left, armed := vfs.NewMem(), rapid.IntRange(1, 40).Draw(t, "operations"), false
		l, _ := openForWatermarks(t, vfs.NewFault(mem, func(op vfs.Op) vfs.Effect {
			if armed && op.Kind.Mutates() {
				left--
			}
			return vfs.Effect{Stop: left <= 0}
		}), false)
		armed = true
		var synced uint64
		first := rapid.Bool().Draw(t, "first")
		for storeWithTxn(l, synced+1, first) == nil {
			synced++
		}

		_, state := openForWatermarks(t, mem.PowerLoss(rapid.Uint64().Draw(t, "sectors")), false)
		stored := state.Watermarks.Of(2).Counter()
		require.GreaterOrEqual(t, stored, synced)
		if first {
			require.GreaterOrEqual(t, stored, state.History.Last().Counter())
		}
		if stored > 0 {
			require.Equal(t, tableAt(stored), state.Watermarks)
		}
	})
}

func TestWatermarksNeedNoNewSpace(t *testing.T) {
	mem := vfs.NewMem()
	l, _ := openForWatermarks(t, mem, false)
	require.NoError(t, storeWithTxn(l, 1, false))
	before, err := mem.Stat("/log/" + datafiles.Watermarks)
	require.NoError(t, err)

	full := zab.Watermarks{HistoryID: 7}
	for id := range zab.ServerID(maxWatermarks) {
		full.Table = append(full.Table, zab.Watermark{Server: id + 1, Position: 1})
	}
	for range 2 {
		l.SetWatermarks(full, true)
		require.NoError(t, l.Sync())
	}
	after, err := mem.Stat("/log/" + datafiles.Watermarks)
	require.NoError(t, err)
	require.Equal(t, before, after)
	_, state := openForWatermarks(t, mem.PowerLoss(1), false)
	require.Equal(t, full, state.Watermarks)
}

func TestForceSyncOverridesNoSync(t *testing.T) {
	mem := vfs.NewMem()
	l, _ := openForWatermarks(t, mem, true)
	for n := range uint64(3) {
		require.NoError(t, storeWithTxn(l, n+1, false))
	}
	l.ForceSync()
	require.NoError(t, storeWithTxn(l, 4, false))
	require.NoError(t, storeWithTxn(l, 5, false))

	kept := map[uint64]bool{}
	for seed := range uint64(50) {
		_, state := openForWatermarks(t, mem.PowerLoss(seed), true)
		kept[state.History.Last().Counter()] = true
	}
	require.Equal(t, map[uint64]bool{4: true, 5: true}, kept, "only the forced batch and those before it are safe")
}

func FuzzWatermarks(f *testing.F) {
	f.Add(encodeWatermarks(tableAt(3), 9))
	f.Fuzz(func(t *testing.T, slot []byte) {
		w, sequence := decodeWatermarks(slot)
		again, sameSequence := decodeWatermarks(encodeWatermarks(w, sequence))
		require.True(t, w.Equal(again))
		require.Equal(t, sequence, sameSequence)
	})
}
