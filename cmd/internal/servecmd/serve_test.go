package servecmd

import (
	"fmt"
	"net"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"quoll/cmd/internal/cli"
	"quoll/cmd/internal/clitest"
	"quoll/transport/fourletter"
)

// A server starts from a zoo.cfg and properties, serves, ends on a signal with 0 and keeps its
// data.
func TestServe(t *testing.T) {
	port := clitest.FreePort(t)
	address := fmt.Sprintf("127.0.0.1:%d", port)
	cfg := clitest.ZooCfg(t, fmt.Sprintf("dataDir=%s\nclientPort=%d\nclientPortAddress=127.0.0.1\n4lw.commands.whitelist=*\nfoo=1\n",
		filepath.Join(t.TempDir(), "data"), port))
	args := []string{
		"serve", "-Dzookeeper.snapCount=5000", "-Dreadonlymode.enabled=false", "-Djava.awt.headless=true",
		"-Dzookeeper.DigestAuthenticationProvider.superDigest=super:D/InIHSb7yEEbrWz8b9l71RjZJU=", cfg,
	}
	for attempt, create := range []string{"create", "get"} {
		server := clitest.Begin(t, args...)
		require.Equal(t, address, server.Await(server.Err, `msg="clients are served" address=(\S+)`)[1])
		code, out, errs := clitest.Do(t, create, "--server", address, "/kept")
		require.Zero(t, code, "attempt %d: %s%s", attempt, out, errs)
		code, out, _ = clitest.Do(t, "4lw", "srvr", address)
		require.Zero(t, code)
		require.Contains(t, out, "Mode: standalone")
		require.Zero(t, server.End(), server.Err)
		require.Regexp(t, `(?m)^time=\S+ level=WARN msg=configuration warning="`+regexp.QuoteMeta(cfg)+`:5: foo: unknown key, ignored"$`,
			server.Err.String())
		require.Regexp(t, `level=INFO msg="shutting down" why="context canceled"\n(?s:.*)msg="server ended"`, server.Err.String())
		require.Empty(t, server.Out.String())
	}
}

// Faults of a configuration come one on a line, and nothing starts.
func TestServeFaults(t *testing.T) {
	cfg := clitest.ZooCfg(t, "dataDir=/nowhere\nclientPort=x\ntickTime=y\n")
	code, out, errs := clitest.Do(t, "serve", cfg)
	require.Equal(t, cli.ExitFailure, code)
	require.Empty(t, out)
	require.Equal(t, cfg+":2: clientPort: \"x\" is not a port: 1..65535\n"+cfg+":3: tickTime: \"y\" is not a number\n"+
		"quoll: the configuration has 2 errors; nothing was started\n", errs)

	code, _, errs = clitest.Do(t, "serve", clitest.ZooCfg(t, "dataDir=/nowhere\n"))
	require.Equal(t, cli.ExitFailure, code)
	require.True(t, strings.HasSuffix(errs, "\nquoll: the configuration has an error; nothing was started\n"))

	code, _, errs = clitest.Do(t, "serve", "/nowhere/zoo.cfg")
	require.Equal(t, cli.ExitFailure, code)
	require.Equal(t, "quoll: configuration: open /nowhere/zoo.cfg: no such file or directory\n", errs)

	code, _, _ = clitest.Do(t, "serve")
	require.Equal(t, cli.ExitUsage, code)
}

// A port that is taken is named.
func TestServePortTaken(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	defer l.Close()
	_, port, err := net.SplitHostPort(l.Addr().String())
	require.NoError(t, err)
	code, _, errs := clitest.Do(t, "serve", clitest.ZooCfg(t, "dataDir="+t.TempDir()+"\nclientPortAddress=127.0.0.1\nclientPort="+port+"\n"))
	require.Equal(t, cli.ExitFailure, code)
	require.Contains(t, errs, "127.0.0.1:"+port)
}

// A local ensemble serves on the ports that it prints, and leaves nothing behind.
func TestDev(t *testing.T) {
	t.Setenv("TMPDIR", t.TempDir())
	dev := clitest.Begin(t, "dev", "--client-port", "0")
	hosts := strings.Split(dev.Await(dev.Out, `^(\S+)$`)[1], ",")
	require.Len(t, hosts, 3)
	dev.Await(dev.Err, `^3 servers serving after .*, data in .*; press Ctrl-C to stop$`)
	modes := map[string]int{}
	for _, host := range hosts {
		code, out, errs := clitest.Do(t, "4lw", "srvr", host)
		require.Zero(t, code, errs)
		modes[fourletter.ReadSrvr(out).Mode]++
	}
	require.Equal(t, map[string]int{"leader": 1, "follower": 2}, modes)
	code, _, errs := clitest.Do(t, "create", "--server", hosts[0], "/a", "x")
	require.Zero(t, code, errs)
	began := time.Now()
	require.Zero(t, dev.End(), dev.Err)
	require.Less(t, time.Since(began), shutdownTimeout, "ended by itself")
	left, err := os.ReadDir(os.Getenv("TMPDIR"))
	require.NoError(t, err)
	require.Empty(t, left)
}

// With --tls it says how to connect, and that is so.
func TestDevWithTLS(t *testing.T) {
	t.Setenv("TMPDIR", t.TempDir())
	dev := clitest.Begin(t, "dev", "--client-port", "0", "--tls")
	said := dev.Await(dev.Err, `^quoll (ls / --server \S+ --client-configuration \S+)$`)
	code, out, errs := clitest.Do(t, strings.Fields(said[1])...)
	require.Zero(t, code, errs)
	require.Equal(t, "zookeeper\n", out)
	require.Zero(t, dev.End(), dev.Err)
}

// With a directory, the data is there again.
func TestDevKeepsData(t *testing.T) {
	dir := t.TempDir()
	for _, args := range [][]string{{"create", "/a", "x"}, {"get", "/a"}} {
		dev := clitest.Begin(t, "dev", "--servers", "1", "--client-port", "0", "--dir", dir)
		host := dev.Await(dev.Out, `^(\S+)$`)[1]
		code, _, errs := clitest.Do(t, append([]string{args[0], "--server", host}, args[1:]...)...)
		require.Zero(t, code, errs)
		require.Zero(t, dev.End(), dev.Err)
	}
}

func TestDevUsage(t *testing.T) {
	for _, args := range [][]string{
		{"dev", "--servers", "0"},
		{"dev", "--servers", "10"},
		{"dev", "--client-port", "-1"},
		{"dev", "--client-port", "65534"},
		{"dev", "--log-level", "loud"},
	} {
		code, _, errs := clitest.Do(t, args...)
		require.Equal(t, cli.ExitUsage, code, "%v: %s", args, errs)
	}
}
