package datacmd

import (
	"encoding/json"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"quoll"
	"quoll/cmd/internal/cli"
	"quoll/cmd/internal/clitest"
	"quoll/sasl"
	"quoll/secure"
	"quoll/transport/backup"
	"quoll/tree"
)

// A backup of a running server is one file, from which others start; a data directory also goes back to an earlier time.
func TestBackupAndRestore(t *testing.T) {
	s, dir := standalone(t)
	s.Must("create /app hello")
	s.Must("create /app/child x")
	backups := t.TempDir()
	r := clitest.Invoke(t, "", "backup", dir, backups, "--json")
	require.Zero(t, r.Code, r.Err)
	var b backupText
	require.NoError(t, json.Unmarshal([]byte(r.Out), &b))
	require.Equal(t, 6, b.Znodes)
	info, err := os.Stat(b.File)
	require.NoError(t, err)
	require.Equal(t, os.FileMode(0o600), info.Mode(), "a backup has passwords")
	time.Sleep(5 * time.Millisecond) // the times in a log are in milliseconds
	between := time.Now().UTC().Format("2006-01-02T15:04:05.000Z")
	time.Sleep(5 * time.Millisecond)
	s.Must("set /app later")

	again := clitest.Invoke(t, "", "backup", dir, b.File)
	require.Equal(t, 1, again.Code)
	require.Contains(t, again.Err, "exists already")

	restored := filepath.Join(t.TempDir(), "new", "data")
	r = clitest.Invoke(t, "", "restore", b.File, restored)
	require.Zero(t, r.Code, r.Err)
	require.Equal(t, []string{"hello", "child\n"}, once(t, restored, "get /app", "ls /app"))
	r = clitest.Invoke(t, "", "restore", b.File, restored)
	require.Equal(t, 1, r.Code)
	require.Contains(t, r.Err, "--aside")
	r = clitest.Invoke(t, "", "restore", dir, restored, "--aside")
	require.Zero(t, r.Code, r.Err)
	require.Regexp(t, `quarantined: .*/quarantine/0001-\w+-replaced-\w+-0x\w+/log.0000000001`, r.Err)
	require.Equal(t, []string{"later"}, once(t, restored, "get /app"))
	r = clitest.Invoke(t, "", "restore", dir, restored, "--aside", "--to", between)
	require.Zero(t, r.Code, r.Err)
	require.Equal(t, []string{"hello"}, once(t, restored, "get /app"))

	t.Setenv("TZ", "Europe/Nowhere")
	r = clitest.Invoke(t, "", "restore", dir, restored, "--aside", "--to", "1999-01-01 00:00")
	require.Equal(t, 2, r.Code)
	require.Contains(t, r.Err, "cannot be loaded")
	t.Setenv("TZ", "UTC")
	r = clitest.Invoke(t, "", "restore", dir, restored, "--aside", "--to", "1999-01-01 01:00 +01:00")
	require.Contains(t, r.Err, "restoring the tree as of 1999-01-01T00:00:00Z\n")
	require.Equal(t, 1, r.Code)
	require.Contains(t, r.Err, "does not hold the tree as of 1999")
	require.Equal(t, []string{"hello"}, once(t, restored, "get /app"), "nothing was put aside")
}

// hangsUp returns the address of a port of this test where every connection is closed without a word.
func hangsUp(t *testing.T) string { return clitest.ConnServer(t, func(net.Conn) {}) }

func TestEverySuperuserCanTakeABackup(t *testing.T) {
	dir := t.TempDir()
	ca, err := secure.NewAuthority("ca", time.Now().Add(-time.Hour), time.Now().Add(time.Hour))
	require.NoError(t, err)
	write := func(name string, data ...[]byte) string {
		require.NoError(t, os.WriteFile(filepath.Join(dir, name), slices.Concat(data...), 0o600))
		return filepath.Join(dir, name)
	}
	issue := func(name string) string {
		id, failed := ca.Issue(name, []string{"127.0.0.1"}, ca.Cert.NotBefore, ca.Cert.NotAfter)
		require.NoError(t, failed)
		cert, key, failed := id.PEM()
		require.NoError(t, failed)
		return write(name+".pem", cert, key)
	}
	root, _, err := ca.PEM()
	require.NoError(t, err)
	trust := write("ca.pem", root)
	jaas := write("jaas.conf", []byte(`Server { DigestLoginModule required user_admin="one" user_bob="two"; };`))
	server, err := quoll.Start(t.Context(), quoll.Config{
		DataDir: t.TempDir(), ClientAddress: "127.0.0.1:0", MixedClientPort: true, SuperSubject: "CN=admin",
		ClientTLS: secure.Settings{KeyStore: secure.Store{Location: issue("server")}, TrustStore: secure.Store{Location: trust}},
		Login:     sasl.Settings{File: jaas, SuperUsers: []string{"admin"}},
	})
	require.NoError(t, err)
	t.Cleanup(func() { <-server.Done() })
	require.NoError(t, server.AwaitServing(t.Context()))
	const notSuper = "only the super user may ask"
	for _, c := range []struct{ auth, cert, refusal string }{
		{auth: "sasl:admin:one"},
		{cert: "admin"},
		{auth: "sasl:admin:one", cert: "bob"},
		{auth: "sasl:bob:two", refusal: notSuper},
		{cert: "bob", refusal: notSuper},
		{auth: "sasl:admin:two", refusal: "authentication failed"},
	} {
		args := []string{"backup", t.TempDir(), "--server", server.ClientAddr(), "--auth", c.auth}
		if c.cert != "" {
			args = append(args, "--tls-ca", trust, "--tls-cert", issue(c.cert))
		}
		r := clitest.Invoke(t, "", args...)
		require.Equal(t, c.refusal == "", r.Code == 0, "%v: %s", c, r.Err)
		require.Contains(t, r.Err, c.refusal)
	}

	t.Setenv("QUOLL_AUTH", "sasl:admin:one\r\ndigest:app:three")
	must(t, "backup", t.TempDir(), "--server", server.ClientAddr())
	r := clitest.Invoke(t, "", "backup", t.TempDir(), "--server", server.ClientAddr(), "--auth", "sasl:bob:two")
	require.Contains(t, r.Err, notSuper, "the flag wins")
}

