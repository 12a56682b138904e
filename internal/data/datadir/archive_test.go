package datadir_test

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"

	"quoll/internal/data/datadir"
	_ "quoll/internal/dev/proptest"
	"quoll/log/vfs"
	"quoll/tree"
	"quoll/zab"
)

// However often a log was copied, with crashes of the copy and of the server in between, an archive restores every moment that
// it has seen.
func TestArchive(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		ctx := context.Background()
		disk, target := vfs.NewMem(), vfs.NewMem()
		w := newWriter(t, disk)
		a := &datadir.Archive{From: place(disk), FS: target, Dir: "/archive"}
		began := 0
		for range rapid.IntRange(1, 6).Draw(t, "rounds") {
			w.live(t, rapid.IntRange(0, 15).Draw(t, "steps"))
			switch rapid.IntRange(0, 5).Draw(t, "round") {
			case 0: // the copying is killed in the middle
				probe := vfs.NewFault(target, vfs.CrashAt(rapid.IntRange(1, 20).Draw(t, "crash"), false))
				_, _ = (&datadir.Archive{From: place(disk), FS: probe, Dir: "/archive"}).Copy(ctx)
				target = target.PowerLoss(rapid.Uint64().Draw(t, "seed"))
				a = &datadir.Archive{From: place(disk), FS: target, Dir: "/archive"}
			case 1: // another process
				a = &datadir.Archive{From: place(disk), FS: target, Dir: "/archive"}
			}
			p, err := a.Copy(ctx)
			require.NoError(t, err)
			require.Equal(t, w.last(), p.Zxid)
			if p.Began != "" {
				began++
			}
		}
		from, z, err := datadir.Find(datadir.Place{FS: target, Dir: "/archive"}, datadir.Moment{})
		require.NoError(t, err)
		s, err := datadir.Open(from)
		require.NoError(t, err)
		require.NoError(t, s.Refusal)
		require.Equal(t, w.last(), s.Last())
		last, err := s.Tree(z)
		require.NoError(t, err)
		require.Equal(t, w.at(latest), last.Digest())
		moment := rapid.SampledFrom(w.txns).Draw(t, "txn")
		if moment.Zxid >= s.First() {
			at, err := s.Tree(moment.Zxid)
			require.NoError(t, err)
			require.Equal(t, w.digests[moment.Zxid], at.Digest())
		}
		if moment.Zxid > s.Horizon() && moment.Zxid >= s.First() {
			h, err := tree.DecodeHeader(moment.Data)
			require.NoError(t, err)
			_, z, err = datadir.Find(datadir.Place{FS: target, Dir: "/archive"}, datadir.Moment{Time: time.UnixMilli(h.TimeMs)})
			require.NoError(t, err)
			require.Equal(t, moment.Zxid, z)
		}
		s.Close()
	})
}

// A server that begins another log begins another run, and the first one stays.
func TestArchiveOfAnotherLog(t *testing.T) {
	ctx, target := t.Context(), vfs.NewMem()
	var lasts []zab.Zxid
	for n := range 3 {
		disk := vfs.NewMem()
		w := newWriter(t, disk)
		w.create("/life", strings.Repeat("x", n), 0)
		for range 5 + n {
			w.create("/n-", "", 3)
		}
		p, err := (&datadir.Archive{From: place(disk), FS: target, Dir: "/archive"}).Copy(ctx)
		require.NoError(t, err)
		require.NotEmpty(t, p.Began)
		lasts = append(lasts, w.last())
	}
	runs, err := target.List("/archive")
	require.NoError(t, err)
	require.Len(t, runs, 3)
	for i, run := range runs {
		s, err := datadir.Open(datadir.Place{FS: target, Dir: "/archive/" + run})
		require.NoError(t, err)
		require.Equal(t, lasts[i], s.Last())
		s.Close()
	}
}
