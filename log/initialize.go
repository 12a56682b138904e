package log

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"path"

	"quoll/zab"
)

// ErrHoldsData means that a directory cannot be initialized because it is already in use.
var ErrHoldsData = errors.New("the directory holds data already")

// Found initializes a data directory with state from another source, so that a server, or every
// server of a new ensemble, can start from it. It writes a snapshot to opts.SnapDir and no log.
// write produces the state at z, as for CreateSnapshot, and check reads it back before a server can
// rely on it.
//
// A crash leaves either a directory without data or one that no server starts from, and Found can
// be retried in both cases. The snapshot gets its final name only when it is complete, and only
// then does the initialize marker declare that there is no other data.
//
// Deprecated: Use datadir.Restore or quoll import, which also give the history an identity.
func Found(opts Options, z zab.Zxid, write func(io.Writer) error, check func(io.Reader) error) error {
	opts.setDefaults()
	opts.Dir = opts.SnapDir
	l := &Log{opts: opts, fs: opts.FS}
	defer l.release()
	if err := l.lockDir(opts.Dir); err != nil {
		return err
	}
	if err := l.ensureUnused(z); err != nil {
		return err
	}
	if err := l.CreateSnapshot(z, write); err != nil {
		return err
	}
	if err := l.ReadSnapshot(z, check); err != nil {
		return errors.Join(err, l.remove(opts.Dir, snapshotName(z)))
	}
	return replaceFile(l.fs, opts.Dir, initializeName, nil)
}

// ensureUnused rejects a directory that a server has used, and removes the leftovers of an earlier
// attempt to initialize it at z.
func (l *Log) ensureUnused(z zab.Zxid) error {
	dir := l.opts.Dir
	inv, err := takeInventory(l.fs, dir)
	if err != nil {
		return err
	}

	var found string
	switch {
	case len(inv.segments) > 0:
		found = segmentName(inv.segments[0])
	case inv.recorded != nil:
		found = directoriesName
	case inv.silent != "":
		found = silentName
	}
	for _, other := range inv.snapshots {
		if other != z {
			found = snapshotName(other)
		}
	}
	if found != "" {
		return fmt.Errorf("%w: %s; specify an empty directory, or move its contents away", ErrHoldsData, path.Join(dir, found))
	}

	// Without a snapshot, the initialize marker would stand for an empty tree.
	for _, name := range append(inv.unfinished, path.Join(dir, initializeName)) {
		if err := l.fs.Remove(name); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return fmt.Errorf("log: remove %s: %w", name, err)
		}
	}
	if err := l.fs.SyncDir(dir); err != nil {
		return fmt.Errorf("log: sync directory %s: %w", dir, err)
	}
	return nil
}
