package znodecmd

import (
	"testing"

	"github.com/stretchr/testify/require"

	"quoll/cmd/internal/cli"
	"quoll/cmd/internal/clitest"
)

func TestARepeatedFlagDropsNoProtection(t *testing.T) {
	s := &clitest.Shell{T: t, Server: clitest.StartServer(t)}
	t.Setenv("QUOLL_SERVER", s.Server)
	s.Must("create /a")
	for _, line := range []string{"create --acl ip:10.0.0.1:a --acl world:anyone:r /b", "delete -v 7 -v 0 /a"} {
		require.Equal(t, cli.ExitUsage, s.Run(line).Code, line)
		for _, frontEnd := range []string{"shell", "zkcli", "txn"} {
			require.Contains(t, clitest.Invoke(t, line, frontEnd).Err, "more than once", "%s: %s", frontEnd, line)
		}
	}
	require.Contains(t, s.Run("ls --tls-ca a --tls-ca b /").Err, "more than once")
	require.Equal(t, "a\nzookeeper\n", s.Must("ls --timeout 5s --timeout 9s /"))
	r := clitest.Invoke(t, "set -v 0 -v 0 /a x\nset -v 1 /a y", "txn")
	require.Zero(t, r.Code, r.Err)
}
