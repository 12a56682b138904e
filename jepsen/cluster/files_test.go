//go:build unix

package cluster_test

import (
	"bytes"
	"context"
	"fmt"
	"net"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"quoll/jepsen/cluster"
	"quoll/transport/client"
	"quoll/transport/wire"
)

// Clients connect until no more are taken. What they leave is enough for the server: its log goes on in new files,
// snapshots are written, a server that comes back is synced, operators get answers, and the log says what to raise.
func TestClientsLeaveFileDescriptors(t *testing.T) {
	if testing.Short() {
		t.Skip("runs real processes in real time")
	}
	const limit, clients = 250, 300
	ctx, cancel := context.WithTimeout(t.Context(), 4*time.Minute)
	defer cancel()
	c, err := cluster.Start(cluster.Options{
		Dir: t.TempDir(), Size: 3, Command: cluster.Quoll(quollBinary(t)),
		Extra:  []string{"maxClientCnxns=0", "snapCount=20", "maxSessionTimeout=120000"},
		Prefix: func(int) []string { return []string{"sh", "-c", fmt.Sprintf(`ulimit -n %d; exec "$0" "$@"`, limit)} },
	})
	t.Cleanup(c.Close)
	require.NoError(t, err)
	require.NoError(t, c.AwaitServing(ctx))
	writer, err := client.Dial(ctx, client.Options{Servers: c.Servers()[:1], SessionTimeout: 2 * time.Minute})
	require.NoError(t, err)
	t.Cleanup(writer.Abandon)

	served := 0
	for _, address := range c.Servers() {
		for range clients {
			var nc net.Conn
			nc, err = net.DialTimeout("tcp", address, 5*time.Second)
			require.NoError(t, err)
			t.Cleanup(func() { nc.Close() })
			if answersHandshake(nc) {
				served++
			}
		}
	}
	require.Less(t, served, 3*limit)
	require.Greater(t, served, limit)
	t.Logf("%d of %d clients are served", served, 3*clients)

	data := bytes.Repeat([]byte("x"), 900_000)
	_, err = writer.Create(ctx, "/x", nil, nil, wire.Persistent)
	require.NoError(t, err)
	for i := range 60 { // of 54 MB: several files of the log, and snapshots
		if i == 20 {
			c.Kill(2)
		}
		if i == 40 {
			require.NoError(t, c.Restart(2))
		}
		_, err := writer.SetData(ctx, "/x", data, wire.AnyVersion)
		require.NoError(t, err, "write %d", i)
	}
	for i := range c.Servers() {
		require.NoError(t, cluster.Await(ctx, "an answer to an operator", func() bool { return c.Mode(ctx, i) != "" }))
	}
	require.NoError(t, c.Failed())
}

// answersHandshake opens a session, and reports whether there was an answer.
func answersHandshake(nc net.Conn) bool {
	hello := wire.ConnectRequest{TimeoutMs: 120_000, Password: make([]byte, wire.PasswordSize)}
	_ = nc.SetDeadline(time.Now().Add(10 * time.Second))
	if _, err := nc.Write(wire.EndFrame(hello.Append(wire.BeginFrame(nil)), 0)); err != nil {
		return false
	}
	_, err := nc.Read(make([]byte, 100))
	return err == nil
}
