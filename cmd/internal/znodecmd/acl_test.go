package znodecmd

import (
	"testing"

	"github.com/stretchr/testify/require"

	"quoll/cmd/internal/cli"
	"quoll/cmd/internal/clitest"
)

func TestRecursiveACLOfTheRootMustBeMeant(t *testing.T) {
	s := &clitest.Shell{T: t, Server: clitest.StartServer(t)}
	s.Must("create -p --auth=digest:bob:pw /a/b/secret x auth::cdrwa")
	r := s.Run("setAcl -R / world:anyone:cdrwa --auth=digest:bob:pw")
	require.Equal(t, cli.ExitUsage, r.Code)
	require.Contains(t, r.Err, "--root")
	require.NotZero(t, s.Run("get /a/b/secret").Code)
	require.Equal(t, cli.ExitUsage, s.Run("setAcl -R --root /a world:anyone:r").Code)

	for command, acl := range map[string]string{"setAcl": "world:anyone:cdra", "zkcli --auth=digest:bob:pw setAcl": "world:anyone:cra"} {
		if command == "setAcl" {
			command += " --auth=digest:bob:pw"
		}
		s.Must(command + " -R --root / " + acl)
		require.Equal(t, acl+"\n"+acl+"\n", s.Must("getAcl /")+s.Must("getAcl /a/b/secret"))
		require.Equal(t, "world:anyone:cdrwa\n", s.Must("getAcl /zookeeper/quota"))
	}

	r = s.Run("zkcli setAcl -R / world:anyone:ra")
	require.Contains(t, r.Out, "NoAuth for /zookeeper/config")
	require.Contains(t, r.Err, "partly taken effect: 6 znodes changed")
	require.Equal(t, "world:anyone:ra\n", s.Must("getAcl /"))
}

func TestRecursiveACLSaysHowFarItGot(t *testing.T) {
	s := &clitest.Shell{T: t, Server: clitest.StartServer(t)}
	s.Must("create -p /a/b/c")
	s.Must("setAcl /a/b world:anyone:r")
	r := s.Run("setAcl -R /a world:anyone:ra")
	require.Equal(t, cli.ExitFailure, r.Code)
	require.Contains(t, r.Err, "partly taken effect: 1 znode changed")
	s.Must("setAcl /a/b/c world:anyone:r")
	require.NotContains(t, s.Run("setAcl -R /a world:anyone:ra").Err, "partly")
}
