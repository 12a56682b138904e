package log

import (
	"errors"
	"io"
	"io/fs"
	"path"
	"slices"

	"quoll/internal/atomicfile"
	"quoll/log/vfs"
	"quoll/zab"
)

// This file saves the state in memory when a server stops before Repair has succeeded. Unlike a
// repair it needs no space for a new segment, and it can use the space of the deleted ones. It does
// not restore the log, so a start still refuses one that has lost records. quoll recover and quoll
// fsck then continue from the snapshot.

// NeedsRescue reports whether a restart would miss a file, or find one corrupt. It is false unless
// the log is on a vfs.Pinned.
func (l *Log) NeedsRescue() bool {
	if len(l.guards) == 0 || !l.onDisk() {
		return false
	}
	return len(l.corruptFiles()) > 0 ||
		slices.ContainsFunc(l.dirs(), func(dir string) bool { return len(l.missingFiles(dir, true)) > 0 })
}

// DeletedDirectories returns the directories that were deleted themselves, and whose paths lead nowhere.
func (l *Log) DeletedDirectories() []string {
	return slices.DeleteFunc(l.dirs(), func(dir string) bool {
		g := l.guards[dir]
		if g == nil {
			return true
		}
		g.mu.Lock()
		defer g.mu.Unlock()
		_, err := vfs.OS().List(dir)
		return !g.pin.Deleted() || !errors.Is(err, fs.ErrNotExist)
	})
}

// Rescue closes the log's files, since a deleted file keeps its space while it is open, and writes a
// snapshot of the state at z. The directories stay locked until Close. Call it again after an error,
// which is a FullError if the disk is full. Besides that, only CheckDirectory and Close may follow it.
func (l *Log) Rescue(z zab.Zxid, write func(io.Writer) error) error {
	if !l.rescuing {
		l.rescuing = true
		_ = l.flush() // it fails on a full disk, and the snapshot has all that was applied
		l.closeFiles()
		if l.spare != nil {
			_ = l.fs.Remove(l.pathOf(fileID{segment: l.current.sequence + 1})) // only for its space
		}
	}
	return errors.Join(l.markEnd(), l.saveSnapshot(z, write))
}

// markEnd records the end of the log. Otherwise a start could take the remaining segments for the
// whole log, and ignore the snapshot. A mark in either directory is enough.
func (l *Log) markEnd() error {
	var failures []error
	for _, dir := range l.dirs() {
		old, _ := readDirectories(vfs.OS(), dir) // nil unless it can be read
		if err := l.markDirectory(dir, old); err != nil {
			failures = append(failures, nonfatalError("mark", dir, err))
		}
	}
	if len(failures) < len(l.dirs()) {
		return nil
	}
	return errors.Join(failures...)
}

// saveSnapshot writes the snapshot at z, unless an intact one exists.
func (l *Log) saveSnapshot(z zab.Zxid, write func(io.Writer) error) error {
	if z == 0 {
		return nil // the state is empty
	}
	name := l.pathOf(fileID{snapshot: z})
	if l.readBack(name, z) == nil {
		return l.fs.SyncDir(l.opts.SnapDir) // an earlier call may have failed here
	}
	temporary := path.Join(l.opts.SnapDir, TemporaryName(snapshotName(z)))
	_, err := WriteSnapshotFile(l.fs, temporary, z, write)
	if err != nil {
		return err
	}
	err = l.readBack(temporary, z)
	if err == nil {
		err = atomicfile.Publish(l.fs, temporary, name)
	}
	if err != nil {
		_ = l.fs.Remove(temporary) // Open removes it otherwise
		return nonfatalError("publish", temporary, err)
	}
	return nil
}
