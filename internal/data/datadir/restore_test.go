package datadir_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"path"
	"testing"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"

	"quoll/internal/data/datadir"
	"quoll/internal/data/layout"
	"quoll/internal/data/source"
	"quoll/internal/data/startup"
	"quoll/log"
	"quoll/log/vfs"
	"quoll/tree"
	"quoll/zab"
)

const latest = ^zab.Zxid(0)

func newDisk(t require.TestingT, dirs ...string) *vfs.Mem {
	disk := vfs.NewMem()
	for _, dir := range dirs {
		require.NoError(t, disk.MkdirAll(dir))
		require.NoError(t, disk.SyncDir(path.Dir(dir)))
	}
	return disk
}

// backUp does what quoll backup does once it has found the directories.
func backUp(ctx context.Context, from datadir.Place, at zab.Zxid, disk vfs.FS, file string) (*datadir.Saved, error) {
	found, err := datadir.Look(from)
	if err != nil {
		return nil, err
	}
	defer found.Close()
	t, err := (&source.Source{Source: found, Zxid: min(at, found.Last())}).Load()
	if err != nil {
		return nil, err
	}
	return datadir.Save(ctx, t, disk, file)
}

// restore does what quoll restore does with a backup on its standard input. Only the installation
// is subject to ctx.
func restore(ctx context.Context, backup []byte, at zab.Zxid, disk vfs.FS, aside bool) error {
	o := source.Options{Stdin: bytes.NewReader(backup)}
	if at != latest {
		o.At.Zxid = at
	}
	from, err := source.Open(context.Background(), source.Stdio, o)
	if err != nil {
		return err
	}
	defer from.Close()
	r := startup.Restore{Skip: startup.SkipEpochs, Replace: aside}
	r.Tree, err = from.Load()
	if err != nil {
		return err
	}
	_, err = r.Install(ctx, log.Options{FS: disk, SnapDir: dataDir, Dir: logDir})
	return err
}

// Any history, any zxid: what a server has after a backup and a restore is the tree at that zxid. A crash anywhere in
// between leaves a directory that is refused, or the data that were there, or those that were wanted; and the same call
// completes it.
func TestRestored(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		disk := vfs.NewMem()
		w := newWriter(t, disk)
		w.live(t, rapid.IntRange(0, 40).Draw(t, "steps"))
		ctx := context.Background()

		store, err := datadir.Open(place(disk))
		require.NoError(t, err)
		at := latest
		if rapid.Bool().Draw(t, "earlier") {
			at = max(store.First(), rapid.SampledFrom(w.txns).Draw(t, "txn").Zxid)
		}
		store.Close()
		want := w.at(at)
		backups := newDisk(t, "/backup")
		saved, err := backUp(ctx, place(disk), at, backups, "/backup")
		if at == 0 {
			return
		}
		require.NoError(t, err)
		require.Equal(t, want, saved.Digest)
		require.Equal(t, "/backup/"+log.SnapshotName(saved.Zxid), saved.File)

		// The directory is new, or has data of another life.
		other := newDisk(t, "/var")
		aside := rapid.Bool().Draw(t, "aside")
		old := uint64(0)
		if aside {
			v := newWriter(t, other)
			v.live(t, rapid.IntRange(0, 40).Draw(t, "steps of the other"))
			require.NoError(t, v.log.Close())
			old = v.at(latest)
		}
		backup := bytesOf(t, backups, saved.File)
		restoreTo := func(disk vfs.FS) error { return restore(ctx, backup, latest, disk, aside) }
		probe := vfs.NewFault(other.Kill(), nil)
		require.NoError(t, restoreTo(probe))
		started, err := w.starts(probe)
		require.NoError(t, err)
		restored := started.Digest()
		require.Equal(t, persistent(w.treeAt(at)), persistent(started))
		require.Zero(t, started.SessionCount()+started.EphemeralCount())
		require.NoError(t, started.Verify())

		crashed := other.Kill()
		k := rapid.IntRange(1, probe.Changes()).Draw(t, "crash")
		_ = restoreTo(vfs.NewFault(crashed, vfs.CrashAt(k, rapid.Bool().Draw(t, "after"))))
		crashed = crashed.PowerLoss(rapid.Uint64().Draw(t, "seed"))
		if names, lerr := crashed.List(dataDir); lerr == nil && len(names) > 0 {
			opts := w.opts
			opts.Autocreate = aside // a directory that is still empty is that of a new server
			half, serr := (&writer{opts: opts}).starts(vfs.NewOverlay(crashed))
			if serr == nil && half.Applied() != 0 {
				require.Contains(t, []uint64{old, restored}, half.Digest(), "after a crash at change %d", k)
			}
			require.False(t, aside && serr == nil && half.Applied() == 0, "nothing is left after a crash at change %d", k)
		}
		require.NoError(t, restoreTo(crashed))
		started, err = w.starts(crashed)
		require.NoError(t, err)
		require.Equal(t, restored, started.Digest())
	})
}

