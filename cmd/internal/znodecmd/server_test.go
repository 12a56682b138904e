package znodecmd

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"quoll"
	"quoll/cmd/internal/cli"
	"quoll/cmd/internal/clitest"
	"quoll/sasl"
	"quoll/transport/client"
	"quoll/transport/wire"
)

// A recursive delete takes all, or says what stands against it and takes nothing.
func TestDeleteAllOrNothing(t *testing.T) {
	server := clitest.StartServer(t)
	c, err := client.Dial(t.Context(), client.Options{Servers: []string{server}})
	require.NoError(t, err)
	defer c.Abandon()
	long := strings.Repeat("long-name-", 90)
	for _, size := range []int{3, 700} { // one txn, and several
		t.Run(fmt.Sprint(size), func(t *testing.T) {
			s := &clitest.Shell{T: t, Server: server}
			s.Must("create /t")
			s.Must("create /t/held")
			s.Must("create /t/held/x")
			for i := range size {
				_, err := c.Create(t.Context(), fmt.Sprintf("/t/%s%d", long, i), nil, nil, wire.Persistent)
				require.NoError(t, err)
			}
			s.Must("setAcl /t/held world:anyone:crwa")
			for line, want := range map[string]string{
				"delete -r /":                "system znodes cannot be deleted",
				"delete -r /zookeeper":       "system znodes cannot be deleted",
				"deleteall /zookeeper/quota": "system znodes cannot be deleted",
				"delete -r /t":               "delete /t/held/x: not allowed",
				"deleteall /t":               "deleteall /t/held/x: not allowed",
			} {
				before := s.Must("ls -R /")
				r := s.Run(line)
				require.Equal(t, cli.ExitFailure, r.Code, line)
				require.Contains(t, r.Err, want, line)
				require.Contains(t, r.Err, "nothing was deleted", line)
				require.Equal(t, before, s.Must("ls -R /"), line)
			}
			s.Must("setAcl /t/held world:anyone:cdwa") // its children cannot be seen
			r := s.Run("delete -r /t")
			require.Contains(t, r.Err, "delete /t/held: not allowed")
			r = s.Run("ls -R /t")
			require.Equal(t, cli.ExitFailure, r.Code, "the list is not whole")
			require.Contains(t, r.Out, "/t/held\n")
			s.Must("setAcl /t/held world:anyone:cdrwa")
			require.Equal(t, fmt.Sprint(size+2), strings.TrimSpace(s.Must("getAllChildrenNumber /t")))
			s.Must("delete -r /t")
			require.Equal(t, "zookeeper\n", s.Must("ls /"))
		})
	}
}

// With --auth sasl:... a command logs in before it asks for anything, and a refusal names the flag without the password.
func TestLogIn(t *testing.T) {
	file := filepath.Join(t.TempDir(), "jaas.conf")
	require.NoError(t, os.WriteFile(file, []byte("Server {\n DigestLoginModule required user_bob=\"a:secret\";\n};\n"), 0o600))
	server := clitest.StartServer(t, func(c *quoll.Config) {
		c.Login = sasl.Settings{File: file}
		c.RequireAuth = []string{"sasl"}
	})
	s := &clitest.Shell{T: t, Server: server}
	s.Must("create /mine x --auth=sasl:bob:a:secret")
	s.Must("setAcl /mine sasl:bob:cdrwa --auth=sasl:bob:a:secret")
	require.Equal(t, "x", s.Must("get /mine --auth=sasl:bob:a:secret"))
	for auth, want := range map[string]string{
		"":                                "",
		"--auth=sasl:bob:wrong":           "--auth sasl:...: authentication failed: wrong user name or password",
		"--auth=sasl:eve:a:secret":        "--auth sasl:...: authentication failed: wrong user name or password",
		"--auth=sasl::a:secret":           "the user name is empty",
		"--auth=sasl:a:b --auth=sasl:b:c": "only one SASL identity is allowed",
	} {
		r := s.Run("get /mine " + auth)
		require.NotZero(t, r.Code, auth)
		require.Contains(t, r.Err, want, auth)
		require.NotContains(t, r.Err, "secret", auth)
	}
	plain := &clitest.Shell{T: t, Server: clitest.StartServer(t)}
	r := plain.Run("ls / --auth=sasl:bob:a:secret")
	require.Contains(t, r.Err, "or SASL is not configured")
}

