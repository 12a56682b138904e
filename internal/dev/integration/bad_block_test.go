package integration

import (
	"errors"
	"math/rand/v2"
	"path"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"quoll"
	"quoll/internal/data/datadir"
	"quoll/internal/data/startup"
	"quoll/log"
	"quoll/log/vfs"
	"quoll/transport/client"
	"quoll/transport/wire"
	"quoll/tree"
	"quoll/zab"
)

// flipBit corrupts a file of a running server.
func (e *ensemble) flipBit(i int, name string) {
	f, err := e.disks[i].OpenReadWrite(name)
	require.NoError(e.t, err)
	var b [1]byte
	_, err = f.ReadAt(b[:], 30_000)
	require.NoError(e.t, err)
	_, err = f.WriteAt([]byte{b[0] ^ 1}, 30_000)
	require.NoError(e.t, errors.Join(err, f.Sync(), f.Close()))
}

// One bit goes bad on the leader, and another server gets a new disk. That server rejoins, and the
// leader then restarts from its own files.
func TestBadBlockOnTheLeader(t *testing.T) {
	for _, c := range []struct {
		name      string
		segment   int64 // bytes
		snapCount int
	}{
		{"old segment", 256 << 10, 1e6},
		{"current segment", 16 << 20, 1e6},
		{"snapshot", 256 << 10, 2},
	} {
		t.Run(c.name, func(t *testing.T) {
			adjust := func(cfg *quoll.Config) {
				cfg.PreAllocSize, cfg.SnapCount, cfg.MemoryLimit = c.segment, c.snapCount, 256<<20
			}
			inEnsemble(t, 3, 0, adjust, func(e *ensemble) {
				t, leader, joiner := e.t, e.leader(), e.follower()
				writer := e.dial(client.Options{}, leader)
				value, random := make([]byte, 100_000), rand.NewChaCha8([32]byte{})
				write := func() {
					_, _ = random.Read(value)
					_, err := writer.Create(e.ctx, "/a", value, nil, wire.PersistentSequential)
					require.NoError(t, err)
					time.Sleep(50 * time.Millisecond)
				}
				for range 40 { // more than the leader keeps in memory
					write()
				}
				bad := path.Join("/data", log.SegmentName(1))
				for missing := c.name == "snapshot"; missing; { // until the last write has one
					write()
					bad = path.Join("/data", log.SnapshotName(zab.Zxid(e.status(leader).Zxid)))
					_, err := e.disks[leader].Stat(bad)
					missing = err != nil
				}
				e.flipBit(leader, bad)
				e.stop(joiner)
				e.disks[joiner] = vfs.NewMem()
				began := time.Now()
				e.start(joiner)
				e.settle()
				require.Less(t, time.Since(began), 10*time.Second)
				require.Equal(t, leader, e.leader())
				got := e.numbers(leader)
				require.Equal(t, []float64{1, 1, 0},
					[]float64{got["quoll_bad_checksums_total"], got["quoll_repairs_total"], got["quoll_corrupt_files"]})

				e.powerLoss(leader, 1)
				e.start(leader)
				e.settle()
				events := startup.Events(log.Options{FS: e.disks[leader], Dir: "/data"})
				require.Len(t, events, 1, "the restart found nothing to quarantine")
				require.Equal(t, startup.Repaired, events[0].Reason)
				_, err := e.disks[leader].Stat(path.Join(events[0].Dir, path.Base(bad)))
				require.NoError(t, err)
			})
		})
	}
}

// A backup that meets a bad block says so and starts the repair, which a standalone server survives
// with all its data.
func TestBackupFindsBadBlock(t *testing.T) {
	inEnsemble(t, 1, 0, withSuperUser, func(e *ensemble) {
		t := e.t
		_, err := e.dial(client.Options{}, 0).Create(e.ctx, "/a", make([]byte, 100_000), nil, persistent)
		require.NoError(t, err)
		take := func() (*tree.Tree, error) {
			conn, failure := e.net.Host("operator").Dial(e.ctx, host(0)+":2181")
			require.NoError(t, failure)
			defer conn.Close()
			return datadir.Receive(e.ctx, conn, superUser)
		}
		e.flipBit(0, path.Join("/data", log.SegmentName(1)))
		_, err = take()
		require.ErrorContains(t, err, "log.0000000001 is corrupt")
		e.await("the alarm", func() bool { return e.numbers(0)["quoll_corrupt_files"] == 1 })
		e.await("the repair", func() bool { return e.numbers(0)["quoll_repairs_total"] == 1 })
		e.powerLoss(0, 1)
		e.start(0)
		e.awaitServing()
		saved, err := take()
		require.NoError(t, err)
		_, found := saved.Lookup([]byte("/a"))
		require.True(t, found)
	})
}
