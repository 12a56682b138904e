package datadir_test

import (
	"context"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"

	"quoll/internal/data/datadir"
	"quoll/log/vfs"
	"quoll/zab"
)

// archive archives the writer's log, and reports whether that started a run.
func (w *writer) archive(target vfs.FS) bool {
	p, err := (&datadir.Archive{From: place(w.disk), FS: target, Dir: archiveDir}).Copy(context.Background())
	require.NoError(w.t, err)
	return p.Began != ""
}

// gapAt makes the archive miss some txns with the time after(seconds), either within a run or
// between two runs.
func (w *writer) gapAt(seconds float64, newRun bool) {
	if !newRun {
		w.away = true
		w.writeAt(seconds)
		w.install()
		return
	}
	for range 3 {
		for range 60 {
			w.writeAt(seconds)
		}
		w.snapshot()
	}
	w.purge()
}

// A gap hides no clock step: a time is refused if a txn before the gap is later, or one after it earlier,
// than the result implies. Without a step, every time that a history covers is found.
func TestClockStepInAGap(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		disk, target := vfs.NewMem(), vfs.NewMem()
		w := newWriter(t, disk)
		stamps := rapid.SliceOfNDistinct(rapid.IntRange(1, 50), 4, 8, rapid.ID).Draw(t, "tens of seconds")
		split := rapid.IntRange(2, len(stamps)-2).Draw(t, "split")
		slices.Sort(stamps[:split])
		slices.Sort(stamps[split:])
		if rapid.Bool().Draw(t, "no step") {
			slices.Sort(stamps)
		}
		var zxids []zab.Zxid
		for i, stamp := range stamps {
			if i == split {
				w.archive(target)
				w.gapAt(float64(stamp*10), rapid.Bool().Draw(t, "new run"))
			}
			zxids = append(zxids, w.writeAt(float64(stamp*10)))
		}
		w.archive(target)

		i := rapid.IntRange(0, len(stamps)-1).Draw(t, "txn")
		got, err := digestAt(target, after(float64(stamps[i]*10)))
		switch {
		case err == nil:
			require.Equal(t, w.digests[zxids[i]], got)
			require.Equal(t, stamps[i], slices.Max(stamps[:i+1]), "the tree holds a later txn")
			require.Equal(t, stamps[i], slices.Min(stamps[i:]), "the tree lacks an earlier txn")
		case slices.IsSorted(stamps):
			require.NoError(t, err)
		default:
			require.ErrorContains(t, err, "choose a zxid")
		}
	})
}

// The clock was ahead for the last txn of a run, which may therefore precede the time.
func TestClockAheadBeforeAGap(t *testing.T) {
	disk, target := vfs.NewMem(), vfs.NewMem()
	w := newWriter(t, disk)
	w.writeAt(10)
	w.writeAt(3620)
	w.archive(target)
	w.gapAt(40, true)
	require.True(t, w.archive(target))
	_, err := digestAt(target, after(25))
	require.ErrorContains(t, err, "out of order")
}

// A log that ends before a time says nothing about it, however recently it was copied: its server may
// have been down. The refusal offers the last zxid.
func TestTimeAfterTheLastTxn(t *testing.T) {
	disk, target := vfs.NewMem(), vfs.NewMem()
	w := newWriter(t, disk)
	last := w.writeAt(10)
	w.archive(target)
	for _, p := range []datadir.Place{place(disk), {FS: target, Dir: archiveDir}} {
		_, z, err := datadir.Find(p, after(10))
		require.NoError(t, err)
		require.Equal(t, last, z)
		_, _, err = datadir.Find(p, after(10.5))
		require.ErrorContains(t, err, "last txn before that time is "+last.String())
	}
	w.writeAt(20)
	w.archive(target)
	got, err := digestAt(target, after(10.5))
	require.NoError(t, err)
	require.Equal(t, w.digests[last], got)
}

// Runs that share txns are no clock step. Only the times at which they differ are refused.
func TestOverlappingRuns(t *testing.T) {
	for _, purged := range []string{"neither", "older", "newer"} {
		t.Run(purged, func(t *testing.T) {
			target := vfs.NewMem()
			older, newer := newWriter(t, vfs.NewMem()), newWriter(t, vfs.NewMem())
			var shared zab.Zxid
			for name, w := range map[string]*writer{"older": older, "newer": newer} {
				for stamp := range 180 {
					if w.writeAt(float64(10 + stamp)); stamp%60 == 59 {
						w.snapshot()
					}
				}
				if name == purged {
					w.purge()
				}
				shared = w.writeAt(200)
				w.writeAt(210)
			}
			lost := older.writeAt(220) // the newer run's disk is rolled back to before this txn
			older.archive(target)
			newer.enter()
			resumed := newer.writeAt(300)
			require.True(t, newer.archive(target))

			for seconds, z := range map[float64]zab.Zxid{205: shared, 300: resumed} {
				got, err := digestAt(target, after(seconds))
				require.NoError(t, err)
				require.Equal(t, newer.digests[z], got)
			}
			_, err := digestAt(target, after(225))
			require.ErrorContains(t, err, "two runs disagree")
			require.ErrorContains(t, err, "run.000001: zxid "+lost.String())
		})
	}
}

// A deposed leader proposes for a while after its successor has begun. That is no clock step.
func TestTruncatedTxnsHaveNoTime(t *testing.T) {
	disk := vfs.NewMem()
	w := newWriter(t, disk)
	w.writeAt(10)
	w.writeAt(29)
	w.now = after(20).Time.UnixMilli()
	w.truncate(1)
	want := w.writeAt(24)
	w.writeAt(40)
	_, z, err := datadir.Find(place(disk), after(25))
	require.NoError(t, err)
	require.Equal(t, want, z)
}
