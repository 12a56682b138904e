package datacmd

import (
	"bytes"
	"context"
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"quoll"
	"quoll/cmd/internal/cli"
	"quoll/cmd/internal/clitest"
	"quoll/internal/data/datadir"
	"quoll/internal/data/restore"
	"quoll/internal/data/source"
	"quoll/internal/data/startup"
	"quoll/internal/data/zkdata"
	"quoll/log"
	"quoll/log/vfs"
	"quoll/transport/client"
	"quoll/tree"
)

// realData is what a ZooKeeper 3.9.5 left behind.
const realData = "../../../internal/data/zkdata/testdata/3.9.5-12"

// zooKeeper returns a dataDir as a ZooKeeper has it.
func zooKeeper(t *testing.T) string {
	dir := t.TempDir()
	require.NoError(t, os.CopyFS(filepath.Join(dir, "version-2"), os.DirFS(realData)))
	require.NoError(t, os.WriteFile(filepath.Join(dir, "myid"), []byte("7\n"), 0o600))
	return dir
}

// filesBelow returns every file below a directory with its size.
func filesBelow(t *testing.T, dir string) (all []string) {
	require.NoError(t, filepath.Walk(dir, func(path string, info os.FileInfo, err error) error {
		all = append(all, path+" "+info.ModTime().String())
		return err
	}))
	return all
}

// The servers of an ensemble all begin with the same import: their zoo.cfg says who they are, and not what ZooKeeper had in
// /zookeeper/config. A server that stands alone begins with it, too, beside the files of the ZooKeeper.
func TestServersBeginWithAnImport(t *testing.T) {
	source := zooKeeper(t)
	before := filesBelow(t, source)
	dir := t.TempDir()
	to := filepath.Join(dir, "moved")
	r := clitest.Invoke(t, "", "import", source, to, "--json")
	require.Zero(t, r.Code, r.Err)
	require.Equal(t, before, filesBelow(t, source), "the source is only read")
	var report importReport
	require.NoError(t, json.Unmarshal([]byte(r.Out), &report))
	require.Equal(t, "7", report.Myid)
	require.Positive(t, report.Digests)

	for _, n := range []int{1, 3} {
		configs := clitest.Ensemble(t, n, filepath.Join(dir, "ensemble"+string(rune('0'+n))))
		var servers []*quoll.Server
		for _, cfg := range configs {
			require.NoError(t, os.CopyFS(cfg.DataDir, os.DirFS(to)))
			server, failed := quoll.Start(t.Context(), cfg)
			require.NoError(t, failed)
			defer server.Shutdown(context.WithoutCancel(t.Context()))
			servers = append(servers, server)
		}
		clitest.AwaitServing(t, servers)
		c, err := client.Dial(t.Context(), client.Options{Servers: []string{servers[n-1].ClientAddr()}})
		require.NoError(t, err)
		defer c.Abandon()
		count, err := c.AllChildrenNumber(t.Context(), "/")
		require.NoError(t, err)
		require.Equal(t, report.Znodes-1, count)
		members, _, err := c.Data(t.Context(), cli.ConfigPath)
		require.NoError(t, err)
		if n > 1 {
			require.Equal(t, n, strings.Count(string(members), "server."))
		}
	}

	r = clitest.Invoke(t, "", "import", source, source)
	require.Zero(t, r.Code, r.Err)
	r = clitest.Invoke(t, "", "import", source, source)
	require.Zero(t, r.Code, "again, since no server has started from it: "+r.Err)
}

// What cannot move in is named, with what to do.
func TestImportRefuses(t *testing.T) {
	last := func(dir, pattern string) string {
		names, err := filepath.Glob(filepath.Join(dir, "version-2", pattern))
		require.NoError(t, err)
		return names[len(names)-1]
	}
	damage := func(pattern string, change func(b []byte) []byte) func(string) {
		return func(dir string) {
			name := last(dir, pattern)
			b, err := os.ReadFile(name)
			require.NoError(t, err)
			require.NoError(t, os.WriteFile(name, change(b), 0o600))
		}
	}
	flip := func(b []byte) []byte {
		b[len(b)/2] ^= 1
		return b
	}
	remove := func(pattern string) func(string) {
		return func(dir string) { require.NoError(t, os.Remove(last(dir, pattern))) }
	}
	for name, c := range map[string]struct {
		spoil func(dir string)
		want  string // in the error; "": it moves in all the same
		says  string // in the report
	}{
		"whole":            {spoil: func(string) {}, says: "digest"},
		"log cut in a txn": {spoil: damage("log.*", func(b []byte) []byte { return b[:len(b)-5] }), says: "in the middle of a txn"},
		"log damaged":      {spoil: damage("log.*", flip), want: "import the data of another server"},
		"snapshot damaged": {spoil: damage("snapshot.*", flip), says: "an older one and the logs replace it"},
		"snapshot cut":     {spoil: damage("snapshot.*", func(b []byte) []byte { return b[:len(b)/2] }), says: "an older one"},
		"snapshot gone":    {spoil: remove("snapshot.*"), says: "txns from 2 logs"},
		"no log":           {spoil: func(d string) { remove("log.*")(d); remove("log.*")(d) }, want: "dataLogDir"},
		"an older log is gone": {spoil: func(d string) {
			remove("snapshot.*")(d)
			require.NoError(t, os.Remove(filepath.Join(d, "version-2", "log.1")))
		}, want: "--force"},
		"a snapshot past the logs is corrupt": {spoil: func(d string) {
			require.NoError(t, os.WriteFile(filepath.Join(d, "version-2", "snapshot.100000500"), []byte("junk"), 0o644))
		}, want: "the logs cannot replace"},
		"log of a later version": {spoil: damage("log.*", func(b []byte) []byte { b[7] = 3; return b }), want: "newer ZooKeeper"},
		"snapshot empty":         {spoil: damage("snapshot.*", func([]byte) []byte { return nil }), says: "an older one"},
	} {
		t.Run(name, func(t *testing.T) {
			source, to := zooKeeper(t), filepath.Join(t.TempDir(), "to")
			c.spoil(source)
			r := clitest.Invoke(t, "", "import", source, to)
			if c.want != "" {
				require.Equal(t, cli.ExitFailure, r.Code, r.Out)
				require.Contains(t, r.Err, c.want)
				require.NoDirExists(t, to)
				return
			}
			require.Zero(t, r.Code, r.Err)
			require.Contains(t, r.Out, c.says)
		})
	}
	source := zooKeeper(t)
	for _, c := range []struct{ from, to, want string }{
		{t.TempDir(), t.TempDir(), "name the dataDir of its zoo.cfg"},
		{filepath.Join(source, "missing"), t.TempDir(), "no such file"},
		{source, filepath.Join(source, "version-2"), "or another directory"},
		{source, filepath.Join(source, "myid"), "not a directory"},
	} {
		r := clitest.Invoke(t, "", "import", c.from, c.to)
		require.Equal(t, cli.ExitFailure, r.Code)
		require.Contains(t, r.Err, c.want)
	}
	require.Equal(t, cli.ExitUsage, clitest.Invoke(t, "", "import", source).Code)
	require.Zero(t, clitest.Invoke(t, "", "import", source, "--dry-run").Code)

	used := t.TempDir()
	server, err := quoll.Start(t.Context(), quoll.Config{DataDir: used, ClientAddress: "127.0.0.1:0"})
	require.NoError(t, err)
	require.Contains(t, clitest.Invoke(t, "", "import", source, used).Err, "stop the other server")
	require.NoError(t, server.Shutdown(context.WithoutCancel(t.Context())))
	require.Contains(t, clitest.Invoke(t, "", "import", source, used).Err, "holds data already")
}

