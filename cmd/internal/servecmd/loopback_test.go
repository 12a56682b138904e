package servecmd

import (
	"context"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"quoll"
	"quoll/cmd/internal/clitest"
	"quoll/transport"
)

// noRoute is a host that can listen, but reaches no other.
type noRoute struct{ transport.TCP }

func (noRoute) Dial(context.Context, string) (net.Conn, error) { return nil, syscall.ECONNREFUSED }

func TestPeerPortsOnLoopback(t *testing.T) {
	const cure = "quorumListenOnAllIPs=true"
	dir := filepath.ToSlash(t.TempDir())
	require.NoError(t, os.WriteFile(dir+"/myid", []byte("1"), 0o600))
	own := fmt.Sprintf("dataDir=%s\nserver.1=localhost:%d:%d;127.0.0.1:%d\nserver.2=127.0.0.2:1:2\n",
		dir, clitest.FreePort(t), clitest.FreePort(t), clitest.FreePort(t))
	check := func(more string) string {
		r := clitest.Invoke(t, "", "serve", "--check", clitest.ZooCfg(t, own+more))
		require.Zero(t, r.Code, r.Err)
		return r.Err
	}
	const remote = "server.3=192.0.2.3:1:2\n"
	require.Contains(t, check(remote), cure)
	require.NotContains(t, check(remote+cure), cure)
	require.NotContains(t, check("server.3=localhost:1:2"), cure)

	cfg, _, err := quoll.ReadConfig(clitest.ZooCfg(t, own+remote), nil)
	require.NoError(t, err)
	cfg.Network = noRoute{}
	server, err := quoll.Start(t.Context(), cfg)
	require.NoError(t, err)
	defer server.Shutdown(context.Background())
	require.Eventually(t, func() bool {
		return strings.Contains(clitest.Invoke(t, "", "4lw", "diag", "--server", cfg.ClientAddress).Out, `"loopback"`)
	}, time.Minute, 10*time.Millisecond)
}