// persistent describes the znodes that a restore keeps.
func persistent(t *tree.Tree) map[string]string {
	all := map[string]string{}
	for z := range t.Content().Znodes {
		if _, ephemeral := t.Session(z.Owner); !ephemeral && string(z.Path) != "/zookeeper/config" {
			all[string(z.Path)] = fmt.Sprint(*z)
		}
	}
	return all
}

// What cannot be restored is named, and leaves nothing behind.
func TestRestoreRefuses(t *testing.T) {
	disk := vfs.NewMem()
	w := newWriter(t, disk)
	w.create("/a", "b", 0)
	ctx := t.Context()
	backups := newDisk(t, "/backup")
	saved, err := backUp(ctx, place(disk), latest, backups, "/backup/one")
	require.NoError(t, err)
	_, err = backUp(ctx, place(disk), latest, backups, "/backup/one")
	require.ErrorContains(t, err, "exists already")
	good := bytesOf(t, backups, saved.File)

	for what, change := range map[string]func([]byte) []byte{
		"unexpected EOF":  func(b []byte) []byte { return b[:len(b)/2] },
		"checksum":        func(b []byte) []byte { b[len(b)-1]++; return b },
		"version 2":       func(b []byte) []byte { b[8]++; return b },
		"is not a backup": func([]byte) []byte { return []byte("notes") },
	} {
		target := newDisk(t, "/var", dataDir, logDir)
		err = restore(ctx, change(bytes.Clone(good)), latest, target, false)
		require.ErrorContains(t, err, what)
		if errors.Is(err, log.ErrBadSnapshot) {
			require.ErrorContains(t, err, "use an intact copy of this backup, or another backup")
		}
		require.Empty(t, names(t, target))
	}

	err = restore(ctx, good, latest, disk, false)
	require.ErrorContains(t, err, "stop the other server")
	require.NoError(t, w.log.Close())
	before := files(t, disk)
	err = restore(ctx, good, latest, disk, false)
	require.ErrorContains(t, err, "holds data already")
	require.Equal(t, before, files(t, disk))
	err = restore(ctx, good, saved.Zxid-1, newDisk(t, "/var"), false)
	require.ErrorContains(t, err, "other moments need a data directory")

	w.open()
	w.snapshot()
	w.create("/later", "", 0)
	found := datadir.Place{FS: disk}
	found.Dir, found.LogDir, err = layout.Resolve(disk, dataDir)
	require.NoError(t, err)
	later, err := backUp(ctx, found, latest, backups, "/backup/later")
	require.NoError(t, err)
	require.Equal(t, w.last(), later.Zxid, "the log directory is found")
	_, err = backUp(ctx, datadir.Place{FS: disk, Dir: dataDir, LogDir: dataDir}, latest, backups, "/backup/old")
	require.ErrorIs(t, err, log.ErrLogGone)

	full := vfs.NewFault(newDisk(t, "/var", dataDir, logDir), vfs.FullWhile(func() bool { return true }))
	err = restore(ctx, good, latest, full, false)
	require.ErrorIs(t, err, vfs.ErrFull)
	_, err = backUp(ctx, place(disk), latest, full, "/var/backup")
	require.ErrorIs(t, err, vfs.ErrFull)

	stopped, cancel := context.WithCancel(ctx)
	cancel()
	target := newDisk(t, "/var", dataDir, logDir)
	err = restore(stopped, good, latest, target, false)
	require.ErrorIs(t, err, context.Canceled)
	require.Empty(t, names(t, target))
	_, err = backUp(stopped, place(disk), latest, backups, "/backup/two")
	require.ErrorIs(t, err, context.Canceled)
	_, err = backups.Stat("/backup/two")
	require.Error(t, err)
}

func bytesOf(t require.TestingT, disk vfs.FS, name string) []byte {
	f, err := disk.Open(name)
	require.NoError(t, err)
	size, err := f.Size()
	require.NoError(t, err)
	b := make([]byte, size)
	_, err = f.ReadAt(b, 0)
	require.NoError(t, err)
	return b
}
