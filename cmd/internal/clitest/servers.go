package clitest

import (
	"context"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"quoll"
	"quoll/internal/freeport"
	"quoll/secure"
	"quoll/transport/backup"
	"quoll/zab"
)

// FreePort returns a port that stays reserved until the test ends.
func FreePort(t *testing.T) int {
	t.Helper()
	ports, release, err := freeport.Take(1)
	require.NoError(t, err)
	t.Cleanup(release)
	return ports[0]
}

// ZooCfg writes text to a temporary zoo.cfg and returns its path.
func ZooCfg(t *testing.T, text string) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "zoo.cfg")
	require.NoError(t, os.WriteFile(path, []byte(text), 0o644))
	return path
}

// StartServer starts a standalone server that lives until the test ends, and returns its address.
func StartServer(t *testing.T, change ...func(*quoll.Config)) string {
	cfg := quoll.Config{DataDir: t.TempDir(), ClientAddress: "127.0.0.1:0", NoSync: true, MaxClientCnxns: -1}
	for _, f := range change {
		f(&cfg)
	}
	server, err := quoll.Start(t.Context(), cfg)
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, server.Shutdown(context.WithoutCancel(t.Context()))) })
	require.NoError(t, server.AwaitServing(t.Context()))
	return server.ClientAddr()
}

// RunServer starts a server that lives until the test ends.
func RunServer(t *testing.T, cfg quoll.Config) *quoll.Server {
	t.Helper()
	s, err := quoll.Start(t.Context(), cfg)
	require.NoError(t, err)
	t.Cleanup(func() { _ = s.Shutdown(context.WithoutCancel(t.Context())) }) // the test may have done it
	return s
}

// ConnServer listens on a loopback port and returns its address. It calls handle for each
// connection and then closes it.
func ConnServer(t *testing.T, handle func(net.Conn)) string {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	t.Cleanup(func() { l.Close() })
	go func() {
		for {
			conn, err := l.Accept()
			if err != nil {
				return
			}
			handle(conn)
			conn.Close()
		}
	}()
	return l.Addr().String()
}

// ClosedPort returns a loopback address that the test holds but does not listen on.
func ClosedPort(t *testing.T) string {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	defer l.Close()
	conn, err := net.Dial("tcp", l.Addr().String())
	require.NoError(t, err)
	t.Cleanup(func() { conn.Close() })
	return conn.LocalAddr().String()
}

// TLSSettings parses the zoo.cfg lines that quoll certs prints.
func TLSSettings(t *testing.T, text, prefix string) (s secure.Settings) {
	for line := range strings.Lines(text) {
		name, value, _ := strings.Cut(strings.TrimSpace(line), "=")
		if key, ours := strings.CutPrefix(name, prefix); ours && !strings.HasPrefix(key, "quorum.") {
			_, err := s.Set(key, value)
			require.NoError(t, err)
		}
	}
	return s
}

// ReadFile returns the content of a file in dir.
func ReadFile(t *testing.T, dir, name string) string {
	b, err := os.ReadFile(filepath.Join(dir, name))
	require.NoError(t, err)
	return string(b)
}

// Ensemble describes n servers on the loopback interface, with their data under dir. Their ports stay reserved until
// the test ends. A single server is standalone.
func Ensemble(t *testing.T, n int, dir string) []quoll.Config {
	t.Helper()
	ports, release, err := freeport.Take(2 * n)
	require.NoError(t, err)
	t.Cleanup(release)
	specs, configs := make([]quoll.ServerSpec, n), make([]quoll.Config, n)
	for i := range n {
		specs[i] = quoll.ServerSpec{ID: zab.ServerID(i + 1), Host: "127.0.0.1", LinkPort: ports[2*i], ElectionPort: ports[2*i+1]}
		configs[i] = quoll.Config{
			DataDir: filepath.Join(dir, "server."+strconv.Itoa(i+1)), MyID: specs[i].ID, ClientAddress: "127.0.0.1:0",
			TickTime: time.Second, MaxClientCnxns: -1, FourLetterWords: []string{"*", backup.Word}, ExtendedTypes: true,
		}
		if n > 1 {
			configs[i].Servers = specs
		}
	}
	return configs
}

// RunServers starts servers and waits until all of them serve.
func RunServers(t *testing.T, configs []quoll.Config) (servers []*quoll.Server) {
	t.Helper()
	for _, cfg := range configs {
		servers = append(servers, RunServer(t, cfg))
	}
	AwaitServing(t, servers)
	return servers
}

// RunQuorum is RunServers for a first start without all voters.
func RunQuorum(t *testing.T, configs []quoll.Config) []*quoll.Server {
	t.Helper()
	configs = slices.Clone(configs)
	for i := range configs {
		configs[i].BootstrapWithQuorum = true
	}
	return RunServers(t, configs)
}

// AwaitServing waits until all servers serve.
func AwaitServing(t *testing.T, servers []*quoll.Server) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), 30*time.Second)
	defer cancel()
	for _, s := range servers {
		require.NoError(t, s.AwaitServing(ctx))
	}
}
