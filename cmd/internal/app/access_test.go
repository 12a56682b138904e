package app

import (
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"quoll"
	"quoll/cmd/internal/cli"
	"quoll/cmd/internal/clitest"
	"quoll/sasl"
)

// bench and jepsen get into a server that wants a certificate, a login and an identity, and their reports have no password.
func TestToolsGetIntoALockedServer(t *testing.T) {
	dir := t.TempDir()
	r := clitest.Invoke(t, "", "certs", dir+"/keys")
	require.Zero(t, r.Code, r.Err)
	logins := `Server { org.apache.zookeeper.server.auth.DigestLoginModule required user_bob="sesame"; };`
	require.NoError(t, os.WriteFile(dir+"/jaas.conf", []byte(logins), 0o600))
	server := clitest.RunServer(t, quoll.Config{
		DataDir: t.TempDir(), SecureClientAddress: "127.0.0.1:0", ClientTLS: clitest.TLSSettings(t, r.Out, "ssl."),
		Login: sasl.Settings{File: dir + "/jaas.conf"}, RequireAuth: []string{"sasl"}, NoSync: true,
	})
	require.NoError(t, server.AwaitServing(t.Context()))
	run := func(command []string, flags ...string) clitest.Result {
		return clitest.Invoke(t, "", slices.Concat(command, flags, []string{"--client-configuration=" + dir + "/keys/client.properties"})...)
	}
	for _, command := range [][]string{
		{"bench", "--servers=" + server.ClientAddr(), "--conns=2", "--keys=1", "--warmup=0s", "--duration=50ms"},
		{"jepsen", "--target=" + server.ClientAddr(), "--clients=2", "--for=1s", "--out=" + dir + "/out"},
	} {
		r = run(command, "--auth=sasl:bob:sesame", "--auth", "digest:ann:sesame")
		require.Zero(t, r.Code, r.Err)
		require.NotZero(t, run(command).Code)
		require.Contains(t, run(command, "--auth=sasl:bob:wrong").Err, "wrong user name or password")
		require.Contains(t, run(command, "--auth=sasl:bob:sesame", "--auth=nothing:x").Err, "--auth nothing:...: the server rejected")
	}
	reports, err := filepath.Glob(dir + "/out/*/report.*")
	require.NoError(t, err)
	require.NotEmpty(t, reports)
	for _, name := range reports {
		require.Contains(t, clitest.ReadFile(t, "", name), "sasl:...")
		require.NotContains(t, clitest.ReadFile(t, "", name), "sesame")
	}
	require.Equal(t, []string{"a:1", "--auth=digest:...", "--auth", "sasl:..."}, cli.WithoutSecrets([]string{"a:1", "--auth=digest:a:b", "--auth", "sasl:a:b"}))
}