// A server gives its tree to the super user from anywhere, and to its own machine where the word is named.
func TestBackupFromAServer(t *testing.T) {
	start := func(words ...string) *clitest.Shell {
		server, err := quoll.Start(t.Context(), quoll.Config{
			DataDir: t.TempDir(), ClientAddress: "127.0.0.1:0", FourLetterWords: words,
			SuperDigest: tree.GenerateDigest("", "super:secret"),
		})
		require.NoError(t, err)
		t.Cleanup(func() { <-server.Done() })
		require.NoError(t, server.AwaitServing(t.Context()))
		return &clitest.Shell{T: t, Server: server.ClientAddr()}
	}
	closed, open := start("*"), start(backup.Word)
	file := filepath.Join(t.TempDir(), "backup")
	closed.Must("create /a 1")
	closed.Must("create /a/b 2")
	for _, auth := range []string{"", "digest:super:guess"} {
		r := clitest.Invoke(t, "", "backup", "--server", closed.Server, "--auth", auth, file)
		require.Equal(t, 1, r.Code)
		require.Contains(t, r.Err, "only the super user may ask")
		require.NoFileExists(t, file)
	}
	r := clitest.Invoke(t, "", "backup", "--server", hangsUp(t)+","+closed.Server, "--auth", "digest:super:secret", file)
	require.Zero(t, r.Code, r.Err)
	restored := t.TempDir()
	r = clitest.Invoke(t, "", "restore", file, restored)
	require.Zero(t, r.Code, r.Err)
	require.Equal(t, []string{"2"}, once(t, restored, "get /a/b"))

	r = clitest.Invoke(t, "", "backup", "--server", open.Server, t.TempDir())
	require.Zero(t, r.Code, r.Err)
	for args, want := range map[string]string{
		"a":                         "expected a data directory and the file",
		"--server a b c":            "cannot be combined with directories",
		"--server a/b c":            "whole tree",
		"--server a --auth super c": "digest:super:PASSWORD",
	} {
		r = clitest.Invoke(t, "", append([]string{"backup"}, strings.Fields(args)...)...)
		require.Equal(t, cli.ExitUsage, r.Code)
		require.Contains(t, r.Err, want)
	}
}

// A large tree comes through TLS as well.
func TestBackupWithTLS(t *testing.T) {
	keys := filepath.Join(t.TempDir(), "keys")
	r := clitest.Invoke(t, "", "certs", keys)
	require.Zero(t, r.Code, r.Err)
	server, err := quoll.Start(t.Context(), quoll.Config{
		DataDir: t.TempDir(), ClientAddress: "127.0.0.1:0", MixedClientPort: true, ClientTLS: clitest.TLSSettings(t, r.Out, "ssl."),
		FourLetterWords: []string{backup.Word},
	})
	require.NoError(t, err)
	t.Cleanup(func() { <-server.Done() })
	require.NoError(t, server.AwaitServing(t.Context()))
	s := &clitest.Shell{T: t, Server: server.ClientAddr()}
	for _, name := range []string{"a", "b", "c"} {
		s.Must("create /" + name + " " + strings.Repeat(name, 500_000))
	}
	flags := []string{"--tls-ca=" + keys + "/ca.pem", "--tls-cert=" + keys + "/client.pem"}
	r = clitest.Invoke(t, "", append([]string{"backup", "--json", "--server", s.Server, t.TempDir()}, flags...)...)
	require.Zero(t, r.Code, r.Err)
	var b backupText
	require.NoError(t, json.Unmarshal([]byte(r.Out), &b))
	require.Equal(t, 7, b.Znodes)
}
