package datadir_test

import (
	"context"
	"io"
	"path"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"

	"quoll/internal/data/datadir"
	"quoll/log"
	"quoll/log/vfs"
	"quoll/zab"
)

const archiveDir = "/archive"

// digestAt returns the digest of the tree that an archive holds at a moment.
func digestAt(disk vfs.FS, m datadir.Moment) (uint64, error) {
	p, z, err := datadir.Find(datadir.Place{FS: disk, Dir: archiveDir}, m)
	if err != nil {
		return 0, err
	}
	s, err := datadir.Open(p)
	if err != nil {
		return 0, err
	}
	defer s.Close()
	if s.Refusal != nil {
		return 0, s.Refusal
	}
	t, err := s.Tree(z)
	if err != nil {
		return 0, err
	}
	return t.Digest(), nil
}

// install makes the server miss some txns and catch up with a leader's snapshot.
func (w *writer) install() {
	w.epoch++
	w.append(zab.Record{Kind: zab.RecordAcceptedEpoch, Epoch: w.epoch})
	w.away = true
	w.create("/missed-", "", 2)
	w.create("/missed-", "", 2)
	w.away = false
	require.NoError(w.t, w.log.CreateSnapshot(w.last(), func(to io.Writer) error {
		v := w.tree.Freeze()
		defer v.Release()
		return v.Write(to)
	}))
	w.append(zab.Record{Kind: zab.RecordInstall, Zxid: w.last()}, zab.Record{Kind: zab.RecordCurrentEpoch, Epoch: w.epoch})
}

// Whatever the server does later, a moment that was once restorable stays so. Any other moment is
// restored exactly or refused.
func TestArchivedMomentsStay(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		disk, target := vfs.NewMem(), vfs.NewMem()
		w := newWriter(t, disk)
		a := &datadir.Archive{From: place(disk), FS: target, Dir: archiveDir}
		var seen []zab.Zxid
		for range rapid.IntRange(1, 4).Draw(t, "rounds") {
			w.live(t, rapid.IntRange(0, 12).Draw(t, "steps"))
			switch rapid.IntRange(0, 3).Draw(t, "then") {
			case 0:
				w.install()
			case 1:
				w.outrun()
			}
			p, err := a.Copy(context.Background())
			require.NoError(t, err)
			require.Equal(t, w.last(), p.Zxid)
			seen = append(seen, p.Zxid)
		}
		for _, z := range seen {
			got, err := digestAt(target, datadir.Moment{Zxid: z})
			require.NoError(t, err)
			require.Equal(t, w.digests[z], got, "at %v", z)
		}
		z := rapid.SampledFrom(w.txns).Draw(t, "txn").Zxid + zab.Zxid(rapid.IntRange(0, 1).Draw(t, "typo"))
		if got, err := digestAt(target, datadir.Moment{Zxid: z}); err == nil {
			require.Equal(t, w.digests[z], got, "at %v", z)
		} else {
			require.ErrorContains(t, err, "does not hold")
		}
	})
}

// outrun makes the server purge its current segment.
func (w *writer) outrun() {
	for range 3 {
		for range 6 {
			w.create("/load-", strings.Repeat("x", 900), 2)
		}
		w.snapshot()
	}
	w.purge()
}

// A time is restorable only where the archive is known to be complete.
func TestTimeInAGap(t *testing.T) {
	disk, target := vfs.NewMem(), vfs.NewMem()
	w := newWriter(t, disk)
	w.create("/config", "monday", 0)
	monday, written := w.tree.Digest(), time.UnixMilli(w.now)
	a := &datadir.Archive{From: place(disk), FS: target, Dir: archiveDir}
	_, err := a.Copy(t.Context())
	require.NoError(t, err)
	w.now += time.Hour.Milliseconds()
	w.set("/config", "friday")
	friday, lost := time.UnixMilli(w.now), w.last()
	_, err = digestAt(target, datadir.Moment{Time: friday})
	require.ErrorContains(t, err, "does not hold", "the archiver has stopped")

	w.outrun()
	p, err := a.Copy(t.Context())
	require.NoError(t, err)
	require.NotEmpty(t, p.Began)
	for _, m := range []datadir.Moment{{Time: friday}, {Zxid: lost}, {Zxid: w.last() >> 4}, {Zxid: w.last() << 4}} {
		_, err = digestAt(target, m)
		require.ErrorContains(t, err, "does not hold", "%+v", m)
	}
	for at, want := range map[time.Time]uint64{written: monday, time.UnixMilli(w.now): w.tree.Digest()} {
		got, err := digestAt(target, datadir.Moment{Time: at})
		require.NoError(t, err)
		require.Equal(t, want, got)
	}
}

