package log

import (
	"errors"
	"fmt"
	"io/fs"
	"path"
	"slices"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"quoll/log/vfs"
	"quoll/zab"
)

// Options say where the log is and how it is written.
type Options struct {
	FS      vfs.FS       // nil: the disk of the machine
	Dir     string       // of the log; made if missing
	SnapDir string       // of the snapshots; empty: Dir
	Server  zab.ServerID // the server that owns the log; data of another server may be taken over, see Recovery.From
	// Alone: no other server votes, so this one cannot get lost data from a leader.
	Alone bool

	SegmentBytes  int64 // a segment takes no new block from here on; 0: 64 MiB
	PreallocBytes int64 // size that a segment is made with; 0: SegmentBytes

	// NewID names a log that begins now, so that an old one of the same server is not taken for it later: a number that no other process
	// has. 0: the log gets its name from a later process.
	NewID uint64

	// NoSync leaves out the fsync of Sync. What was acknowledged can then be lost with the power,
	// though not with the process.
	NoSync bool
	// Autocreate: an empty directory means a new server. Without it, and without a file "initialize" in Dir or
	// SnapDir, the server may have lost its promises with its data: State.Silent.
	Autocreate bool
	// Silent has the effect of a file "silent" for this Open only.
	Silent bool
	// MinEpoch is the accepted epoch of a log that begins now, unless its snapshot's is higher.
	MinEpoch zab.Epoch
	// OthersVote reports whether the list of servers in the data has other voters, which the log cannot read itself. Then the server is
	// not alone, whatever Alone says: an ensemble may have grown. Open asks only when that matters, before it takes over the log of
	// another server or uses up a file "initialize" or "silent". After an error it does neither. silent: that file is there. May be nil.
	OthersVote func(silent bool) (bool, error)

	Now    func() time.Time // for OnSync; nil: no times
	OnSync func(SyncEvent)  // called by Sync when a block is durable; may be nil
}

// setDefaults fills in the disk and the directories.
func (o *Options) setDefaults() {
	if o.FS == nil {
		o.FS = vfs.OS()
	}
	if o.SnapDir == "" {
		o.SnapDir = o.Dir
	}
	o.Dir, o.SnapDir = path.Clean(o.Dir), path.Clean(o.SnapDir)
}

// SyncEvent tells what a Sync did.
type SyncEvent struct {
	Records int
	Bytes   int           // written, with padding
	Write   time.Duration // in the write
	Sync    time.Duration // in the fsync
}

const defaultSegmentBytes = 64 << 20

// Names in the directories that are neither segments nor snapshots.
const (
	lockName       = "LOCK"
	initializeName = "initialize" // made by the operator: the server may vote with what is here, even if that is nothing
	silentName     = "silent"     // made by Quarantine or the operator: a leader must sync this server before it votes
	quarantineName = "quarantine" // directory of what was damaged
)

// Recovery is what Open found.
type Recovery struct {
	State       zab.State
	Torn        *TornTail    // the end of the log that a crash left unfinished, if it did
	Abandoned   zab.Zxid     // snapshot whose installation a crash left unfinished, or 0
	Quarantined []string     // damaged snapshots that were moved aside: their new paths
	Missing     zab.Zxid     // newest snapshot according to the log, if it is gone; an older one serves
	New         bool         // there was nothing: this server begins with an empty tree
	From        zab.ServerID // the server that owned these data until now, 0 if it was this one
	Restored    zab.Zxid     // snapshot from which a new log continues, because the operator asked for it; or 0
	Unused      int          // segments of another log beside the snapshots; they are not read
	Segments    int
	Bytes       int64 // of log that were read
}

// TornTail is an end of the log that was written but never durable, so it was never acknowledged. It is cut off before
// Open returns.
type TornTail struct {
	Segment string
	Offset  int64    // where the log ends now
	Last    zab.Zxid // last txn before that
	Reason  string   // what is wrong with what followed
}

