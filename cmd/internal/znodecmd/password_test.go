package znodecmd

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"quoll/cmd/internal/clitest"
	"quoll/tree"
)

func TestAnEmptyPasswordProtectsNothing(t *testing.T) {
	s := &clitest.Shell{T: t, Server: clitest.StartServer(t)}
	t.Setenv("QUOLL_SERVER", s.Server)
	const create, set, refusal = "create /b x auth::cdrwa", "setAcl /a world:anyone:r,auth::a", "empty password"
	s.Must("create /a")
	for _, auth := range []string{"--auth=digest:bob:", "--auth=digest:", "--auth=digest:bob"} {
		require.Contains(t, s.Run(create+" "+auth).Err, refusal)
		require.Contains(t, s.Run(set+" -R "+auth).Err, refusal)
		require.Contains(t, clitest.Invoke(t, create, "txn", auth).Err, refusal)
		dump := strings.Replace(dumpOfParents(1), `"numChildren"`, `"acl":["ip:10.0.0.1:r"],"numChildren"`, 1)
		require.Contains(t, clitest.Invoke(t, dump, "load", "--to=/b", auth).Err, refusal)
	}
	require.Contains(t, clitest.Invoke(t, "addauth digest\n"+create, "zkcli").Err, refusal)
	require.Contains(t, clitest.Invoke(t, "addauth digest bob:\n"+set, "shell").Err, refusal)
	require.Equal(t, "a\nzookeeper\nworld:anyone:cdrwa\n", s.Must("ls /")+s.Must("getAcl /a"))

	s.Must("create /old x digest:" + tree.GenerateDigest("SHA1", "bob:") + ":cdrwa")
	require.Equal(t, "x", s.Must("get /old --auth=digest:bob:"))
	s.Must("setAcl --auth=digest:bob: /old digest:" + tree.GenerateDigest("SHA1", "bob:pw") + ":cdrwa")
	require.Equal(t, "x", s.Must("get /old --auth=digest:bob:pw"))
}
