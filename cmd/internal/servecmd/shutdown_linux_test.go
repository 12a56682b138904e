package servecmd

import (
	"net"
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"quoll"
	"quoll/log"
	"quoll/transport/client"
	"quoll/transport/memnet"
	"quoll/zab"
)

// Neither the command's own timeout nor systemd's ends a server whose tree is only in memory.
func TestShutdownWaitsForAnUnsavedTree(t *testing.T) {
	t.Chdir(t.TempDir()) // the name of a socket has to be short
	manager, listenErr := net.ListenUnixgram("unixgram", &net.UnixAddr{Name: "notify", Net: "unixgram"})
	require.NoError(t, listenErr)
	defer manager.Close()
	t.Setenv("NOTIFY_SOCKET", "notify")

	synctest.Test(t, func(t *testing.T) {
		dir, host := t.TempDir(), memnet.New().Host("127.0.0.1")
		s, err := quoll.Start(t.Context(), quoll.Config{DataDir: dir, ClientAddress: "127.0.0.1:2181", Network: host})
		require.NoError(t, err)
		require.NoError(t, s.AwaitServing(t.Context()))
		session, err := client.Dial(t.Context(), client.Options{Servers: []string{s.ClientAddr()}, Dial: host.Dial})
		require.NoError(t, err)
		session.Abandon()
		obstacle := filepath.Join(dir, log.SnapshotName(zab.Zxid(s.Status().Zxid)))
		require.NoError(t, os.MkdirAll(filepath.Join(obstacle, "busy"), 0o755))
		require.NoError(t, os.Remove(filepath.Join(dir, log.SegmentName(1))))

		result := make(chan error, 1)
		go func() { result <- shutdown([]*quoll.Server{s}) }()
		time.Sleep(3 * shutdownTimeout)
		synctest.Wait()
		gaveUp := len(result) > 0
		require.NoError(t, os.RemoveAll(obstacle))
		<-s.Done()
		require.False(t, gaveUp)
		require.NoError(t, <-result)
		require.FileExists(t, obstacle)
	})

	require.NoError(t, manager.SetReadDeadline(time.Now().Add(30*time.Second)))
	heard := make([]byte, 4096)
	n, err := manager.Read(heard)
	require.NoError(t, err)
	require.Contains(t, string(heard[:n]), "EXTEND_TIMEOUT_USEC=60000000\n")
}
