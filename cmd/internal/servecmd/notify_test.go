package servecmd

import (
	"fmt"
	"net"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"quoll/cmd/internal/clitest"
)

// A service manager hears when clients are served, as what, and that the server ends.
func TestAnnounce(t *testing.T) {
	t.Chdir(t.TempDir()) // the name of a socket has to be short
	listener, err := net.ListenUnixgram("unixgram", &net.UnixAddr{Name: "notify", Net: "unixgram"})
	require.NoError(t, err)
	defer listener.Close()
	hear := func() string {
		require.NoError(t, listener.SetReadDeadline(time.Now().Add(30*time.Second)))
		buf := make([]byte, 4096)
		n, err := listener.Read(buf)
		require.NoError(t, err)
		return string(buf[:n])
	}
	t.Setenv("NOTIFY_SOCKET", "notify")

	c := clitest.Begin(t, "serve", alone(t))
	require.Equal(t, "STATUS=Starting, not serving clients yet", hear())
	require.Equal(t, "READY=1", hear())
	for heard := ""; heard != "STATUS=Serving clients, mode standalone"; {
		heard = hear()
		require.Contains(t, heard, "STATUS=")
	}
	c.Stop()
	require.Equal(t, "STOPPING=1\nSTATUS=Shutting down", hear())
	require.Zero(t, <-c.Code, c.Err)
}

// A listener that is gone, or that does not read, keeps no server from starting and ending.
func TestAnnounceToNobody(t *testing.T) {
	t.Setenv("NOTIFY_SOCKET", filepath.Join(t.TempDir(), "nobody"))
	c := clitest.Begin(t, "serve", alone(t))
	c.Await(c.Err, "clients are served")
	require.Zero(t, c.End(), c.Err)
	require.Contains(t, c.Err.String(), "cannot notify the service manager")
}

// alone makes a zoo.cfg of a server without others.
func alone(t *testing.T) string {
	return clitest.ZooCfg(t, fmt.Sprintf("dataDir=%s\nclientPort=%d\nclientPortAddress=127.0.0.1\n", t.TempDir(), clitest.FreePort(t)))
}
