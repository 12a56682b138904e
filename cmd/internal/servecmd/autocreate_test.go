package servecmd

import (
	"os"
	"testing"

	"github.com/stretchr/testify/require"

	"quoll"
	"quoll/cmd/internal/clitest"
)

func TestDirectoriesAreNotCreatedIfDisabled(t *testing.T) {
	data, logs := t.TempDir()+"/missing", t.TempDir()
	zooCfg := clitest.ZooCfg(t, "clientPortAddress=127.0.0.1\nclientPort=2181\ndataDir="+data+"\ndataLogDir="+logs)
	require.Contains(t, clitest.Invoke(t, "", "serve", "-Dzookeeper.datadir.autocreate=false", zooCfg).Err,
		data+" is missing")
	require.NoDirExists(t, data)

	require.NoError(t, os.MkdirAll(data+"/version-2", 0o700))
	t.Setenv("ZOO_DATADIR_AUTOCREATE_DISABLE", "1")
	require.Contains(t, clitest.Invoke(t, "", "serve", zooCfg).Err, logs+" is missing or holds no data")
	left, err := os.ReadDir(logs)
	require.NoError(t, err)
	require.Empty(t, left)

	require.NoError(t, os.WriteFile(logs+"/directories", nil, 0o600)) // the mark on a bare mount point
	require.Contains(t, clitest.Invoke(t, "", "serve", zooCfg).Err, logs+" is missing or holds no data")

	require.NoError(t, os.Mkdir(logs+"/version-2", 0o700))
	for range 2 { // the second time, the server's own files suffice
		s, err := quoll.Start(t.Context(),
			quoll.Config{DataDir: data, DataLogDir: logs, ClientAddress: "127.0.0.1:0", RequireDirectories: true})
		require.NoError(t, err)
		require.NoError(t, s.Shutdown(t.Context()))
		os.RemoveAll(data + "/version-2")
		os.RemoveAll(logs + "/version-2")
	}
}
