package integration

import (
	"io/fs"
	"math/rand/v2"
	"path"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"quoll"
	"quoll/internal/data/startup"
	"quoll/internal/server"
	"quoll/log"
	"quoll/log/vfs"
	"quoll/transport/client"
	"quoll/transport/fourletter"
	"quoll/transport/wire"
	"quoll/zab"
)

// failingLeader is an ensemble of three whose leader has a snapshot of all that it has applied, and
// more log than it keeps in memory.
type failingLeader struct {
	*ensemble
	leader   int
	snapshot string // path of the newest

	unreadable  atomic.Pointer[string] // reads of this file fail, until it is replaced
	openErr     atomic.Pointer[error]  // of opening any snapshot
	noSnapshots atomic.Bool            // none can be written
}

func withFailingLeader(t *testing.T, purge bool, test func(*failingLeader), more ...func(*quoll.Config)) {
	f := new(failingLeader)
	var faulty atomic.Int64 // the ID of the server that the faults apply to
	adjust := func(cfg *quoll.Config) {
		cfg.PreAllocSize, cfg.SnapCount, cfg.MemoryLimit = 256<<10, 2, 256<<20
		if !purge {
			cfg.PurgeInterval = -1
		}
		for _, adjust := range more {
			adjust(cfg)
		}
		id := int64(cfg.MyID)
		cfg.FS = vfs.NewFault(cfg.FS, func(op vfs.Op) (e vfs.Effect) {
			if faulty.Load() == id {
				e.Err = f.failure(op)
			}
			return e
		})
	}
	inEnsemble(t, 3, 0, adjust, func(e *ensemble) {
		f.ensemble, f.leader = e, e.leader()
		faulty.Store(int64(f.leader + 1))
		writer := e.dial(client.Options{}, f.leader)
		_, err := writer.Create(e.ctx, "/a", nil, nil, persistent)
		require.NoError(e.t, err)
		value, random := make([]byte, 200_000), rand.NewChaCha8([32]byte{})
		for n := 0; n < 40 || err != nil; n++ {
			_, _ = random.Read(value)
			_, err = writer.SetData(e.ctx, "/a", value, wire.AnyVersion)
			require.NoError(e.t, err)
			time.Sleep(50 * time.Millisecond)
			f.snapshot = path.Join("/data", log.SnapshotName(zab.Zxid(e.status(f.leader).Zxid)))
			_, err = e.disks[f.leader].Stat(f.snapshot)
		}
		test(f)
	})
}

func (f *failingLeader) failure(op vfs.Op) error {
	bad, snapshot := f.unreadable.Load(), strings.Contains(op.Name, "snapshot.")
	switch openErr := f.openErr.Load(); {
	case bad != nil && *bad == op.Name && op.Kind == vfs.OpRead:
		return syscall.EIO
	case bad != nil && *bad == op.Name && op.Kind == vfs.OpRename:
		f.unreadable.Store(nil)
	case snapshot && op.Kind == vfs.OpOpen && openErr != nil:
		return *openErr
	case snapshot && op.Kind == vfs.OpCreate && f.noSnapshots.Load():
		return vfs.ErrFull
	}
	return nil
}

// replaceDisk starts a follower on an empty disk.
func (f *failingLeader) replaceDisk() {
	joiner := f.follower()
	f.stop(joiner)
	f.disks[joiner] = vfs.NewMem()
	f.start(joiner)
}

// requireRejoins waits for all servers to serve under the same leader.
func (f *failingLeader) requireRejoins() {
	began := time.Now()
	f.settle()
	require.Less(f.t, time.Since(began), 5*time.Second)
	require.Equal(f.t, f.leader, f.ensemble.leader())
}

func (f *failingLeader) requireCounts(alarms, repairs, corrupt float64) {
	got := f.numbers(f.leader)
	require.Equal(f.t, []float64{alarms, repairs, corrupt},
		[]float64{got["quoll_bad_checksums_total"], got["quoll_repairs_total"], got["quoll_corrupt_files"]})
}

// keepsBadSnapshot reports whether the unreadable snapshot has been neither replaced nor removed.
func (f *failingLeader) keepsBadSnapshot() bool {
	_, err := f.disks[f.leader].Stat(f.snapshot)
	return err == nil && f.unreadable.Load() != nil
}

var snapshotLosses = map[string]func(*failingLeader){
	"unreadable": func(f *failingLeader) { f.unreadable.Store(&f.snapshot) },
	"deleted":    func(f *failingLeader) { require.NoError(f.t, f.disks[f.leader].Remove(f.snapshot)) },
}

func TestLeaderReplacesALostSnapshot(t *testing.T) {
	for name, lose := range snapshotLosses {
		t.Run(name, func(t *testing.T) {
			withFailingLeader(t, true, func(f *failingLeader) {
				lose(f)
				f.replaceDisk()
				f.requireRejoins()
				f.requireCounts(1, 1, 0)
				files, err := log.SnapshotFiles(f.disks[f.leader], "/data")
				require.NoError(f.t, err)
				require.Greater(f.t, slices.Max(files), f.snapshot, "the joiner's fence is a later transaction")
				_, err = log.CheckSnapshotFile(f.disks[f.leader], slices.Max(files))
				require.NoError(f.t, err)
				require.False(f.t, f.keepsBadSnapshot())
			})
		})
	}
}