// The archiver reports corruption in every round until it gets past it, and then starts one run.
func TestArchiveOfACorruptLog(t *testing.T) {
	for name, garbage := range map[string][]byte{"flipped": []byte("ZZZZ"), "zeroed": make([]byte, 2*vfs.SectorSize)} {
		t.Run(name, func(t *testing.T) {
			disk, target := vfs.NewMem(), vfs.NewMem()
			w := newWriter(t, disk)
			before := w.last()
			segment := path.Join(logDir, log.SegmentName(1))
			good, err := log.ReadSegmentFile(disk, segment, func(zab.Record) error { return nil })
			require.NoError(t, err)
			for range 4 {
				w.create("/n-", "", 2)
			}
			f, err := disk.OpenReadWrite(segment)
			require.NoError(t, err)
			_, err = f.WriteAt(garbage, (good.End/vfs.SectorSize+1)*vfs.SectorSize)
			require.NoError(t, err)

			round := func() (datadir.Progress, error) {
				return (&datadir.Archive{From: place(disk), FS: target, Dir: archiveDir}).Copy(t.Context())
			}
			for range 3 {
				_, err = round()
				require.ErrorContains(t, err, "is corrupt at offset")
			}
			for range 8 {
				w.create("/n-", strings.Repeat("x", 900), 2)
			}
			w.snapshot()
			_, err = round()
			require.ErrorContains(t, err, "is corrupt at offset")
			p, err := round()
			require.NoError(t, err)
			require.Equal(t, w.last(), p.Zxid)
			runs, err := target.List(archiveDir)
			require.NoError(t, err)
			require.Len(t, runs, 2)
			for _, z := range []zab.Zxid{before, w.last()} {
				got, err := digestAt(target, datadir.Moment{Zxid: z})
				require.NoError(t, err)
				require.Equal(t, w.digests[z], got)
			}
		})
	}
}

// A running archiver notices that the server has started a new log under the same file name, and
// does not choose between two txns with one zxid.
func TestArchiveOfAWipedServer(t *testing.T) {
	target := vfs.NewMem()
	a := &datadir.Archive{FS: target, Dir: archiveDir}
	var last zab.Zxid
	for _, life := range []string{"first", "other"} {
		disk := vfs.NewMem()
		w := newWriter(t, disk)
		w.create("/life", life, 0)
		a.From, last = place(disk), w.last()
		p, err := a.Copy(t.Context())
		require.NoError(t, err)
		require.NotEmpty(t, p.Began)
	}
	_, err := digestAt(target, datadir.Moment{Zxid: last})
	require.ErrorContains(t, err, "names different txns")
}

// A copy of an archive that has lost its end yields no moment after the damage, and all before it.
func TestTruncatedArchive(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		disk, target := vfs.NewMem(), vfs.NewMem()
		w := newWriter(t, disk)
		w.create("/early", "", 0)
		early := w.last()
		for range rapid.IntRange(1, 12).Draw(t, "txns") {
			w.create("/n-", strings.Repeat("x", 600), 2)
			if rapid.IntRange(0, 4).Draw(t, "snapshot") == 0 {
				w.snapshot()
			}
		}
		end := time.UnixMilli(w.now)
		a := &datadir.Archive{From: place(disk), FS: target, Dir: archiveDir}
		_, err := a.Copy(context.Background())
		require.NoError(t, err)
		segments, err := log.Segments(target, a.Run())
		require.NoError(t, err)
		newest := segments[len(segments)-1]
		size, err := target.Stat(newest)
		require.NoError(t, err)
		lost := rapid.Int64Range(1, 600).Draw(t, "lost")
		switch harm := rapid.IntRange(0, 2).Draw(t, "harm"); {
		case harm == 0 && len(segments) > 1:
			require.NoError(t, target.Remove(newest))
		case harm == 1: // the copy ended before it got to the record
			require.NoError(t, target.Remove(path.Join(a.Run(), "checked")))
			lost = 1
			fallthrough
		default:
			f, ferr := target.OpenReadWrite(newest)
			require.NoError(t, ferr)
			require.NoError(t, f.Truncate(max(0, size-lost)))
		}
		_, err = digestAt(target, datadir.Moment{})
		require.ErrorContains(t, err, "the archive is truncated")
		_, err = digestAt(target, datadir.Moment{Time: end.Add(time.Millisecond)})
		require.ErrorContains(t, err, "the archive is truncated")
		got, err := digestAt(target, datadir.Moment{Zxid: early})
		require.NoError(t, err)
		require.Equal(t, w.digests[early], got)

		_, err = (&datadir.Archive{From: place(disk), FS: target, Dir: archiveDir}).Copy(context.Background())
		require.NoError(t, err)
		got, err = digestAt(target, datadir.Moment{Time: end})
		require.NoError(t, err, "the next round repairs the run")
		require.Equal(t, w.tree.Digest(), got)
	})
}

// An archiver that is killed in the middle of a round leaves its run readable.
func TestCrashIsNoTruncation(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		disk, target := vfs.NewMem(), vfs.NewMem()
		w := newWriter(t, disk)
		_, err := (&datadir.Archive{From: place(disk), FS: target, Dir: archiveDir}).Copy(context.Background())
		require.NoError(t, err)
		w.create("/n-", strings.Repeat("x", 1500), 2)
		probe := vfs.NewFault(target, vfs.CrashAt(rapid.IntRange(1, 12).Draw(t, "crash"), false))
		_, _ = (&datadir.Archive{From: place(disk), FS: probe, Dir: archiveDir}).Copy(context.Background())
		_, err = digestAt(target, datadir.Moment{})
		require.NoError(t, err)
	})
}
