//go:build linux

package usage

import (
	"net"
	"os"
	"os/exec"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestRunningProcess(t *testing.T) {
	require.Greater(t, Memory(os.Getpid()), int64(1<<20), "in bytes")
	for deadline := time.Now().Add(time.Minute); CPU(os.Getpid()) < 20*time.Millisecond; {
		require.True(t, time.Now().Before(deadline), "this loop uses no CPU time")
	}
}

func TestExitedProcess(t *testing.T) {
	cmd := exec.CommandContext(t.Context(), "true")
	require.NoError(t, cmd.Run())
	require.Zero(t, CPU(cmd.Process.Pid))
	require.Zero(t, Memory(cmd.Process.Pid, 2181))
}

// Only the sockets of the given local ports count.
func TestQueued(t *testing.T) {
	listener, err := net.ListenTCP("tcp", &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1)})
	require.NoError(t, err)
	defer listener.Close()
	client, err := net.Dial("tcp", listener.Addr().String())
	require.NoError(t, err)
	defer client.Close()
	server, err := listener.Accept()
	require.NoError(t, err)
	defer server.Close()

	_, err = client.Write(make([]byte, 1000))
	require.NoError(t, err)
	ports := []int{listener.Addr().(*net.TCPAddr).Port}
	require.Eventually(t, func() bool { return queued(os.Getpid(), ports) == 1000 }, time.Minute, time.Millisecond)
	require.Zero(t, queued(os.Getpid(), nil))
}
