package migrate_test

import (
	"fmt"
	"os"
	"testing"

	"github.com/stretchr/testify/require"

	"quoll/internal/data/datadir"
	"quoll/internal/data/restore"
	"quoll/internal/data/source"
	"quoll/internal/data/startup"
	"quoll/internal/data/zkdata"
	"quoll/internal/data/zkexport"
	"quoll/log"
	"quoll/log/vfs"
	"quoll/transport/wire"
)

// BenchmarkPause does what takes time while writes are paused: it converts a ZooKeeper snapshot, and
// loads the result on the leader and on a follower.
func BenchmarkPause(b *testing.B) {
	const parents, znodes = 16, 200_000
	from, acl, dir := zkdata.New(), wire.AppendACLs(nil, wire.OpenACL), b.TempDir()
	for i := range parents + znodes {
		path := fmt.Appendf(nil, "/%d", i%parents)
		if i >= parents {
			path = fmt.Appendf(path, "/znode-%d", i)
		}
		op := zkdata.Op{Type: zkdata.TypeCreate, Path: path, Data: make([]byte, 100), ACL: acl, Creates: -1}
		txn := zkdata.Txn{Zxid: zkdata.Zxid(1<<32 + i + 1), TimeMs: int64(i / 8), Type: op.Type, Ops: []zkdata.Op{op}}
		require.NoError(b, from.Apply(&txn))
	}
	t, err := restore.FromZooKeeper(from)
	require.NoError(b, err)
	export, err := zkexport.Prepare(t, zkexport.Target{})
	require.NoError(b, err)
	require.NoError(b, export.Write(vfs.OS(), dir, 1, 1))
	files, err := zkdata.Find(dir, dir)
	require.NoError(b, err)
	for b.Loop() {
		from, _, err = zkdata.Load(b.Context(), files, zkdata.LoadOptions{})
		require.NoError(b, err)
		o, origin := log.Options{FS: vfs.OS(), SnapDir: dir + "/quoll"}, startup.Import{Last: from.Last}
		require.NoError(b, startup.InstallConverted(b.Context(), o, origin.Seed(), source.ContentOf(from), restore.Znodes(from.Unsorted())))
		for range 2 {
			_, err = datadir.ReadBackup(o.FS, o.SnapDir+"/"+log.SnapshotName(origin.Position()))
			require.NoError(b, err)
		}
		require.NoError(b, os.RemoveAll(o.SnapDir))
	}
}
