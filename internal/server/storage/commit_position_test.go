package storage

import (
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"quoll/log/datafiles"
	"quoll/log/vfs"
	"quoll/zab"
)

// afterPowerLoss returns the commit position that a restart would find.
func (f *fixture) afterPowerLoss(seed uint64) zab.Zxid {
	disk := f.mem.PowerLoss(seed)
	_, r := openLog(f.t, disk)
	return ReadCommitted(disk, dataDir, r.State.Tail)
}

// Under a steady load the position lags by less than a second, and the writes are batched.
func TestCommitPositionIsDurableWithinASecond(t *testing.T) {
	withStore(t, func(f *fixture) {
		const perSecond = 10
		seen := map[zab.Zxid]bool{}
		for n := uint64(1); n <= 3*perSecond; n++ {
			f.commit(n)
			time.Sleep(time.Second / perSecond)
			synctest.Wait()
			if z := f.afterPowerLoss(n); n >= perSecond {
				require.Greater(t, z.Counter(), n-perSecond)
				seen[z] = true
			}
		}
		require.LessOrEqual(t, len(seen), 6)

		f.propose(3*perSecond + 1) // logged, but not committed
		time.Sleep(time.Second)
		require.Equal(t, txnAt(3*perSecond).Zxid, f.afterPowerLoss(0))
	})
}

func TestCommitPositionIsFlushedAtShutdown(t *testing.T) {
	withStore(t, func(f *fixture) {
		f.commit(1)
		f.stop()
		f.Flush()
		for seed := range uint64(8) {
			require.Equal(t, txnAt(1).Zxid, f.afterPowerLoss(seed))
		}
	})
}

func TestFailedCommitPositionIsRetried(t *testing.T) {
	withStore(t, func(f *fixture) {
		f.failOn(vfs.OpWrite, datafiles.Committed, errDisk)
		f.commit(1)
		time.Sleep(time.Minute)
		require.Empty(t, f.failed)
		f.inject.Store(nil)
		time.Sleep(time.Second)
		synctest.Wait()
		require.Equal(t, txnAt(1).Zxid, f.afterPowerLoss(0))
	})
}

func TestCommitPositionIsBoundToItsTransaction(t *testing.T) {
	disk, tail := vfs.NewMem(), []zab.Txn{txnAt(1), txnAt(2), txnAt(3)}
	require.Zero(t, ReadCommitted(disk, "/", tail), "no file")
	require.NoError(t, WriteCommitted(disk, "/", tail[1]))
	require.Equal(t, tail[1].Zxid, ReadCommitted(disk, "/", tail))
	for name, other := range map[string][]zab.Txn{
		"an empty log":                 nil,
		"a truncated or older log":     tail[:1],
		"a newer snapshot":             tail[2:],
		"another history, same zxids":  {tail[0], {Zxid: tail[1].Zxid, Data: tail[2].Data}, tail[2]},
		"another history, later epoch": {tail[0], {Zxid: zab.MakeZxid(2, 1), Data: tail[1].Data}},
	} {
		require.Zero(t, ReadCommitted(disk, "/", other), name)
	}
}

// Whatever the file holds, it is believed only if it begins with a line that a server wrote.
func FuzzReadCommitted(f *testing.F) {
	tail := []zab.Txn{txnAt(1), txnAt(2), {Zxid: txnAt(3).Zxid, Data: txnAt(2).Data}}
	line, next := commitLine(tail[1]), commitLine(tail[2])
	for i := range line {
		f.Add(line[:i])
		f.Add(slices.Concat(next[:i], line[i:])) // a torn overwrite
	}
	f.Fuzz(func(t *testing.T, text []byte) {
		disk := vfs.NewMem()
		file, err := disk.Create("/" + datafiles.Committed)
		require.NoError(t, err)
		_, err = file.WriteAt(text, 0)
		require.NoError(t, err)
		var want zab.Zxid
		for _, txn := range tail {
			if len(text) >= len(line) && slices.Equal(text[:len(line)], commitLine(txn)) {
				want = txn.Zxid
			}
		}
		require.Equal(t, want, ReadCommitted(disk, "/", tail))
	})
}
