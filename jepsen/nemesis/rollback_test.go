package nemesis

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
)

// writingEnsemble is an ensemble in which time is writes: each running server has the latest one in the
// name of a file.
type writingEnsemble struct {
	*ensemble
	t      *testing.T
	writes int
}

func (e *writingEnsemble) write() int {
	e.writes++
	for s, dir := range e.dirs {
		if e.up[s] && !e.paused[s] {
			require.NoError(e.t, os.RemoveAll(filepath.Join(dir, "state")))
			require.NoError(e.t, os.MkdirAll(filepath.Join(dir, "state", fmt.Sprint(e.writes)), 0o700))
		}
	}
	return e.writes
}

func (e *writingEnsemble) latest(server int) (n int) {
	entries, err := os.ReadDir(filepath.Join(e.dirs[server], "state"))
	require.NoError(e.t, err)
	require.Len(e.t, entries, 1, "no file that is newer than the image remains")
	_, err = fmt.Sscan(entries[0].Name(), &n)
	require.NoError(e.t, err)
	return n
}

// One disk returns to its image. Twice in three times, it then forms a majority that lacks writes.
func TestDiskRollback(t *testing.T) {
	for _, size := range []int{3, 5} {
		synctest.Test(t, func(t *testing.T) {
			e := &writingEnsemble{ensemble: newEnsemble(t, size), t: t}
			n, err := New(e, Options{Kinds: []string{DiskRollback}, Seed: uint64(size), Writes: e.write})
			require.NoError(t, err)
			for round := range 6 {
				imaged := e.write()
				a := &attack{Nemesis: n, ctx: t.Context()}
				undo, err := diskRollback(a)
				require.NoError(t, err)
				require.Empty(t, a.unconfirmed)
				require.Len(t, a.victims, 1)

				running, complete := 0, 0
				for s := range size {
					require.Equal(t, s == a.victims[0]-1, e.latest(s) == imaged, "only the victim is rolled back")
					if e.up[s] {
						running++
					}
					if e.up[s] && e.latest(s) == e.writes {
						complete++
					}
				}
				want := [2]int{size/2 + 1, 0}
				if round%3 == 2 {
					want = [2]int{size, size - 1}
				}
				require.Equal(t, want, [2]int{running, complete})
				require.NoError(t, undo())
				require.NoError(t, e.AwaitServing(t.Context()))
			}
			images, _ := filepath.Glob(filepath.Join(filepath.Dir(e.dirs[0]), "image-*"))
			require.Empty(t, images)
		})
	}
}

// While a rolled-back server lags, no other disk suffers, although all servers pass their probes.
func TestRollbackWaitsForTheLastVictim(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		e, caughtUp := newEnsemble(t, 3), time.Now().Add(5*time.Minute)
		var asked []int
		n, err := New(e, Options{
			Kinds: []string{DiskRollback, "wipe"}, First: []string{DiskRollback}, Seed: 1,
			CaughtUp: func(_ context.Context, server int) bool {
				asked = append(asked, server+1)
				return time.Now().After(caughtUp)
			},
		})
		require.NoError(t, err)
		ctx, cancel := context.WithTimeout(t.Context(), 5*time.Minute+10*time.Second)
		defer cancel()
		require.NoError(t, n.Run(ctx))
		faults := n.Faults()
		require.Equal(t, DiskRollback, faults[0].Kind)
		require.Equal(t, faults[0].Servers[0], asked[0])
		require.Greater(t, len(faults), 1)
		require.False(t, slices.ContainsFunc(faults[1:], func(f Fault) bool { return f.From.Before(caughtUp) }))
	})
}

// A rollback that loses nothing does not count.
func TestRollbackNeedsWrites(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		e := newEnsemble(t, 3)
		n, err := New(e, Options{Kinds: []string{DiskRollback}, Writes: func() int { return 0 }})
		require.NoError(t, err)
		_, err = diskRollback(&attack{Nemesis: n, ctx: t.Context()})
		require.ErrorContains(t, err, "too few writes")
		require.NoError(t, e.AwaitServing(t.Context()))
	})
}
