package datadir_test

import (
	"context"
	"path"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"

	"quoll/datadir"
	"quoll/internal/layout"
	"quoll/log"
	"quoll/log/vfs"
	"quoll/zab"
)

// archiveAt archives the writer's log as if the archiver's clock showed after(seconds), and reports
// whether that started a run.
func (w *writer) archiveAt(target vfs.FS, seconds float64) bool {
	a := &datadir.Archive{From: place(w.disk), FS: target, Dir: archiveDir}
	p, err := a.Copy(context.Background())
	require.NoError(w.t, err)
	segments, err := log.Segments(target, a.Run())
	require.NoError(w.t, err)
	newest := segments[len(segments)-1]
	size, err := target.Stat(newest)
	require.NoError(w.t, err)
	reach := layout.Reach{Until: after(seconds).Time, Segment: path.Base(newest), End: size}
	require.NoError(w.t, layout.SetReach(target, a.Run(), reach))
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
				w.archiveAt(target, float64(stamps[i-1]*10))
				w.gapAt(float64(stamp*10), rapid.Bool().Draw(t, "new run"))
			}
			zxids = append(zxids, w.writeAt(float64(stamp*10)))
		}
		w.archiveAt(target, float64(stamps[len(stamps)-1]*10))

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
	w.archiveAt(target, 30)
	w.gapAt(40, true)
	require.True(t, w.archiveAt(target, 50))
	_, err := digestAt(target, after(25))
	require.ErrorContains(t, err, "out of order")
}

// The archiver's word that a run was complete counts only if the next run agrees.
func TestArchiverClockAhead(t *testing.T) {
	for checked, complete := range map[float64]bool{30: true, 40.9: true, 41.1: false, 3630: false} {
		disk, target := vfs.NewMem(), vfs.NewMem()
		w := newWriter(t, disk)
		z := w.writeAt(10)
		w.archiveAt(target, checked)
		w.gapAt(40, true)
		require.True(t, w.archiveAt(target, 50))
		got, err := digestAt(target, after(25))
		if !complete {
			require.ErrorContains(t, err, "does not hold", checked)
			continue
		}
		require.NoError(t, err, checked)
		require.Equal(t, w.digests[z], got)
	}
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
			older.archiveAt(target, 230)
			newer.enter()
			resumed := newer.writeAt(300)
			require.True(t, newer.archiveAt(target, 310))

			for seconds, z := range map[float64]zab.Zxid{205: shared, 305: resumed} {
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
