package opscmd

import (
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quoll"
	"quoll/cmd/internal/clitest"
)

// A server that gave up its data for the leader's is noted, although it has restarted since.
func TestDoctorNotesQuarantine(t *testing.T) {
	configs := clitest.Ensemble(t, 3, t.TempDir())
	alone := quoll.Config{DataDir: configs[2].DataDir, MyID: 3, ClientAddress: "127.0.0.1:0"}
	other := clitest.RunServers(t, []quoll.Config{alone})[0]
	(&clitest.Shell{T: t, Server: other.ClientAddr()}).Must("create /only-here")
	require.NoError(t, other.Shutdown(t.Context()))

	servers := clitest.RunQuorum(t, configs[:2])
	odd := clitest.RunServer(t, configs[2])
	require.ErrorIs(t, odd.AwaitServing(t.Context()), quoll.ErrDataAside)
	<-odd.Done()
	odd = clitest.RunServers(t, configs[2:])[0]
	events, err := filepath.Glob(filepath.Join(configs[2].DataDir, "quarantine", "*-abandoned-*"))
	require.NoError(t, err)
	require.Len(t, events, 1)

	hosts := strings.Join([]string{servers[0].ClientAddr(), servers[1].ClientAddr(), odd.ClientAddr()}, ",")
	note := odd.ClientAddr() + ": has quarantined data since it started, in quarantine/" + filepath.Base(events[0]) + ". It differed"
	require.EventuallyWithT(t, func(c *assert.CollectT) {
		r := clitest.Invoke(t, "", "doctor", hosts)
		require.Contains(c, r.Err, note)
		require.Equal(c, 1, strings.Count(r.Err, "has quarantined"))
		require.NotContains(c, r.Out, "quarantined", "it is no finding")
	}, time.Minute, 10*time.Millisecond)
}