// Whoever interrupts an import finds it interrupted, and can begin again.
func TestImportInterrupted(t *testing.T) {
	source, to := zooKeeper(t), filepath.Join(t.TempDir(), "to")
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	var errs bytes.Buffer
	require.Equal(t, cli.ExitFailure, clitest.Run([]string{"import", source, to}, &cli.Console{Ctx: ctx, Out: &errs, Err: &errs}))
	require.Equal(t, "quoll: interrupted\n", errs.String())
	require.Zero(t, clitest.Invoke(t, "", "import", source, to).Code)
}

// The list of servers stays behind, sessions come along or go with their ephemerals, and what has other numbers
// here is named.
func TestSettling(t *testing.T) {
	grow := func() *zkdata.Tree {
		from := zkdata.New()
		acl := []byte{0, 0, 0, 1, 0, 0, 0, 31, 0, 0, 0, 4, 's', 'a', 's', 'l', 0, 0, 0, 1, 'k'}
		for i, txn := range []zkdata.Txn{
			{Session: 5, Type: zkdata.TypeCreateSession, TimeoutMs: 4000},
			{Session: -5, Type: zkdata.TypeCreateSession, TimeoutMs: 4000},
			{Type: zkdata.TypeReconfig, Ops: []zkdata.Op{{Type: zkdata.TypeReconfig, Path: []byte(cli.ConfigPath), Data: []byte("server.1=a:1:2:participant\nversion=5")}}},
			{Type: zkdata.TypeCreate, Ops: []zkdata.Op{{Type: zkdata.TypeCreate, Path: []byte("/e"), ACL: acl, Owner: 5, Creates: 1}}},
			{Type: zkdata.TypeCreate, Ops: []zkdata.Op{{Type: zkdata.TypeCreate, Path: []byte("/f"), ACL: acl, Owner: -5, Creates: 2}}},
		} {
			txn.Zxid = zkdata.Zxid(3<<32 + i + 1)
			require.NoError(t, from.Apply(&txn))
		}
		return from
	}
	for _, drop := range []bool{false, true} {
		from := grow()
		r := newImportReport(&zkdata.Files{}, &zkdata.Report{}, from.Last)
		r.closeSessions(from, drop)
		r.count(from)
		content := source.ContentOf(from)
		r.explain()
		disk, origin := vfs.NewMem(), startup.Import{Last: from.Last}
		_, err := origin.Install(t.Context(), log.Options{FS: disk, SnapDir: "/data"}, content, false)
		require.NoError(t, err)
		to, err := datadir.ReadBackup(disk, "/data/"+log.SnapshotName(origin.Position()))
		require.NoError(t, err)
		moved := log.Options{FS: disk, SnapDir: "/moved"}
		require.NoError(t, startup.InstallConverted(t.Context(), moved, origin.Seed(), content, restore.Znodes(from.Unsorted())))
		same, err := datadir.ReadBackup(disk, "/moved/"+log.SnapshotName(origin.Position()))
		require.NoError(t, err)
		require.Equal(t, to.Digest(), same.Digest(), "a migration and an import give the same tree")
		require.Empty(t, datadir.Members(to))
		require.Greater(t, uint64(to.Applied()), uint64(from.Last))
		_, kept := to.Lookup([]byte("/e"))
		require.Equal(t, !drop, kept)
		_, strange := to.Lookup([]byte("/f"))
		require.False(t, strange)
		require.Contains(t, r.text(), "list of servers")
		if !drop {
			s, ok := to.Session(5)
			require.True(t, ok)
			require.Equal(t, tree.DerivePassword(5), s.Password)
			require.Contains(t, r.text(), "1 znode may be used by clients that have authenticated with sasl")
		}
	}
}
