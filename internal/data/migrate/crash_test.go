//go:build linux

package migrate_test

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/require"

	"quoll/internal/data/datadir"
	"quoll/internal/data/migrate"
	"quoll/internal/data/startup"
	"quoll/log"
	"quoll/log/datafiles"
	"quoll/log/vfs"
	"quoll/zab"
)

// moves has a host for each direction and outcome. arrange returns it, ready to move.
var moves = []struct {
	name    string
	in      bool
	outcome migrate.Outcome
	arrange func(e *ensemble) *node
	want    string // the host's state afterwards
}{
	{"first move in", true, migrate.Converted, func(e *ensemble) *node { return e.nodes[0] }, "Quoll: accepted 1, current 1, 0x10100000003"},
	{"out after Quoll has served", false, migrate.Converted, onQuoll, "ZooKeeper: accepted 767, current 767, 0x20000000002"},
	{"out before Quoll has served", false, migrate.Undone, func(e *ensemble) *node {
		e.nodes[0].mustMove(true, migrate.Converted)
		e.quollEpoch(e.nodes[:1], false, 0)
		return e.nodes[0]
	}, "ZooKeeper: accepted 1, current 1, 0x100000002"},
	{"out after a promise", false, migrate.Undone, func(e *ensemble) *node {
		n := e.nodes[0]
		n.mustMove(true, migrate.Converted)
		l, _, err := log.Open(log.Options{FS: noSync{vfs.OS()}, SnapDir: n.DataDir, Dir: n.LogDir, Server: 1, SegmentBytes: 64 << 10})
		require.NoError(e.t, err)
		require.NoError(e.t, l.Append([]zab.Record{{Kind: zab.RecordAcceptedEpoch, Epoch: 2}}))
		require.NoError(e.t, l.Sync())
		require.NoError(e.t, l.Close())
		return n
	}, "ZooKeeper: accepted 767, current 1, 0x100000002"},
	{"in before ZooKeeper has served", true, migrate.Undone, backOnZooKeeper(767, 767), "Quoll: accepted 2, current 2, 0x20000000002"},
	{"in after a promise", true, migrate.Undone, backOnZooKeeper(768, 767), "Quoll: accepted 4, current 2, 0x20000000002"},
	{"in after ZooKeeper has served", true, migrate.Converted, backOnZooKeeper(768, 768), "Quoll: accepted 4, current 3, 0x3fff0000003"},
	{"in with corrupt files", true, migrate.Emptied, func(e *ensemble) *node {
		return corrupt(e.nodes[0], e.nodes[0].ZooKeeper[0]+"/version-2/snapshot.*")
	}, "Quoll: no vote"},
	{"out with corrupt files", false, migrate.Emptied, func(e *ensemble) *node {
		return corrupt(onQuoll(e), e.nodes[0].DataDir+"/snapshot.*")
	}, "ZooKeeper: accepted 0, current 0, 0x0"},
}

// onQuoll moves all hosts in. Quoll then logs its membership and one session.
func onQuoll(e *ensemble) *node {
	for _, n := range e.nodes {
		n.mustMove(true, migrate.Converted)
	}
	require.True(e.t, e.quollEpoch(e.nodes, false, 0))
	return e.nodes[0]
}

func backOnZooKeeper(accepted, current uint32) func(*ensemble) *node {
	return func(e *ensemble) *node {
		n := onQuoll(e)
		n.mustMove(false, migrate.Converted)
		z := n.loadZooKeeper()
		z.accepted, z.current = accepted, current
		n.saveZooKeeper(z)
		return n
	}
}

func corrupt(n *node, pattern string) *node {
	names, err := filepath.Glob(pattern)
	require.NoError(n.t, err)
	require.NotEmpty(n.t, names)
	for _, name := range names {
		require.NoError(n.t, os.Truncate(name, 60))
	}
	m, _ := n.Record()
	_, err = n.move(m == nil, 0)
	require.ErrorIs(n.t, err, migrate.ErrNoVote)
	n.WithoutData = true
	return n
}

// state describes the vote and the promise of the system that can start.
func (n *node) state() string {
	if n.zooKeeperCanStart() {
		z := n.loadZooKeeper()
		return fmt.Sprintf("ZooKeeper: accepted %d, current %d, %#x", z.accepted, z.current, z.last)
	}
	view, err := datadir.Copy(datadir.Place{Dir: n.DataDir, LogDir: n.LogDir})
	if err != nil {
		require.FileExists(n.t, filepath.Join(n.DataDir, datafiles.Silent))
		return "Quoll: no vote"
	}
	defer view.Close()
	data, err := startup.OpenLog(n.t.Context(), startup.Options{
		Log: log.Options{FS: view, SnapDir: n.DataDir, Dir: n.LogDir, Server: zab.ServerID(n.id), SegmentBytes: 64 << 10}, Peers: true,
	})
	require.NoError(n.t, err)
	defer data.Log.Close()
	st := data.Recovery.State
	require.False(n.t, st.Silent)
	return fmt.Sprintf("Quoll: accepted %d, current %d, %#x", st.AcceptedEpoch, st.CurrentEpoch, uint64(st.History.Last()))
}

// After a crash at any step, repeating the command gives the result of an uninterrupted one. So does
// turning back first, as long as neither system runs in between.
func TestCrashAtEveryStep(t *testing.T) {
	if testing.Short() {
		t.Skip("repeats each move about a hundred times")
	}
	for i, c := range moves {
		for layout := range 3 {
			if *seeds == 0 && layout != i%3 {
				continue
			}
			t.Run(fmt.Sprint(c.name, "/", layout), func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					n := c.arrange(newEnsemble(t, layout, 3))
					saved := t.TempDir()
					require.NoError(t, os.CopyFS(saved, os.DirFS(n.top)))
					for step, done := 2, false; !done; step++ {
						require.NoError(t, os.RemoveAll(n.top))
						require.NoError(t, os.CopyFS(n.top, os.DirFS(saved)))
						outcome, err := n.move(c.in, step/2)
						if done = err == nil; done {
							require.Equal(t, c.outcome, outcome)
						} else {
							require.ErrorIs(t, err, vfs.ErrStopped)
						}
						if m, _ := n.Record(); step%2 == 1 && m != nil {
							_, err = n.move(!c.in, 0)
							require.NoError(t, err, "turning back after step %d", step/2)
						}
						_, err = n.move(c.in, 0)
						require.NoError(t, err, "repeating after step %d", step/2)
						require.Equal(t, c.want, n.state(), "after step %d", step/2)
					}
				})
			})
		}
	}
}
