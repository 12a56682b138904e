package datadir_test

import (
	"context"
	"errors"
	"fmt"
	"path"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"

	"quoll/internal/data/datadir"
	"quoll/internal/data/startup"
	"quoll/log"
	"quoll/log/vfs"
	"quoll/tree"
	"quoll/zab"
)

// starts does what a server does with its data when it starts, and returns its tree.
func (w *writer) starts(disk vfs.FS) (*tree.Tree, error) {
	o := startup.Options{Log: w.opts}
	o.Log.FS = disk
	data, err := startup.Open(context.Background(), o)
	if err != nil {
		return nil, err
	}
	l, r, t := data.Log, data.Recovery, data.Tree
	var result tree.Result
	for _, txn := range r.State.Tail {
		t.Apply(txn, &result)
	}
	return t, l.Close()
}

// spoil damages a file of the data, or takes it away, and says what it did.
func spoil(t *rapid.T, disk vfs.FS) string {
	segments, err := log.Segments(disk, logDir)
	require.NoError(t, err)
	snaps, err := log.SnapshotFiles(disk, dataDir)
	require.NoError(t, err)
	if len(segments)+len(snaps) == 0 {
		return "nothing is left"
	}
	name := rapid.SampledFrom(append(segments, snaps...)).Draw(t, "file")
	if rapid.IntRange(0, 9).Draw(t, "gone") == 0 {
		require.NoError(t, disk.Remove(name))
		require.NoError(t, disk.SyncDir(path.Dir(name)))
		return name + " is gone"
	}
	f, err := disk.OpenReadWrite(name)
	require.NoError(t, err)
	size, err := f.Size()
	require.NoError(t, err)
	if size == 0 {
		return name + " is empty"
	}
	at := rapid.Int64Range(0, size-1).Draw(t, "offset")
	if rapid.IntRange(0, 4).Draw(t, "cut") == 0 {
		require.NoError(t, f.Truncate(at))
		require.NoError(t, f.Sync())
		return name + " is cut"
	}
	var b [1]byte
	_, err = f.ReadAt(b[:], at)
	require.NoError(t, err)
	b[0] ^= 1 << rapid.IntRange(0, 7).Draw(t, "bit")
	_, err = f.WriteAt(b[:], at)
	require.NoError(t, errors.Join(err, f.Sync()))
	return name + " has another bit"
}

// A check says beforehand what a server does, with the same tree, and changes nothing. What it can mend, it mends, and never
// to a tree that was not there; each crash in between leaves what is refused or the same tree, and can be begun again.
func TestCheckAgreesWithTheServer(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		disk := vfs.NewMem()
		w := newWriter(t, disk)
		w.live(t, rapid.IntRange(0, 40).Draw(t, "steps"))
		require.NoError(t, w.log.Close())
		for range rapid.IntRange(0, 2).Draw(t, "faults") {
			t.Log(spoil(t, disk))
		}
		c := datadir.Case{Place: place(disk), Server: 1, Voters: 1, Autocreate: true}
		before := files(t, disk)
		r, err := datadir.Check(c)
		require.Equal(t, before, files(t, disk))
		if errors.Is(err, datadir.ErrNoData) {
			return
		}
		require.NoError(t, err)

		started, err := w.starts(vfs.NewOverlay(disk))
		if err == nil {
			require.NoError(t, r.Refusal)
			require.NotEqual(t, datadir.Refused, r.Verdict)
			require.Equal(t, started.Applied(), r.Zxid)
			require.True(t, r.Zxid == 0 || w.digests[r.Zxid] == started.Digest())
		} else {
			require.EqualError(t, r.Refusal, err.Error())
			require.NotEqual(t, datadir.Sound, r.Verdict)
		}
		if r.Verdict != datadir.Mendable {
			return
		}
		z, want := r.Zxid, w.digests[r.Zxid]
		probe := vfs.NewFault(disk.Kill(), nil)
		mended(t, w, probe, c, z, want)
		crashed := disk.Kill()
		at := rapid.IntRange(1, probe.Changes()).Draw(t, "crash")
		c.FS = vfs.NewFault(crashed, vfs.CrashAt(at, rapid.Bool().Draw(t, "after")))
		r, err = datadir.Check(c)
		require.NoError(t, err)
		require.Equal(t, z, r.Zxid, "%v %v", r.Refusal, r.Remedies)
		_, _ = r.Repair()
		crashed = crashed.PowerLoss(rapid.Uint64().Draw(t, "seed"))
		if half, serr := w.starts(vfs.NewOverlay(crashed)); serr == nil {
			require.Equal(t, z, half.Applied(), "after a crash at change %d", at)
			require.Equal(t, want, half.Digest())
		}
		mended(t, w, crashed, c, z, want)
	})
}

// mended repairs what is damaged and starts a server.
func mended(t *rapid.T, w *writer, disk vfs.FS, c datadir.Case, z zab.Zxid, digest uint64) {
	c.FS = disk
	r, err := datadir.Check(c)
	require.NoError(t, err)
	if r.Verdict != datadir.Sound {
		require.Equal(t, datadir.Mendable, r.Verdict, "%v", r.Refusal)
		require.Equal(t, z, r.Zxid, "%v, %v", r.Refusal, names(t, disk))
		_, err = r.Repair()
		require.NoError(t, err)
	}
	r, err = datadir.Check(c)
	require.NoError(t, err)
	require.Equal(t, datadir.Sound, r.Verdict, "%v %v", r.Refusal, r.Damaged)
	require.Equal(t, z, r.Zxid, "%v", names(t, disk))
	started, err := w.starts(disk)
	require.NoError(t, err)
	require.Equal(t, z, started.Applied())
	require.Equal(t, digest, started.Digest())
}

// files is the content of all files of a server.
func files(t require.TestingT, disk vfs.FS) map[string]string {
	all := map[string]string{}
	for _, dir := range []string{dataDir, logDir} {
		names, err := disk.List(dir)
		require.NoError(t, err)
		for _, name := range names {
			f, err := disk.Open(path.Join(dir, name))
			if err != nil {
				continue // a directory
			}
			size, err := f.Size()
			require.NoError(t, err)
			b := make([]byte, size)
			n, _ := f.ReadAt(b, 0)
			all[path.Join(dir, name)] = string(b[:n])
			require.NoError(t, f.Close())
		}
	}
	return all
}

// names lists the files of a server.
func names(t require.TestingT, disk vfs.FS) (all []string) {
	for name, b := range files(t, disk) {
		all = append(all, fmt.Sprintf("%s:%d", path.Base(name), len(b)))
	}
	slices.Sort(all)
	return all
}
