package datacmd

import (
	"encoding/json"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"quoll"
	"quoll/cmd/internal/clitest"
)

// The last server of three continues alone, but only after the operator has confirmed the loss.
func TestRecover(t *testing.T) {
	dir := t.TempDir()
	servers := clitest.RunServers(t, clitest.Ensemble(t, 3, dir))
	(&clitest.Shell{T: t, Server: servers[0].ClientAddr()}).Must("create /kept 1")
	data, file := filepath.Join(dir, "server.1"), filepath.Join(dir, "zoo.cfg")
	require.NoError(t, os.WriteFile(file, []byte("dataDir="+data+"\nclientPort=2181\n"), 0o644))

	r := clitest.Invoke(t, "", "recover", "--yes", file)
	require.Equal(t, 1, r.Code)
	require.Contains(t, r.Err, "stop it first")
	for _, server := range servers {
		require.NoError(t, server.Shutdown(t.Context()))
	}

	before, err := os.ReadDir(data)
	require.NoError(t, err)
	for _, answer := range []string{"", "no\n"} {
		r = clitest.Invoke(t, answer, "recover", file)
		require.Equal(t, 1, r.Code)
		require.Contains(t, r.Out, "Acknowledged writes are lost")
		require.Contains(t, r.Err, "nothing was changed")
	}
	r = clitest.Invoke(t, "", "recover", "--dry-run", "--json", file)
	require.Zero(t, r.Code, r.Err)
	var plan struct {
		Old        []string `json:"old_servers"`
		FirstEpoch int      `json:"first_epoch"`
		Done       bool
	}
	require.NoError(t, json.Unmarshal([]byte(r.Out), &plan))
	require.Len(t, plan.Old, 3)
	require.Greater(t, plan.FirstEpoch, 256)
	require.False(t, plan.Done)
	after, err := os.ReadDir(data)
	require.NoError(t, err)
	require.Equal(t, before, after)

	r = clitest.Invoke(t, "yes\r\n", "recover", file)
	require.Zero(t, r.Code, r.Err)
	alone := clitest.RunServers(t, []quoll.Config{{DataDir: data, ClientAddress: "127.0.0.1:0"}})
	require.Contains(t, (&clitest.Shell{T: t, Server: alone[0].ClientAddr()}).Must("get /kept"), "1")
}

// A mistyped dataLogDir is not a lost log.
func TestRecoverDoesNotIgnoreTheLog(t *testing.T) {
	data, logs := t.TempDir(), t.TempDir()
	server := clitest.RunServers(t, []quoll.Config{{DataDir: data, DataLogDir: logs, ClientAddress: "127.0.0.1:0"}})[0]
	require.NoError(t, server.Shutdown(t.Context()))
	file := filepath.Join(t.TempDir(), "zoo.cfg")
	require.NoError(t, os.WriteFile(file, []byte("dataDir="+data+"\ndataLogDir="+logs+"x\nclientPort=2181\n"), 0o644))
	r := clitest.Invoke(t, "", "recover", "--yes", file)
	require.Equal(t, 1, r.Code)
	require.Contains(t, r.Err, "set dataLogDir="+logs+" ")
}