// Log is an open log with its snapshots.
type Log struct {
	opts  Options
	fs    vfs.FS
	locks []interface{ Close() error }

	// The log writer owns these; it alone changes them.
	chain       uint32   // crc of the last record appended
	current     *segment // the one that is written to
	markWritten bool     // a mark behind the last block has been written
	mark        []byte   // for confirm, of a sector
	scratch     record   // for Append; on its stack it would be allocated for every record

	namesMu  sync.Mutex  // held while snapshots get their names and files are purged; lock it before mu
	recorded directories // what that file says; guarded by namesMu
	alone    bool        // as in directories.Alone
	// provisional is true while this log replaces a missing one and the server has not voted with it.
	// The data directory then keeps naming the old log, which can still be brought back.
	provisional atomic.Bool
	id          uint64     // see directories.ID
	toRemove    []*segment // segments whose files are still to be removed, oldest first; guarded by namesMu
	oldSnaps    []zab.Zxid // snapshots whose files are still to be removed; guarded by namesMu

	// spareMu is held while the next segment is made or taken; lock it before mu.
	spareMu sync.Mutex
	spare   vfs.File    // the next segment, preallocated; nil if there is none; guarded by spareMu
	filled  atomic.Bool // spare is full of zeros

	mu        sync.Mutex
	err       error      // the error that ended the log; it stays (R20)
	fold      fold       // of everything appended
	segments  []*segment // oldest first, current last
	durable   position   // end of what is known to be on disk
	pending   pending
	snaps     []zab.Zxid // complete snapshots in SnapDir, ascending
	received  []zab.Zxid // those taken from others and not installed yet; not to be purged
	tempCount int        // numbers temporary files
}

// Open recovers the log in a directory and locks the directory. It returns a CorruptError for damage that a crash
// cannot have caused. When it returns, everything in State is durable (R19).
func Open(opts Options) (*Log, *Recovery, error) {
	opts.setDefaults()
	if opts.SegmentBytes <= 0 {
		opts.SegmentBytes = defaultSegmentBytes
	}
	if opts.PreallocBytes <= 0 {
		opts.PreallocBytes = opts.SegmentBytes
	}
	if opts.Server == 0 {
		return nil, nil, errors.New("log: open: server id 0 names nobody")
	}
	l := &Log{opts: opts, fs: opts.FS}
	rec, err := l.open()
	if err != nil {
		l.release()
		return nil, nil, err
	}
	return l, rec, nil
}

func (l *Log) open() (*Recovery, error) {
	for _, dir := range l.dirs() {
		if err := l.lockDir(dir); err != nil {
			return nil, err
		}
	}
	r := &recovery{log: l, Recovery: &Recovery{}}
	if err := r.run(); err != nil {
		return nil, err
	}
	return r.Recovery, nil
}

// dirs returns the directory, or both if there are two.
func (l *Log) dirs() []string {
	if l.opts.Dir == l.opts.SnapDir {
		return []string{l.opts.Dir}
	}
	return []string{l.opts.Dir, l.opts.SnapDir}
}

// lockDir makes a directory if it is missing and locks it.
func (l *Log) lockDir(dir string) error {
	if err := l.makeDir(dir); err != nil {
		return err
	}
	lock, err := l.fs.Lock(path.Join(dir, lockName))
	switch {
	case errors.Is(err, vfs.ErrLocked):
		return fmt.Errorf("log: directory %s: %w; stop the other server or give this one its own"+
			" directory", dir, err)
	case err != nil:
		return fmt.Errorf("log: directory %s: %w; make it writable for this user", dir, err)
	}
	l.locks = append(l.locks, lock)
	return nil
}

