//go:build linux

package migrate_test

import (
	"os"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/require"

	"quoll/internal/data/migrate"
	"quoll/internal/data/zkexport"
	"quoll/log"
	"quoll/log/vfs"
	"quoll/tree"
	"quoll/zab"
	"quoll/zab/membership"
)

// small is a disk with little free space.
type small struct{ vfs.FS }

func (small) Free(string) (uint64, error) { return 1 << 20, nil }

// A full disk leaves the host on the system that it was on, whether that is known beforehand or not.
func TestFullDisk(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		e := newEnsemble(t, 0, 3)
		n := e.nodes[0]
		fillsUp := vfs.NewFault(noSync{vfs.OS()}, func(op vfs.Op) vfs.Effect {
			if op.Kind == vfs.OpWrite && (strings.Contains(op.Name, "seed") || strings.Contains(op.Name, "snapshot.")) {
				return vfs.Effect{Err: vfs.ErrFull}
			}
			return vfs.Effect{}
		})
		for _, in := range []bool{true, false} {
			before := n.state()
			for message, full := range map[string]vfs.FS{"free some space": small{vfs.OS()}, "no space left": fillsUp} {
				h := n.Host
				h.Disk = migrate.OS{FS: full}
				var err error
				if in {
					plan, failed := h.PlanIn(t.Context())
					require.NoError(t, failed)
					err = plan.Apply(t.Context())
				} else {
					_, err = h.Out(zkexport.Target{})
				}
				require.ErrorContains(t, err, message)
				require.Equal(t, before, n.state())
				require.NoDirExists(t, n.ZooKeeper[0]+"/version-2.sealed.2")
			}
			if in {
				onQuoll(e)
			}
		}
	})
}

// A ZooKeeper that could not be detected, as in another container, writes after its files were read.
func TestFilesThatChangeAreConvertedAgain(t *testing.T) {
	n := newNodes(t, 3, 0)[0]
	plan, err := n.PlanIn(t.Context())
	require.NoError(t, err)
	z := n.loadZooKeeper()
	z.last++
	n.saveZooKeeper(z)
	require.ErrorContains(t, plan.Apply(t.Context()), "changed while they were converted")
	require.False(t, n.quollCanStart())
	n.Disk = newDisk(t, 0)
	require.ErrorContains(t, plan.Apply(t.Context()), "another quoll migrate has run")
	n.mustMove(true, migrate.Converted)
	require.Equal(t, "Quoll: accepted 1, current 1, 0x10100000004", n.state())
}

func TestOutRefuses(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		e := newEnsemble(t, 0, 3)
		n := onQuoll(e)
		refuses := func(message string, change func(*migrate.Host)) {
			h := n.Host
			change(&h)
			_, err := h.Out(zkexport.Target{})
			require.ErrorContains(t, err, message)
			require.True(t, n.quollCanStart())
			require.False(t, n.zooKeeperCanStart())
		}
		refuses("each host must convert its own data", func(h *migrate.Host) { h.MyID = "2" })
		refuses("make them agree", func(h *migrate.Host) { h.Voters += " server.4" })
		refuses("moved from the ZooKeeper in "+n.ZooKeeper[0], func(h *migrate.Host) { h.ZooKeeper = []string{t.TempDir()} })
		refuses("is not sealed", func(h *migrate.Host) {
			h.ZooKeeper = []string{h.ZooKeeper[0], t.TempDir()}
			require.NoError(t, os.Mkdir(h.ZooKeeper[1]+"/version-2", 0o755))
		})
		refuses("has no record of it", func(h *migrate.Host) { h.DataDir = t.TempDir() })

		l, found, err := log.Open(log.Options{FS: noSync{vfs.OS()}, SnapDir: n.DataDir, Dir: n.LogDir, Server: 1, SegmentBytes: 64 << 10})
		require.NoError(t, err)
		z := found.State.History.Last() + 1
		servers := []membership.Server{{ID: 1, Address: "a:1:2"}, {ID: 2, Address: "b:1:2"}, {ID: 3, Address: "c:1:2"}}
		joint := membership.List{Servers: servers, Old: &membership.List{Servers: servers[:2]}, HistoryID: 1, Version: z}
		txn := tree.NewPending(tree.New(tree.Options{})).AppendMembership(joint.Append(nil), zab.RequestID{}, z, 0, nil)
		require.NoError(t, l.Append([]zab.Record{{Kind: zab.RecordTxn, Zxid: z, Data: txn}}))
		require.NoError(t, l.Sync())
		require.NoError(t, l.Close())
		refuses("a reconfiguration is in progress", func(*migrate.Host) {})
	})
}
