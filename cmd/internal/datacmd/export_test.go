package datacmd

import (
	"encoding/json"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"quoll/cmd/internal/clitest"
)

// What a real ZooKeeper wrote survives import, export and import, from a directory and a backup.
func TestExportThenImport(t *testing.T) {
	top := t.TempDir()
	first, backup := filepath.Join(top, "first"), filepath.Join(top, "backup")
	before := imported(t, zooKeeper(t), first)
	must(t, "backup", first, backup)
	for _, from := range []string{first, backup} {
		dir, second := from+"-zookeeper", from+"-again"
		var r exportReport
		out := must(t, "export", "--format", "zookeeper", from, dir, "--zookeeper-version", "3.9", "--extended-types", "--json")
		require.NoError(t, json.Unmarshal([]byte(out), &r))
		require.Equal(t, exportReport{
			Directory: dir + "/version-2", Zxid: before.Zxid, Znodes: before.Znodes, Sessions: before.Sessions, Expiring: []string{}, Notes: []string{},
		}, r)
		after := imported(t, dir, second, "--log-dir", dir)
		require.Equal(t, before.Sessions, after.Sessions)
		require.Equal(t, listing(t, first, ""), listing(t, second, ""))
	}
}

func TestExportRefuses(t *testing.T) {
	data, dir := t.TempDir(), filepath.Join(t.TempDir(), "new")
	once(t, data, "create --container /locks")
	export := func(to string, flags ...string) []string {
		return append([]string{"export", "--format", "zookeeper", data, to}, flags...)
	}
	fails(t, `containers ("/locks")`, export(dir)...)
	fails(t, "--make-persistent", export(dir, "--zookeeper-version", "3.4.14")...)
	fails(t, "is a Quoll data directory", export(data, "--make-persistent")...)
	fails(t, "name its dataDir", export(dir+"/version-2", "--make-persistent")...)
	fails(t, "is a file", export(clitest.ZooCfg(t, ""), "--make-persistent")...)
	require.NoDirExists(t, dir)

	require.NoError(t, os.MkdirAll(dir+"/version-2.export", 0o700)) // as a crash leaves it
	require.NoError(t, os.WriteFile(dir+"/version-2.export/snapshot.1", nil, 0o600))
	require.Contains(t, must(t, export(dir, "--make-persistent")...), `containers ("/locks") were made persistent`)
	require.NoFileExists(t, dir+"/version-2/snapshot.1")
	written := filesBelow(t, dir)
	fails(t, "already exists", export(dir, "--make-persistent")...)
	require.Equal(t, written, filesBelow(t, dir))
}
