package migrate

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path"
	"reflect"
	"slices"
	"strings"

	"quoll/internal/data/layout"
	"quoll/internal/data/startup"
	"quoll/log"
	"quoll/log/datafiles"
	"quoll/log/vfs"
)

// Host describes one server's directories and identity, under both ZooKeeper and Quoll.
type Host struct {
	Disk Disk
	// ZooKeeper holds ZooKeeper's dataDir, followed by its dataLogDir if that is another one.
	ZooKeeper []string
	// DataDir and LogDir are Quoll's. They may be ZooKeeper's too.
	DataDir, LogDir string
	// Voters are those of ZooKeeper's configuration; see startup.VotersOf.
	Voters string
	// MyID is the number in ZooKeeper's myid file. It is empty for a standalone server.
	MyID string
	// WithoutData lets a host whose data is missing or corrupt move without it.
	WithoutData bool
	// DryRun makes Out only report what it would do. Quoll may be running.
	DryRun bool
}

// Outcome says how a host has moved.
type Outcome uint8

// The outcomes.
const (
	Unchanged  Outcome = iota // the move had already been committed
	Converted                 // the data was converted
	Undone                    // the host returned to its sealed files
	Emptied                   // the host moved without data
	NeverMoved                // there is nothing to move back
)

// ErrNoVote reports that a host's data is missing or corrupt, so that it can only move WithoutData.
var ErrNoVote = errors.New("this host has no usable data")

func noVote(err error) error { return fmt.Errorf("%w: %w", ErrNoVote, err) }

// acceptsLoss reports whether the host may move without data after err.
func (h *Host) acceptsLoss(err error) bool {
	return errors.Is(err, ErrNoVote) && h.WithoutData && startup.SeveralVoters(h.Voters)
}

// CheckPaths refuses directories that were evidently mixed up.
func (h *Host) CheckPaths() error {
	if _, err := os.Lstat(path.Join(h.DataDir, liveName)); err == nil && isAbsent(path.Join(h.ZooKeeper[0], liveName)) {
		return fmt.Errorf("ZooKeeper's version-2 is in %s, not in %s: the two arguments seem to be swapped; "+
			"name the system that you are leaving first", h.DataDir, h.ZooKeeper[0])
	}
	for _, dir := range h.ZooKeeper {
		for _, ours := range h.directories() {
			if strings.HasPrefix(path.Base(ours), liveName) && layout.Same(vfs.OS(), path.Dir(ours), dir) {
				return fmt.Errorf("%s holds ZooKeeper's own files: name %s, or another directory", ours, dir)
			}
		}
	}
	return nil
}

// directories returns Quoll's directories.
func (h *Host) directories() []string { return slices.Compact([]string{h.DataDir, h.LogDir}) }

// Record returns the record of the last move, or nil.
func (h *Host) Record() (*startup.Migration, error) { return startup.ReadMigration(h.Disk, h.DataDir) }

// checkRecorded refuses a seal of which Quoll's directory has no record. Neither that directory nor
// the sealed files then hold what this host has promised and acknowledged.
func (h *Host) checkRecorded(m *startup.Migration) error {
	if m == nil && h.Sealed() {
		return noVote(fmt.Errorf("ZooKeeper is sealed, so this host has moved before, but %s has no record of it: "+
			"name the Quoll directory that it moved to", h.DataDir))
	}
	return nil
}

// options locate Quoll's data for a caller that holds the lock.
func (h *Host) options() log.Options {
	return log.Options{FS: lockHeld{h.Disk}, SnapDir: h.DataDir, Dir: h.LogDir}
}

// lockHeld is a file system whose locks the caller already holds.
type lockHeld struct{ vfs.FS }

func (lockHeld) Lock(string) (io.Closer, error) { return io.NopCloser(nil), nil }

// lock keeps Quoll and other moves out of the directories. It fails if the record is no longer m.
func (h *Host) lock(m *startup.Migration) (unlock func(), err error) {
	unlock, err = startup.Lock(log.Options{FS: h.Disk, SnapDir: h.DataDir, Dir: h.LogDir})
	if errors.Is(err, vfs.ErrLocked) {
		return nil, fmt.Errorf("%s is %w: stop Quoll on this host first", h.DataDir, vfs.ErrLocked)
	} else if err != nil {
		return nil, err
	}
	now, err := h.Record()
	if err == nil && !reflect.DeepEqual(now, m) {
		err = errors.New("another quoll migrate has run in the meantime: run this one again")
	}
	if err != nil {
		unlock()
		return nil, err
	}
	return unlock, nil
}

// snapshotBytes estimates the size of a znode in either system's snapshots.
func snapshotBytes(name, data []byte) int64 { return int64(len(name)+len(data)) + 80 }

// nearest returns dir, or the closest directory above it that exists.
func nearest(dir string) string {
	for isAbsent(dir) && dir != path.Dir(dir) {
		dir = path.Dir(dir)
	}
	return dir
}

// checkSpace returns an error unless dir, which need not exist yet, has space for a snapshot of
// this size and for a new log.
func (h *Host) checkSpace(dir string, snapshot int64) error {
	const firstLog = 32 << 20
	need := uint64(snapshot) + firstLog
	free, err := h.Disk.Free(nearest(dir))
	if err == nil && free < need {
		err = fmt.Errorf("the disk of %s has %d MiB free, and the converted data needs about %d MiB: free some space", dir, free>>20, need>>20+1)
	}
	return err
}

// Finish makes the server in dataDir give new sessions random passwords again. It may be running.
func Finish(disk vfs.FS, dataDir, logDir string) error {
	switch m, err := startup.ReadMigration(disk, dataDir); {
	case err != nil:
		return err
	case m == nil:
		if holds, failed := startup.HoldsData(log.Options{FS: disk, SnapDir: dataDir, Dir: logDir}); holds || failed != nil {
			return failed // a new server, or a replaced disk, has had random passwords all along
		}
		return fmt.Errorf("%s has no migration to finish: name Quoll's zoo.cfg or dataDir, the second argument of `quoll migrate in`", dataDir)
	case !m.Serves:
		return fmt.Errorf("%s is sealed, because this host has moved back to ZooKeeper or its move is incomplete: run `quoll migrate in` first", dataDir)
	}
	if err := disk.Remove(path.Join(dataDir, datafiles.DerivedPasswords)); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return disk.SyncDir(dataDir)
}