// What follows the servers is the root for a command, as for ZooKeeper's clients.
func TestRootOfACommand(t *testing.T) {
	all := &clitest.Shell{T: t, Server: clitest.StartServer(t)}
	all.Must("create /app")
	app := &clitest.Shell{T: t, Server: " " + all.Server + ", /app"}
	require.Equal(t, "/x\n", app.Must("create /x data"))
	require.Equal(t, "/x/0000000000\n", app.Must("create -s /x/"))
	require.Equal(t, "data", all.Must("get /app/x"))
	require.Equal(t, "/\n/x\n/x/0000000000\n", app.Must("ls -R"))
	require.Contains(t, app.Run("delete -r /").Err, "system znodes cannot be deleted")
	app.Must("delete -r /x")
	require.Equal(t, "/app\n", all.Must("ls -R /app"))
}

// The commands that ZooKeeper's shell has, too.
func TestCommandsOfTheShell(t *testing.T) {
	s := &clitest.Shell{T: t, Server: clitest.StartServer(t)}
	s.Must("create /a one")
	require.Contains(t, s.Must("get -s /a"), "one\ncZxid = 0x")
	require.Contains(t, s.Must("set -s /a two"), "dataVersion = 1\n")
	require.Contains(t, s.Must("ls -s /a"), "numChildren = 0\n")
	s.Must("create /a/b")
	require.Contains(t, s.Must("setAcl -R -s /a world:anyone:cra,digest:u:hash=:cdrwa"), "aclVersion = 1\n")
	for _, path := range []string{"/a", "/a/b"} {
		require.Equal(t, "world:anyone:cra\ndigest:u:hash=:cdrwa\n", s.Must("getAcl "+path))
	}
	require.Contains(t, s.Must("getAcl -o json /a"), `"world:anyone:cra"`)
	require.Contains(t, s.Run("set /a x").Err, "quoll: set /a: not allowed")
	s.Must("sync /")
	require.Contains(t, s.Must("whoami --auth digest:u:p"), "digest:u\n")
	require.Equal(t, "1\n", s.Must("count /a"))

	e := clitest.Begin(t, "create", "--server="+s.Server, "-e", "-s", "/a/lock-")
	path := e.Await(e.Out, "^(/a/lock-.*)$")[1]
	owner := regexp.MustCompile("ephemeralOwner = (0x.*)").FindStringSubmatch(s.Must("stat " + path))[1]
	require.Equal(t, path+" "+owner+"\n", s.Must("getEphemerals"))
	require.Empty(t, s.Must("getEphemerals /zookeeper"))
	require.Zero(t, e.End())
	require.Empty(t, s.Must("getEphemerals /a"))
}

func TestNobodyListens(t *testing.T) {
	address := clitest.ClosedPort(t)
	for _, args := range [][]string{
		{"ls", "--server=" + address},
		{"4lw", "ruok", address},
		{"bench", "--servers=" + address},
	} {
		r := clitest.Invoke(t, "", args...)
		require.Equal(t, cli.ExitFailure, r.Code)
		require.Contains(t, r.Err, "connect to "+address)
	}
}

// A word that the server refuses is a failure, whatever its text.
func TestRefusedWord(t *testing.T) {
	server := clitest.StartServer(t)
	require.Equal(t, cli.ExitFailure, clitest.Invoke(t, "", "4lw", "mntr", server).Code)
	r := clitest.Invoke(t, "", "4lw", "mntr", "--server", server)
	require.Equal(t, cli.ExitFailure, r.Code)
	require.Contains(t, r.Err, "mntr is not executed because it is not in the whitelist")
	require.Empty(t, r.Out)
	require.Zero(t, clitest.Invoke(t, "", "4lw", "srvr", server).Code)
}

// Servers and credentials come from the environment unless a flag names them.
func TestEnvironment(t *testing.T) {
	server := clitest.StartServer(t)
	t.Setenv("QUOLL_SERVER", server)
	t.Setenv("QUOLL_AUTH", "digest:ann:a,b c\r\ndigest:bob:x\n")
	require.JSONEq(t, `["ip:127.0.0.1", "digest:ann", "digest:bob"]`, clitest.Invoke(t, "", "--json", "whoami").Out)
	t.Setenv("QUOLL_SERVER", clitest.ClosedPort(t))
	require.Equal(t, "ip:127.0.0.1\ndigest:eve\n", clitest.Invoke(t, "", "whoami", "--server", server, "--auth=digest:eve:x").Out)
	t.Setenv("QUOLL_TLS_CA", "missing.pem")
	require.Contains(t, clitest.Invoke(t, "", "whoami").Err, "missing.pem")
	t.Setenv("QUOLL_AUTH", "sesame")
	r := clitest.Invoke(t, "", "whoami")
	require.Equal(t, cli.ExitUsage, r.Code)
	require.Contains(t, r.Err, "QUOLL_AUTH: expected")
	require.NotContains(t, r.Err, "sesame")
}
