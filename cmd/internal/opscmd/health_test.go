package opscmd

import (
	"encoding/json"
	"testing"

	"github.com/stretchr/testify/require"

	"quoll/cmd/internal/cli"
	"quoll/cmd/internal/clitest"
)

// Only a server that serves clients is healthy.
func TestHealth(t *testing.T) {
	server := clitest.StartServer(t)
	r := clitest.Invoke(t, "", "health", server)
	require.Equal(t, clitest.Result{Out: "standalone\n"}, r)
	require.Equal(t, r, clitest.Invoke(t, "", "health", "--server", server))

	idle := ""
	t.Run("a server that is there", func(t *testing.T) {
		idle = wordServer(t, "This ZooKeeper instance is not currently serving requests\n")
		r := clitest.Invoke(t, "", "health", idle)
		require.Equal(t, cli.ExitFailure, r.Code)
		require.Contains(t, r.Err, idle+" is not serving clients: This ZooKeeper instance is not currently serving requests")
	})
	require.Equal(t, cli.ExitFailure, clitest.Invoke(t, "", "health", idle).Code, "it is gone")
	require.Equal(t, cli.ExitUsage, clitest.Invoke(t, "", "health", "a:1,b:1").Code)
}

func TestJSONOutput(t *testing.T) {
	t.Parallel()
	server, idle := clitest.StartServer(t), wordServer(t, "This ZooKeeper instance is not currently serving requests\n")
	require.JSONEq(t, `{"mode": "standalone"}`, clitest.Invoke(t, "", "health", "--json", server).Out)
	require.Contains(t, clitest.Invoke(t, "", "health", "--json", idle).Err, `"code":"NotServing"}`)
	for _, command := range []string{"status", "doctor"} {
		r := clitest.Invoke(t, "", command, "--json", "--timeout=1s", idle)
		require.Equal(t, cli.ExitFailure, r.Code)
		require.True(t, json.Valid([]byte(r.Out)), r.Out)
		require.Regexp(t, `"code": "(NotServing|NoQuorum)"`, r.Out)
	}
	require.Contains(t, clitest.Invoke(t, "", "status", "-o", "json", server).Out, `"mode": "standalone"`)
}
