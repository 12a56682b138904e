package datadir

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"path"
	"slices"

	"quoll/log"
	"quoll/log/vfs"
	"quoll/membership"
	"quoll/zab"
)

// Restore makes a data directory of a backup, or of the data of another server at the last txn that is not after at. All servers
// of a new ensemble may be given the same. A directory that holds data is refused, unless aside says that these are to be
// moved into quarantine/; moved has their new paths.
//
// A server that finds the directory half made refuses it, or still has the data that were there; the same call completes it.
func Restore(ctx context.Context, from Place, at zab.Zxid, to Place, aside bool) (saved *Saved, moved []string, err error) {
	if to, err = to.resolved(); err != nil {
		return nil, nil, err
	}
	opts := to.options()
	for _, dir := range directoriesOf(opts) {
		if err = opts.FS.MkdirAll(dir); err == nil {
			err = opts.FS.SyncDir(path.Dir(dir))
		}
		if err != nil {
			return nil, nil, fmt.Errorf("make directory %s: %w", dir, err)
		}
	}
	unlock, err := hold(opts)
	if err != nil {
		return nil, nil, err
	}
	defer unlock()
	there, err := occupants(opts)
	if err != nil {
		return nil, nil, err
	}
	if len(there) > 1 && !aside {
		return nil, nil, occupied(opts, there)
	}
	temporary := path.Join(opts.SnapDir, log.TemporaryName("restore"))
	if err = clearAway(opts.FS, temporary); err != nil {
		return nil, nil, err
	}
	if saved, err = fetch(ctx, from, at, opts.FS, temporary); err != nil {
		return nil, nil, err
	}
	saved.File = path.Join(opts.SnapDir, log.SnapshotName(saved.Zxid))
	if len(there) == 1 && there[0] != saved.File && !aside { // else an earlier call did not get further
		err = errors.Join(occupied(opts, there), clearAway(opts.FS, temporary))
		return nil, nil, err
	}
	if moved, err = replace(opts, there, temporary, saved); err != nil {
		return nil, moved, err
	}
	for _, word := range []string{membership.AnewName, log.InitializeName} {
		if err == nil {
			err = log.Mark(opts.FS, opts.SnapDir, word)
		}
	}
	return saved, moved, err
}

func occupied(opts log.Options, there []string) error {
	return fmt.Errorf("%s holds data already (%s): name another directory, or --aside to have them moved into %s",
		path.Dir(there[0]), path.Base(there[0]), path.Join(opts.SnapDir, "quarantine"))
}

// occupants returns the paths of what holds data: the log, oldest first, then the snapshots.
func occupants(opts log.Options) ([]string, error) {
	for _, dir := range directoriesOf(opts) {
		if names, err := opts.FS.List(path.Join(dir, "version-2")); err == nil && len(names) > 0 {
			return nil, fmt.Errorf("%s holds the data of a ZooKeeper: name another directory", dir)
		}
	}
	segments, err := log.Segments(opts.FS, opts.Dir)
	snaps, serr := log.SnapshotFiles(opts.FS, opts.SnapDir)
	return append(segments, snaps...), errors.Join(err, serr)
}

// replace gives the restored snapshot its name and moves aside what was there. Until the last file of the log has gone, a server
// has all that it had or refuses the rest; then it refuses snapshots whose log is missing.
func replace(opts log.Options, there []string, temporary string, saved *Saved) (moved []string, err error) {
	aside := func(name string) error {
		to, aerr := log.Aside(opts.FS, path.Dir(name), path.Base(name))
		if aerr == nil {
			moved = append(moved, to)
		}
		return aerr
	}
	isSnapshot := func(name string) bool { return path.Base(name) > "s" } // log.* or snapshot.*
	n := slices.IndexFunc(there, isSnapshot)
	if n < 0 {
		n = len(there)
	}
	for _, name := range there[:n] {
		if err = aside(name); err != nil {
			return moved, err
		}
	}
	snaps := there[n:]
	if i := slices.Index(snaps, saved.File); i >= 0 {
		snaps = slices.Delete(snaps, i, i+1)
		if old, rerr := ReadBackup(opts.FS, saved.File); rerr != nil || old.Digest() != saved.Digest {
			if err = aside(saved.File); err != nil {
				return moved, err
			}
		}
	}
	if err = publish(opts.FS, temporary, saved.File); err != nil {
		return moved, err
	}
	for _, name := range snaps {
		if err = aside(name); err != nil {
			return moved, err
		}
	}
	return moved, nil
}

// fetch writes a snapshot file with what is to be restored.
func fetch(ctx context.Context, from Place, at zab.Zxid, disk vfs.FS, name string) (*Saved, error) {
	source := cmp.Or(from.FS, vfs.OS())
	saved := &Saved{}
	if kind, err := log.KindOf(source, from.Dir); err == nil && kind == log.SnapshotFile {
		t, err := copyBackup(ctx, source, from.Dir, disk, name)
		if errors.Is(err, log.ErrBadSnapshot) {
			err = fmt.Errorf("%w; nothing was restored: take a whole copy of this backup, or another one", err)
		}
		if err != nil {
			return nil, err
		}
		if t.Applied() > at {
			return nil, errors.Join(fmt.Errorf("%s holds the tree at %v, and nothing older", from.Dir, t.Applied()), clearAway(disk, name))
		}
		saved.of(t)
		saved.Bytes, err = disk.Stat(name)
		return saved, err
	}
	s, err := Look(from)
	if err != nil {
		return nil, err
	}
	defer s.Close()
	if s.Damage() != nil {
		return nil, s.Damage()
	}
	t, err := s.Tree(at)
	if err != nil {
		return nil, err
	}
	saved.of(t)
	saved.Bytes, err = log.WriteSnapshotFile(disk, name, t.Applied(), interruptible(ctx, write(t)))
	return saved, err
}
