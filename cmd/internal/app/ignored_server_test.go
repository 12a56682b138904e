package app

import (
	"context"
	"net"
	"strings"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	"quoll/cmd/internal/clitest"
	"quoll/transport"
)

// offline refuses every connection, so that no test reaches a real server on the default port.
type offline struct{ transport.Network }

func (offline) Dial(context.Context, string) (net.Conn, error) { return nil, syscall.ECONNREFUSED }

// A command that uses the default server although QUOLL_SERVER names another says so, once.
func TestIgnoredServerVariable(t *testing.T) {
	notes := func(line string) int {
		r := clitest.InvokeOn(t, offline{}, "", append(strings.Fields(line), "--timeout=100ms")...)
		require.Equal(t, 1, r.Code, "%s: %s", line, r.Err)
		require.NotContains(t, r.Out, "QUOLL_SERVER")
		return strings.Count(r.Err, "ignores QUOLL_SERVER and uses 127.0.0.1:2181")
	}
	t.Setenv("QUOLL_SERVER", "127.0.0.1:1")
	for _, line := range []string{"status", "status --json", "doctor", "top", "health", "4lw srvr", "bench"} {
		require.Equal(t, 1, notes(line), line)
	}
	config := clitest.ZooCfg(t, "dataDir="+t.TempDir()+"\nclientPort=2181\nclientPortAddress=127.0.0.1\n")
	for _, line := range []string{
		"status 127.0.0.1:2181", "status --server 127.0.0.1:2181", "health --config " + config,
		"4lw srvr 127.0.0.1:2181", "bench --servers 127.0.0.1:2181", "bench --server 127.0.0.1:2181", "get /a",
	} {
		require.Zero(t, notes(line), line)
	}
	for _, same := range []string{"", "127.0.0.1:2181"} {
		t.Setenv("QUOLL_SERVER", same)
		require.Zero(t, notes("status"), same)
	}
}