// makeDir makes a directory and its missing parents, with durable names: a file is lost if any name on its path is. Each
// level is durable before the next is made, so only the last one that exists may not be durable yet.
func (l *Log) makeDir(dir string) error {
	var missing []string
	there := dir
	for ; there != path.Dir(there); there = path.Dir(there) {
		if _, err := l.fs.List(there); !errors.Is(err, fs.ErrNotExist) {
			break
		}
		missing = append(missing, there)
	}
	// The parent may not be readable, or be on a file system that is read-only.
	if err := l.fs.SyncDir(path.Dir(there)); err != nil && !errors.Is(err, fs.ErrPermission) && !errors.Is(err, syscall.EROFS) {
		return fmt.Errorf("log: sync directory %s: %w", path.Dir(there), err)
	}
	for _, d := range slices.Backward(missing) {
		if err := l.fs.MkdirAll(d); err != nil {
			return fmt.Errorf("log: make directory %s: %w; make it writable for this user", d, err)
		}
		if err := l.fs.SyncDir(path.Dir(d)); err != nil {
			return fmt.Errorf("log: sync directory %s: %w", path.Dir(d), err)
		}
	}
	return nil
}

// Close makes everything appended durable, unless the log has failed, and unlocks the directory.
func (l *Log) Close() error {
	err := l.Sync()
	if err == nil {
		err = l.writeMark(true)
	}
	if err == nil {
		if err = l.writeDirectories(); isFull(err) {
			err = nil
		}
	}
	l.release()
	return err
}

// release closes all files and locks. Readers keep the files that they read.
func (l *Log) release() {
	l.mu.Lock()
	if l.err == nil {
		l.err = ErrClosed
	}
	for _, s := range l.segments {
		l.unref(s)
	}
	l.segments = nil
	l.mu.Unlock()
	if l.spare != nil {
		_ = l.spare.Close() // never written to
	}
	for _, lock := range l.locks {
		_ = lock.Close() // the process's end would do it too
	}
	l.locks = nil
}

// unref gives a reference to a segment back. The caller holds mu.
func (l *Log) unref(s *segment) {
	s.refs--
	if s.refs == 0 && s.file != nil {
		_ = s.file.Close() // what it held is durable or was never promised
	}
}

// Err returns the error that ended the log, nil while it works. A caller that can ignore the error of another method must
// check Err, too: a process without a log must stop (R20).
func (l *Log) Err() error {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.err
}

// fail ends the log. After a failed write or fsync the content of the disk is unknown, and a second fsync may succeed
// although data is lost (R20).
func (l *Log) fail(op, name string, err error) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.err == nil {
		l.err = fmt.Errorf("log: %s %s: %w", op, name, err)
	}
	return l.err
}

// diskError returns a FullError for a full disk and ends the log for any other error. Do not use it for an fsync, where
// every error is final.
func (l *Log) diskError(op, name string, err error) error {
	if isFull(err) {
		return optionalError(op, name, err)
	}
	return l.fail(op, name, err)
}

// Free returns how many bytes may still be written beside the log.
func (l *Log) Free() (uint64, error) {
	n, err := l.fs.Free(l.opts.Dir)
	if err != nil {
		return 0, fmt.Errorf("log: free space of %s: %w", l.opts.Dir, err)
	}
	return n, nil
}

// Horizon returns the zxid after which the log has every txn of the current history.
func (l *Log) Horizon() zab.Zxid {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.fold.branch.horizon
}

// Snapshots returns the zxids of the snapshots from which, with the log, the current history can
// be rebuilt, ascending. One that was received and is not installed yet is not among them.
func (l *Log) Snapshots() []zab.Zxid {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.usable()
}

// usable is Snapshots for callers that hold mu. It leaves out snapshots that are not in the history any more, after a
// truncation or an installation (R9).
func (l *Log) usable() []zab.Zxid {
	b := &l.fold.branch
	return slices.DeleteFunc(slices.Clone(l.snaps), func(z zab.Zxid) bool {
		return z < b.horizon || !b.history.Contains(z)
	})
}