// While it cannot write a snapshot, a leader syncs from what it has left, and names the bad file.
func TestLeaderSyncsAroundALostSnapshot(t *testing.T) {
	for name, c := range map[string]struct {
		loss          string
		purge, oldest bool // oldest: all other snapshots are gone too
	}{
		"older snapshot":      {"unreadable", true, false},
		"snapshot is deleted": {"deleted", true, false},
		"log":                 {"deleted", false, true},
	} {
		t.Run(name, func(t *testing.T) {
			withFailingLeader(t, c.purge, func(f *failingLeader) {
				f.noSnapshots.Store(true)
				snapshotLosses[c.loss](f)
				files, err := log.SnapshotFiles(f.disks[f.leader], "/data")
				require.NoError(f.t, err)
				for _, file := range files {
					if c.oldest {
						require.NoError(f.t, f.disks[f.leader].Remove(file))
					}
				}
				f.replaceDisk()
				f.requireRejoins()
				f.requireCounts(1, 0, 1)
				require.Equal(f.t, []string{f.snapshot}, fourletter.ReadDiag(f.asks(f.leader, "diag")).CorruptFiles)
				require.Empty(f.t, startup.Events(log.Options{FS: f.disks[f.leader], Dir: "/data"}))

				f.noSnapshots.Store(false)
				f.await("the repair", func() bool { return f.numbers(f.leader)["quoll_corrupt_files"] == 0 })
				require.Empty(f.t, fourletter.ReadDiag(f.asks(f.leader, "diag")).CorruptFiles)
			})
		})
	}
}

// A stop retries a repair at once. The wait for it comes out of the followers' share, not the drain's.
func TestStopWaitsForARepair(t *testing.T) {
	for name, c := range map[string]struct {
		diskFull, behind bool
		elapsed          time.Duration
	}{
		"repaired":            {},
		"disk stays full":     {diskFull: true, elapsed: 3 * time.Second},
		"and a follower lags": {diskFull: true, behind: true, elapsed: 4 * time.Second},
	} {
		t.Run(name, func(t *testing.T) {
			withFailingLeader(t, true, func(f *failingLeader) {
				f.noSnapshots.Store(true)
				snapshotLosses["unreadable"](f)
				f.replaceDisk()
				f.requireRejoins()
				f.requireCounts(1, 0, 1)
				if c.behind {
					f.net.Block(host(f.follower()), host(f.leader))
					_, err := f.dial(client.Options{}, f.leader).Exists(f.ctx, "/")
					require.NoError(f.t, err)
				}

				f.noSnapshots.Store(c.diskFull)
				require.InDelta(f.t, c.elapsed, f.shutdown(f.ctx, f.leader), float64(600*time.Millisecond))
				require.Equal(f.t, c.diskFull, f.keepsBadSnapshot())
			}, func(cfg *quoll.Config) { cfg.SyncLimit = 50 })
		})
	}
}

// A follower lacks transactions from a segment that the leader can neither read nor replace. It
// gets the snapshot that exists.
func TestLeaderSyncsAroundAnUnreadableSegment(t *testing.T) {
	withFailingLeader(t, false, func(f *failingLeader) {
		behind, writer := f.follower(), f.dial(client.Options{}, f.leader)
		f.settle()
		f.stop(behind)
		for n := range 24 { // more than the leader keeps in memory, and less than the tree
			_, err := writer.Create(f.ctx, "/b", make([]byte, 200_000), nil, wire.PersistentSequential)
			require.NoError(f.t, err)
			time.Sleep(50 * time.Millisecond)
			if n == 3 {
				segments, _ := log.Segments(f.disks[f.leader], "/data")
				f.unreadable.Store(&segments[len(segments)-2])
			}
		}
		f.noSnapshots.Store(true)
		f.start(behind)
		f.requireRejoins()
		f.requireCounts(1, 0, 1)
	})
}

func TestLackOfDescriptorsIsOnlyRetried(t *testing.T) {
	withFailingLeader(t, true, func(f *failingLeader) {
		var err error = &fs.PathError{Op: "open", Err: syscall.EMFILE}
		f.openErr.Store(&err)
		f.replaceDisk()
		time.Sleep(5 * time.Second)
		f.openErr.Store(nil)
		f.requireRejoins()
		f.requireCounts(0, 0, 0)
		require.Zero(f.t, f.numbers(f.leader)["quoll_scrub_errors_total"])
	})
}

// The volume may come back, so a start that cannot read a file that it needs changes nothing.
func TestReadErrorAtStartupMovesNothing(t *testing.T) {
	withFailingLeader(t, true, func(f *failingLeader) {
		f.stop(f.leader)
		disk := f.disks[f.leader]
		segments, err := log.Segments(disk, "/data")
		require.NoError(f.t, err)
		snapshots, err := log.SnapshotFiles(disk, "/data")
		require.NoError(f.t, err)
		before := usedFiles(f.t, disk)
		for _, name := range []string{snapshots[len(snapshots)-1], segments[0]} {
			f.unreadable.Store(&name)
			cfg := quoll.Config{DataDir: "/data", MyID: zab.ServerID(f.leader + 1), Servers: f.specs, FS: disk}
			cfg.ClientAddress, cfg.Network = host(f.leader)+":2181", f.net.Host(host(f.leader))
			f.adjust(&cfg)
			_, err = server.Start(f.ctx, cfg)
			require.ErrorIs(f.t, err, syscall.EIO)
			require.Equal(f.t, before, usedFiles(f.t, disk))
		}
	})
}

// usedFiles lists the data directory, except for a segment that was prepared and never written to.
// Every start removes that.
func usedFiles(t *testing.T, disk vfs.FS) []string {
	names, err := disk.List("/data")
	require.NoError(t, err)
	return slices.DeleteFunc(names, func(name string) bool {
		if !strings.HasPrefix(name, "log.") {
			return false
		}
		file, failed := disk.Open(path.Join("/data", name))
		require.NoError(t, failed)
		defer func() { require.NoError(t, file.Close()) }()
		var header [64]byte
		_, _ = file.ReadAt(header[:], 0) // a shorter file leaves zeros
		return header == [64]byte{}
	})
}
