package datadir_test

import (
	"io/fs"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"

	"quoll/internal/data/datadir"
	"quoll/log"
	"quoll/log/vfs"
	"quoll/transport/wire"
	"quoll/zab"
)

func place(disk vfs.FS) datadir.Place { return datadir.Place{FS: disk, Dir: dataDir, LogDir: logDir} }

// Whatever a server did, beside it and after it: the tree at a zxid is the one that it had.
func TestTreeAtAnyZxid(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		disk := vfs.NewMem()
		w := newWriter(t, disk)
		w.live(t, rapid.IntRange(0, 60).Draw(t, "steps"))
		if rapid.Bool().Draw(t, "closed") {
			require.NoError(t, w.log.Close())
		}
		s, err := datadir.Open(place(disk))
		require.NoError(t, err)
		require.NoError(t, s.Refusal)
		require.Equal(t, w.last(), s.Last())
		first := s.First()
		for range 5 {
			z := first
			if len(w.txns) > 0 {
				z = max(first, rapid.SampledFrom(w.txns).Draw(t, "txn").Zxid+zab.Zxid(rapid.IntRange(0, 1).Draw(t, "more")))
			}
			at, err := s.Tree(z)
			require.NoError(t, err)
			require.Equal(t, w.at(z), at.Digest(), "at %v", z)
			require.NoError(t, at.Verify())
		}
		s.Close()
	})
}

// Beside a server that writes, takes snapshots and purges, each look finds a whole history that ends at the moment of it.
func TestOpenBesideAServer(t *testing.T) {
	dir := t.TempDir()
	w := newWriterIn(t, vfs.OS(), dir+"/data", dir+"/log")
	require.NoError(t, w.log.Close())
	w.opts.NoSync = true // the kernel does not lose power here
	w.open()
	var written, looks atomic.Uint64
	done := make(chan struct{})
	go func() {
		defer close(done)
		for i := 0; i < 400 || looks.Load() < 4 && !t.Failed(); i++ {
			w.create("/n-", strings.Repeat("x", i%700), wire.EphemeralSequential)
			written.Store(uint64(w.last()))
			if i%50 == 49 && i < 400 {
				w.snapshot()
				w.purge()
			}
		}
	}()
	defer func() { <-done }()
	for last := zab.Zxid(0); ; looks.Add(1) {
		atLeast := zab.Zxid(written.Load())
		s, err := datadir.Open(datadir.Place{Dir: dir + "/data", LogDir: dir + "/log"})
		require.NoError(t, err)
		require.NoError(t, s.Refusal)
		require.GreaterOrEqual(t, s.Last(), max(last, atLeast))
		last = s.Last()
		tr, err := s.Tree(last)
		require.NoError(t, err)
		require.Equal(t, last, tr.Applied())
		s.Close()
		select {
		case <-done:
			return
		default:
		}
	}
}

// beforeList is a disk that calls a function before it lists a directory.
type beforeList struct {
	vfs.FS
	call func(dir string)
}

func (d beforeList) List(dir string) ([]string, error) {
	d.call(dir)
	return d.FS.List(dir)
}

// The server snapshots and purges after Open has listed the snapshots, but before it lists the log.
func TestOpenIsOvertakenByAPurge(t *testing.T) {
	disk := vfs.NewMem()
	w := newWriter(t, disk)
	round := func() {
		for range 50 {
			w.create("/n-", strings.Repeat("x", 500), wire.EphemeralSequential)
		}
		w.snapshot()
		w.purge()
	}
	round()
	overtake, listed := sync.OnceFunc(func() { round(); round(); round() }), false
	s, err := datadir.Open(datadir.Place{Dir: dataDir, LogDir: logDir, FS: beforeList{disk, func(dir string) {
		if listed = listed || dir == dataDir; listed && dir == logDir {
			overtake()
		}
	}}})
	require.NoError(t, err)
	defer s.Close()
	require.NoError(t, s.Refusal)
	require.Equal(t, w.last(), s.Last())
}

// A file alone tells what it can: a segment its txns, without those that were taken back, and a snapshot its tree.
func TestLookIntoFiles(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		disk := vfs.NewMem()
		w := newWriter(t, disk)
		w.live(t, rapid.IntRange(0, 40).Draw(t, "steps"))
		w.snapshot()
		segments, err := log.Segments(disk, logDir)
		require.NoError(t, err)
		for _, name := range segments {
			s, serr := datadir.Look(datadir.Place{FS: disk, Dir: name})
			require.NoError(t, serr)
			require.NoError(t, s.Damage())
			count, last := 0, zab.Zxid(0)
			require.NoError(t, s.Txns(func(txn *datadir.Txn) error {
				require.Greater(t, txn.Zxid, last)
				count, last = count+1, txn.Zxid
				return nil
			}))
			require.Equal(t, s.(*datadir.Segment).Count, count)
			_, err = s.Tree(s.Last())
			require.ErrorContains(t, err, "no tree")
		}
		snaps, err := log.SnapshotFiles(disk, dataDir)
		require.NoError(t, err)
		s, err := datadir.Look(datadir.Place{FS: disk, Dir: snaps[len(snaps)-1]})
		require.NoError(t, err)
		at, err := s.Tree(s.Last())
		require.NoError(t, err)
		require.Equal(t, w.at(w.last()), at.Digest())
		require.Error(t, s.Txns(nil))
	})
}

func TestLookAtWhatIsNoData(t *testing.T) {
	disk := vfs.NewMem()
	require.NoError(t, disk.MkdirAll("/empty"))
	f, err := disk.Create("/notes")
	require.NoError(t, err)
	_, err = f.WriteAt([]byte("a"), 0)
	require.NoError(t, err)
	_, err = datadir.Look(datadir.Place{FS: disk, Dir: "/empty"})
	require.ErrorIs(t, err, datadir.ErrNoData)
	_, err = datadir.Look(datadir.Place{FS: disk, Dir: "/notes"})
	require.ErrorContains(t, err, "neither a data directory nor")
	_, err = datadir.Look(datadir.Place{FS: disk, Dir: "/none"})
	require.ErrorIs(t, err, fs.ErrNotExist)
}
