package storage

import (
	"cmp"
	"path"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"quoll/log"
	"quoll/log/vfs"
	"quoll/zab"
)

// With a disk that is corrupt again at once, the pauses double up to their limit. A quiet day resets them.
func TestRepairsAreRateLimited(t *testing.T) {
	var r repairSchedule
	now, alarms := time.Unix(0, 0), int64(0)
	untilRepair := func() time.Duration {
		began := now
		for alarms++; r.next(now, log.Health{Corrupt: 1}, 1, alarms) != snapshotStep; {
			now = now.Add(time.Second)
		}
		return now.Sub(began) / time.Second
	}
	for _, seconds := range []time.Duration{0, 10, 20, 40, 80, 160, 320, 640, 1280, 2560, 3600, 3600} {
		require.Equal(t, seconds, untilRepair())
	}
	now = now.Add(repairsForgotten - time.Second)
	require.EqualValues(t, []time.Duration{0, 3600}, []time.Duration{untilRepair(), untilRepair()})
	now = now.Add(repairsForgotten)
	require.EqualValues(t, []time.Duration{0, 10}, []time.Duration{untilRepair(), untilRepair()})
}

// Each attempt may fill the disk, so even the repair of a deleted file backs off while it fails.
func TestUrgentRepairBacksOffBriefly(t *testing.T) {
	now := time.Unix(0, 0)
	r := repairSchedule{last: now, pause: time.Hour, notBefore: now.Add(time.Hour)}
	for _, seconds := range []time.Duration{0, 10, 20, 40, 60, 60} {
		r.hurry()
		began := now
		for r.next(now, log.Health{Corrupt: 1}, 1, 1) != snapshotStep {
			now = now.Add(time.Second)
		}
		require.Equal(t, seconds*time.Second, now.Sub(began))
	}
}

// A corrupt segment with an uncommitted tail gets one snapshot at once, and the next when that can cover it.
func TestRepairScheduleWaitsForTheTail(t *testing.T) {
	var r repairSchedule
	now, h := time.Unix(0, 0), log.Health{Corrupt: 1, RepairAt: 9, RollDue: true}
	require.Equal(t, noStep, r.next(now, log.Health{Suspects: true}, 5, 0))
	require.Equal(t, noStep, r.next(now, h, 0, 1), "an empty tree replaces nothing")
	require.Equal(t, rollStep, r.next(now, h, 5, 1))
	h.RollDue = false
	require.Equal(t, noStep, r.next(now.Add(rollDelay-1), h, 5, 1))
	require.Equal(t, snapshotStep, r.next(now.Add(rollDelay), h, 5, 1))
	require.Equal(t, noStep, r.next(now.Add(time.Hour), h, 8, 1))
	require.Equal(t, snapshotStep, r.next(now.Add(time.Hour), h, 9, 1))
}

// The first scrub comes after about a day, reads at its pace, and raises one alarm.
func TestScrubIsDailyAndSlow(t *testing.T) {
	withStore(t, func(f *fixture) {
		f.commit(1)
		f.Append(&zab.Actions{Persist: []zab.Record{{Kind: zab.RecordTxn, Zxid: txnAt(2).Zxid, Data: make([]byte, 2*scrubBytesPerSecond)}}})
		synctest.Wait()
		var first, last time.Time
		inject := func(op vfs.Op) (e vfs.Effect) {
			if op.Kind == vfs.OpRead {
				first, last = cmp.Or(first, time.Now()), time.Now()
			}
			return e
		}
		began := time.Now()
		f.inject.Store(&inject)
		time.Sleep(scrubInterval + scrubJitter + time.Minute)
		synctest.Wait()
		require.InDelta(t, 24, first.Sub(began).Hours(), 2.01)
		require.InDelta(t, 2, last.Sub(first).Seconds(), 0.2)
		alarms := &f.scrub.opts.Metrics.BadChecksums
		require.Zero(t, alarms.Load())

		segment, err := f.mem.OpenReadWrite(path.Join(dataDir, log.SegmentName(1)))
		require.NoError(t, err)
		_, err = segment.WriteAt([]byte{1}, 50_000)
		require.NoError(t, err)
		time.Sleep(3 * scrubInterval)
		require.EqualValues(t, 1, alarms.Load())
	})
}
