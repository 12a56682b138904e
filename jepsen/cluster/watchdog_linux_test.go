package cluster_test

import (
	"context"
	"os"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"quoll/jepsen/cluster"
)

// A server reports an event loop that makes no progress for 30 s. That must not happen if the whole
// process is paused for longer, or gets almost no processor time.
func TestPausedOrStarvedServerIsNotStuck(t *testing.T) {
	if testing.Short() {
		t.Skip("runs real processes in real time")
	}
	const paused, starved = 0, 1
	const length = 35 * time.Second
	command := cluster.Quoll(quollBinary(t))
	servers := make([]*operation, 2)
	for i := range servers {
		servers[i] = startOperation(t, cluster.Options{Size: 1, Command: command})
	}
	writing, stop := context.WithCancel(t.Context())
	defer stop()
	_, wait := startWriters(t, t.Context(), writing, servers[starved].Cluster)

	servers[paused].Pause(0)
	for begin := time.Now(); time.Since(begin) < length; {
		servers[starved].Pause(0)
		time.Sleep(200 * time.Millisecond)
		servers[starved].Resume(0)
		time.Sleep(time.Millisecond)
	}
	servers[paused].Resume(0)
	stop()
	wait()

	for _, s := range servers {
		require.NoError(t, s.AwaitServing(s.ctx))
		s.Stop(0) // which flushes the log
		log, err := os.ReadFile(s.LogFile(0))
		require.NoError(t, err)
		require.Contains(t, string(log), "server ended")
		require.NotContains(t, string(log), "event loop")
	}
}
