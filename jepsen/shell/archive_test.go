package shell

import (
	"testing"

	"quoll/log/vfs"
	"quoll/zab"

	"github.com/stretchr/testify/require"
)

// When each server has got a snapshot, no log has the beginning, although the first txn that is left may be the first of an epoch. Seed
// 482356656 was accused of a lost write for that.
func TestSequenceWithoutItsBeginning(t *testing.T) {
	old, next := zab.MakeZxid(1, 1), zab.MakeZxid(2, 1)
	w := new(world)
	for _, first := range []zab.RecordKind{zab.RecordInstall, zab.RecordTxn} {
		m := &machine{disk: vfs.NewMem()}
		require.NoError(t, m.disk.MkdirAll(dataDir))
		m.kept.segments = map[uint64][]zab.Record{1: {{Kind: first, Zxid: old}, {Kind: zab.RecordCurrentEpoch}, {Kind: zab.RecordTxn, Zxid: next}}}
		w.machines = append(w.machines, m)
		_, whole := w.committed()
		require.Equal(t, first == zab.RecordTxn, whole)
	}
}
