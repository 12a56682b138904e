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
		saved, err := datadir.Backup(ctx, place(disk), at, backups, "/backup")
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
		from := datadir.Place{FS: backups, Dir: saved.File}
		restore := func(disk vfs.FS) error {
			_, _, rerr := datadir.Restore(ctx, from, latest, place(disk), aside)
			return rerr
		}
		probe := vfs.NewFault(other.Kill(), nil)
		require.NoError(t, restore(probe))
		started, err := w.starts(probe)
		require.NoError(t, err)
		restored := started.Digest()
		require.Equal(t, persistent(w.treeAt(at)), persistent(started))
		require.Zero(t, started.SessionCount()+started.EphemeralCount())
		require.NoError(t, started.Verify())

		crashed := other.Kill()
		k := rapid.IntRange(1, probe.Changes()).Draw(t, "crash")
		_ = restore(vfs.NewFault(crashed, vfs.CrashAt(k, rapid.Bool().Draw(t, "after"))))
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
		require.NoError(t, restore(crashed))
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
	saved, err := datadir.Backup(ctx, place(disk), latest, backups, "/backup/one")
	require.NoError(t, err)
	_, err = datadir.Backup(ctx, place(disk), latest, backups, "/backup/one")
	require.ErrorContains(t, err, "exists already")
	good := bytesOf(t, backups, saved.File)

	for what, change := range map[string]func([]byte) []byte{
		"it ends":           func(b []byte) []byte { return b[:len(b)/2] },
		"checksum":          func(b []byte) []byte { b[len(b)-1]++; return b },
		"version 2":         func(b []byte) []byte { b[8]++; return b },
		"neither a data di": func([]byte) []byte { return []byte("notes") },
	} {
		name := "/backup/" + what
		f, ferr := backups.Create(name)
		require.NoError(t, ferr)
		_, ferr = f.WriteAt(change(bytes.Clone(good)), 0)
		require.NoError(t, ferr)
		target := newDisk(t, "/var", dataDir, logDir)
		_, _, err = datadir.Restore(ctx, datadir.Place{FS: backups, Dir: name}, latest, place(target), false)
		require.ErrorContains(t, err, what)
		if errors.Is(err, log.ErrBadSnapshot) {
			require.ErrorContains(t, err, "use an intact copy of this backup, or another backup")
		}
		require.Empty(t, names(t, target))
	}

	from := datadir.Place{FS: backups, Dir: saved.File}
	_, _, err = datadir.Restore(ctx, from, latest, place(disk), false)
	require.ErrorContains(t, err, "stop the other server")
	require.NoError(t, w.log.Close())
	before := files(t, disk)
	_, _, err = datadir.Restore(ctx, from, latest, place(disk), false)
	require.ErrorContains(t, err, "holds data already")
	require.Equal(t, before, files(t, disk))
	_, _, err = datadir.Restore(ctx, from, saved.Zxid-1, place(newDisk(t, "/var")), false)
	require.ErrorContains(t, err, "nothing older")

	w.open()
	w.snapshot()
	w.create("/later", "", 0)
	later, err := datadir.Backup(ctx, datadir.Place{FS: disk, Dir: dataDir}, latest, backups, "/backup/later")
	require.NoError(t, err)
	require.Equal(t, w.last(), later.Zxid, "the log directory is found")
	_, err = datadir.Backup(ctx, datadir.Place{FS: disk, Dir: dataDir, LogDir: dataDir}, latest, backups, "/backup/old")
	require.ErrorIs(t, err, log.ErrLogGone)

	full := vfs.NewFault(newDisk(t, "/var", dataDir, logDir), vfs.FullWhile(func() bool { return true }))
	_, _, err = datadir.Restore(ctx, from, latest, place(full), false)
	require.ErrorIs(t, err, vfs.ErrFull)
	_, err = datadir.Backup(ctx, place(disk), latest, full, "/var/backup")
	require.ErrorIs(t, err, vfs.ErrFull)

	stopped, cancel := context.WithCancel(ctx)
	cancel()
	target := newDisk(t, "/var", dataDir, logDir)
	_, _, err = datadir.Restore(stopped, from, latest, place(target), false)
	require.ErrorIs(t, err, context.Canceled)
	require.Empty(t, names(t, target))
	_, err = datadir.Backup(stopped, place(disk), latest, backups, "/backup/two")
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
