package log

import (
	"errors"
	"fmt"
	"slices"
	"syscall"

	"quoll/zab"
)

// CorruptError says that the log or the snapshots are not what this server has written and synced. A server that gets it
// from Open must not vote (R19): it refuses to start or, if files are Damaged, moves them away with Quarantine and gets
// everything again from the leader.
type CorruptError struct {
	Segment string   // path of the file
	Offset  int64    // first byte that cannot be trusted
	Last    zab.Zxid // last txn before it
	Err     error    // what is wrong
}

// Damaged reports whether a file is damaged. If not, the files are good but in the wrong place: the directory of another
// server, a log that is not mounted, an older program. Then nothing may be moved, because it would be missing when the
// operator has corrected the directories.
func (e *CorruptError) Damaged() bool {
	return !slices.ContainsFunc(placementErrors, func(err error) bool { return errors.Is(e.Err, err) })
}

// Error implements error.
func (e *CorruptError) Error() string {
	if !e.Damaged() {
		return fmt.Sprintf("log: %s: %v", e.Segment, e.Err) // which says what to do
	}
	return fmt.Sprintf("log: %s is damaged at offset %d, after zxid %v: %v",
		e.Segment, e.Offset, e.Last, e.Err)
}

// Unwrap returns what is wrong.
func (e *CorruptError) Unwrap() error { return e.Err }

// FullError says that the disk has no space. Nothing is lost: the same call succeeds when there
// is space again.
type FullError struct {
	Path string
	Err  error
}

// Error implements error.
func (e *FullError) Error() string {
	return fmt.Sprintf("log: no space left for %s (%v): free some", e.Path, e.Err)
}

// Unwrap returns the error of the disk.
func (e *FullError) Unwrap() error { return e.Err }

var (
	// ErrNotInLog says that a range is not, or no longer, in the current history's log.
	ErrNotInLog = errors.New("not in the log")
	// ErrNoSnapshot says that there is no snapshot of that zxid.
	ErrNoSnapshot = errors.New("no such snapshot")
	// ErrBadSnapshot says that a snapshot's bytes are not what a server wrote.
	ErrBadSnapshot = errors.New("bad snapshot")
	// ErrOtherServer says that a directory belongs to a server with another id.
	ErrOtherServer = errors.New("directory of another server")
	// ErrVersion says that a newer program has written a file.
	ErrVersion = errors.New("a version of the format that this program does not know")
	// ErrLogGone says that there was a log, which is not in the directory of the log.
	ErrLogGone = errors.New("the log is gone")
	// ErrOtherLog says that a log is not the one that the directory of the snapshots belongs to.
	ErrOtherLog = errors.New("this is not the log of this server, or an older copy of it")
	// ErrSnapshotsGone says that the log needs snapshots, which are in another directory.
	ErrSnapshotsGone = errors.New("the snapshots are gone")
	// ErrZooKeeper says that a directory holds the data of a ZooKeeper server and none of ours.
	ErrZooKeeper = errors.New("the data here are those of a ZooKeeper server, which this one does not read")
	// ErrClosed says that the log was closed.
	ErrClosed = errors.New("log: closed")
)

// ErrMending says that quoll fsck --repair was interrupted. Which of the files count is known to it alone.
var ErrMending = errors.New("a repair of these data was interrupted: quoll fsck --repair goes on with it")

// placementErrors are the errors about good files in the wrong place.
var placementErrors = []error{ErrMending, ErrOtherServer, ErrVersion, ErrLogGone, ErrOtherLog, ErrSnapshotsGone, ErrZooKeeper}

// optionalError returns the error for a file that the log can do without.
func optionalError(op, name string, err error) error {
	if isFull(err) {
		return &FullError{Path: name, Err: err}
	}
	return fmt.Errorf("log: %s %s: %w", op, name, err)
}

func isFull(err error) bool {
	return errors.Is(err, syscall.ENOSPC) || errors.Is(err, syscall.EDQUOT)
}
