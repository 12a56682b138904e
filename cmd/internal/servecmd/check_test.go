package servecmd

import (
	"fmt"
	"io/fs"
	"net"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	"quoll"
	"quoll/cmd/internal/cli"
	"quoll/cmd/internal/clitest"
	"quoll/transport"
)

// listing returns the name, size and modification time of everything in dir.
func listing(t *testing.T, dir string) (all []string) {
	require.NoError(t, filepath.WalkDir(dir, func(name string, entry fs.DirEntry, err error) error {
		require.NoError(t, err)
		info, err := entry.Info()
		require.NoError(t, err)
		all = append(all, fmt.Sprint(name, info.Size(), info.ModTime()))
		return nil
	}))
	return all
}

// The check finds what stops a server from starting, and leaves the disk as it was.
func TestCheck(t *testing.T) {
	dir := filepath.ToSlash(t.TempDir())
	require.Zero(t, clitest.Invoke(t, "", "certs", dir+"/tls").Code)
	require.NoError(t, os.WriteFile(dir+"/myid", []byte("1"), 0o600))
	const (
		ensemble = "server.1=127.0.0.11:1:2\nserver.2=127.0.0.12:1:2\nserver.3=127.0.0.13:1:2\n"
		peerTLS  = "sslQuorum=true\nssl.quorum.keyStore.location=DIR/tls/server.pem\nssl.quorum.trustStore.location=DIR/tls/ca.pem\n"
	)
	before := listing(t, dir)
	for text, want := range map[string]string{
		"dataDir=DIR/new/data\ndataLogDir=DIR/log":                             "",
		"dataDir=DIR\naudit.enable=true\nauditlog.file=DIR/audit/audit.log":    "",
		"dataDir=DIR\n" + ensemble:                                             "",
		"dataDir=DIR\ntickTime=fast":                                           "tickTime",
		"dataDir=DIR/new\n" + ensemble:                                         "myid",
		"dataDir=DIR\ndataLogDir=DIR/myid":                                     "is not a directory",
		"dataDir=DIR/new\ndatadir.autocreate=false":                            "is missing or holds no data",
		"dataDir=DIR\nsecureClientPort=2281\nssl.keyStore.location=DIR/no.pem": "no.pem",
		"dataDir=DIR\njava.security.auth.login.config=DIR/no.conf":             "no.conf",
		"dataDir=DIR\n" + ensemble + peerTLS:                                   "127.0.0.11",
	} {
		file := clitest.ZooCfg(t, "clientPort=2181\n"+strings.ReplaceAll(text, "DIR", dir))
		r := clitest.InvokeOn(t, anyAddress{}, "", "serve", "--check", file)
		if want == "" {
			require.Zero(t, r.Code, "%s: %s", text, r.Err)
			require.Contains(t, r.Out, "is valid")
		} else {
			require.Equal(t, cli.ExitFailure, r.Code, text)
			require.Contains(t, r.Err, want)
			require.Empty(t, r.Out)
		}
		require.Equal(t, before, listing(t, dir), text)
	}
}

// anyAddress is a host that has every address. The loopback interface of macOS has only 127.0.0.1.
type anyAddress struct{ transport.TCP }

func (n anyAddress) Listen(string) (net.Listener, error) { return n.TCP.Listen("127.0.0.1:0") }

// A server that has another's myid cannot listen on the address of that server.
func TestCheckFindsAnotherHostsID(t *testing.T) {
	dir := filepath.ToSlash(t.TempDir())
	text := "dataDir=" + dir + "\nclientPort=2181\nserver.1=127.0.0.1:1:2\nserver.2=192.0.2.2:1:2\nserver.3=192.0.2.3:1:2\n"
	check := func(myid, more string) clitest.Result {
		require.NoError(t, os.WriteFile(dir+"/myid", []byte(myid), 0o600))
		return clitest.InvokeOn(t, loopbackOnly{}, "", "serve", "--check", clitest.ZooCfg(t, text+more))
	}
	require.Zero(t, check("1", "").Code)
	require.Zero(t, check("2", "quorumListenOnAllIPs=true").Code)
	r := check("2", "")
	require.Equal(t, cli.ExitFailure, r.Code)
	require.Regexp(t, "server.2: .*192.0.2.2.*myid", r.Err)
}

// loopbackOnly is a host whose only address is 127.0.0.1.
type loopbackOnly struct{ transport.TCP }

func (n loopbackOnly) Listen(address string) (net.Listener, error) {
	if address != "127.0.0.1:0" {
		return nil, syscall.EADDRNOTAVAIL
	}
	return n.TCP.Listen(address)
}

func TestCheckBesideRunningServer(t *testing.T) {
	file := clitest.ZooCfg(t, fmt.Sprintf("dataDir=%s\nclientPortAddress=127.0.0.1\nclientPort=%d\nsnapCuont=5\n",
		filepath.ToSlash(t.TempDir()), clitest.FreePort(t)))
	cfg, _, err := quoll.ReadConfig(file, nil)
	require.NoError(t, err)
	clitest.RunServers(t, []quoll.Config{cfg})
	r := clitest.Invoke(t, "", "serve", "--check", file)
	require.Zero(t, r.Code, r.Err)
	require.Contains(t, r.Err, "snapCuont", "warnings are shown")
	require.Equal(t, cli.ExitFailure, clitest.Invoke(t, "", "serve", "--check", "-Djava.security.auth.login.config=missing", file).Code)
	require.Zero(t, clitest.Invoke(t, "", "health", "--config", file).Code)
}

func TestCheckFindsANewLogDirectory(t *testing.T) {
	dir := filepath.ToSlash(t.TempDir())
	const segment = "/log.0000000001"
	require.NoError(t, os.WriteFile(dir+segment, []byte("never read"), 0o600))
	require.NoError(t, os.Mkdir(dir+"/fast", 0o700))
	file := clitest.ZooCfg(t, fmt.Sprintf("clientPort=2181\ndataDir=%s\ndataLogDir=%[1]s/fast\n", dir))

	before := listing(t, dir)
	r := clitest.Invoke(t, "", "serve", "--check", file)
	require.Equal(t, cli.ExitFailure, r.Code)
	require.Contains(t, r.Err, "move the log.* files")
	require.Equal(t, before, listing(t, dir))

	require.NoError(t, os.Rename(dir+segment, dir+"/fast"+segment))
	r = clitest.Invoke(t, "", "serve", "--check", file)
	require.Zero(t, r.Code, r.Err)
	require.Empty(t, r.Err)
}
