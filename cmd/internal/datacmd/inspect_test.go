package datacmd

import (
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"quoll"
	"quoll/cmd/internal/clitest"
)

// standalone is a server of this test, and where its data are.
func standalone(t *testing.T) (s *clitest.Shell, dir string) {
	return standaloneIn(t, t.TempDir())
}

func standaloneIn(t *testing.T, dir string) (*clitest.Shell, string) {
	server, err := quoll.Start(t.Context(), quoll.Config{DataDir: dir, ClientAddress: "127.0.0.1:0"})
	require.NoError(t, err)
	t.Cleanup(func() { <-server.Done() })
	require.NoError(t, server.AwaitServing(t.Context()))
	return &clitest.Shell{T: t, Server: server.ClientAddr()}, dir
}

// A running server is looked into.
func TestInspect(t *testing.T) {
	s, dir := standalone(t)
	for _, line := range []string{"create /app hello", "set /app world", "create /app/n-1 x", "create /app/n-2 xy", "create /other z"} {
		s.Must(line)
	}
	inspect := func(args ...string) string {
		t.Helper()
		r := clitest.Invoke(t, "", append([]string{"inspect", dir}, args...)...)
		require.Zero(t, r.Code, r.Err)
		require.Empty(t, r.Err)
		return r.Out
	}
	text := inspect()
	for _, want := range []string{"data directory  " + dir, "znodes          8, 0 of them ephemeral", "  /app/n-#\n", "5 closeSession, 5 createSession, 4 create"} {
		require.Contains(t, text, want)
	}
	var o overview
	require.NoError(t, json.Unmarshal([]byte(inspect("--json")), &o))
	require.Equal(t, 8, o.Tree.Znodes)
	require.Len(t, o.Epochs, 1)

	txns := strings.Split(strings.TrimSpace(inspect("--path", "/app")), "\n")
	require.Len(t, txns, 4)
	require.Contains(t, txns[1], "setData /app  version 1  5 bytes")
	var first change
	require.NoError(t, json.Unmarshal([]byte(strings.SplitN(inspect("--path", "/app", "--json"), "\n", 2)[0]), &first))
	require.Equal(t, "/app", first.Path)
	require.Contains(t, inspect("--session", first.Session), "closeSession")

	require.Equal(t, "world", inspect("--path", "/app", "--data"))
	require.Equal(t, "hello", inspect("--path", "/app", "--data", "--at", first.Zxid))
	require.NotContains(t, inspect("--at", first.Zxid), "/other")
	require.Contains(t, inspect("--at", o.Zxid), "/other  1 bytes  version 0")
	segment := clitest.Invoke(t, "", "inspect", filepath.Join(dir, "log.0000000001"))
	require.Zero(t, segment.Code, segment.Err)
	require.Contains(t, segment.Out, "segment")

	for args, want := range map[string]string{
		"--data":                   "--data requires --path",
		"--at 1x":                  "hexadecimal number",
		"--session 1 --at 1":       "cannot be combined",
		"--path /none --data":      "there is no /none in the tree",
		"--at 0xffff":              "does not hold zxid 0xffff",
		"--log-dir " + t.TempDir(): "dataLogDir",
	} {
		r := clitest.Invoke(t, "", append([]string{"inspect", dir}, strings.Fields(args)...)...)
		require.NotZero(t, r.Code, args)
		require.Contains(t, r.Err, want, args)
	}
}

// The data of a ZooKeeper are looked into as well: the directory, a snapshot and a log.
func TestInspectZooKeeper(t *testing.T) {
	dir := zooKeeper(t)
	inspect := func(args ...string) string {
		t.Helper()
		r := clitest.Invoke(t, "", append([]string{"inspect"}, args...)...)
		require.Zero(t, r.Code, r.Err)
		return r.Out
	}
	var o overview
	require.NoError(t, json.Unmarshal([]byte(inspect(dir, "--json")), &o))
	znodes := strings.Count(inspect(dir, "--at", o.Zxid), "\n")
	require.Equal(t, znodes, o.Tree.Znodes)
	shown, err := os.ReadFile(filepath.Join(realData, "shown"))
	require.NoError(t, err)
	require.Equal(t, strings.Count(string(shown), "\n"), znodes, "as that ZooKeeper has shown them")
	txns := 0
	for _, e := range o.Epochs {
		txns += e.Txns
	}
	require.Positive(t, txns)

	logs, err := filepath.Glob(filepath.Join(dir, "version-2", "log.*"))
	require.NoError(t, err)
	lines := 0
	for _, name := range logs {
		lines += strings.Count(inspect(name, "--path", "/"), "\n")
		if filepath.Base(name) != "log.1" { // which begins with an empty tree
			require.Contains(t, clitest.Invoke(t, "", "inspect", name, "--at", "1").Err, "a log holds txns and no tree")
		}
	}
	require.GreaterOrEqual(t, lines, txns)
	snapshots, err := filepath.Glob(filepath.Join(dir, "version-2", "snapshot.*"))
	require.NoError(t, err)
	require.Contains(t, inspect(snapshots[0]), "data of a ZooKeeper")
}
