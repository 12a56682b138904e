package integration

import (
	"context"
	"fmt"
	"net"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"quoll"
	"quoll/log/vfs"
	"quoll/transport"
	"quoll/transport/client"
	"quoll/transport/wire"
)

// Server 3 moves from the host s3 to s4, and server 2's file keeps the old line.
const staleServer, oldHost, newHost = 1, 2, 3

func configureMove(c *quoll.Config) {
	c.ReconfigEnabled, c.SkipACL = true, true
	if c.MyID == newHost+1 {
		c.MyID, c.Servers = oldHost+1, slices.Clone(c.Servers)
		c.Servers[oldHost].Host = host(newHost)
	}
}

// moveAndBootOldHost moves the server, hands the leadership to leader, and starts the old host again.
func (e *ensemble) moveAndBootOldHost(leader int) {
	e.settle()
	e.stop(oldHost)
	e.settle()
	operator := e.dial(client.Options{}, 0)
	_, _, err := operator.Reconfig(e.ctx, joining("server.3=s4:2888:3888:participant;2181"))
	require.NoError(e.t, err)
	e.disks, e.servers = append(e.disks, vfs.NewMem()), append(e.servers, nil)
	e.start(newHost)
	e.settle()

	_, _, err = operator.Reconfig(e.ctx, wire.ReconfigRequest{NewMembers: fmt.Append(nil, "leader=", leader+1), ConfigID: -1})
	require.NoError(e.t, err)
	e.settle()
	require.Equal(e.t, leader, e.leader())

	e.start(oldHost)
	time.Sleep(4 * time.Second)
}

// requireNoLeaderWithOldHost leaves the stale server alone with the old host.
func (e *ensemble) requireNoLeaderWithOldHost() {
	for _, i := range []int{staleServer, oldHost} {
		e.net.Partition(host(i), host(0))
		e.net.Partition(host(i), host(newHost))
	}
	time.Sleep(5 * time.Second)
	for range 30 {
		require.False(e.t, e.status(staleServer).Serving || e.status(oldHost).Serving, "the minority has a leader")
		time.Sleep(time.Second)
	}
	e.session(0).requireOK(1, wire.OpCreate, create("/lock", "", 0))
}

// If the stale server leads, the old host needs to open only a link.
func TestOldHostOfAMovedMemberCompletesNoQuorum(t *testing.T) {
	for leader := range 2 {
		inEnsemble(t, 3, 0, configureMove, func(e *ensemble) {
			e.moveAndBootOldHost(leader)
			e.requireNoLeaderWithOldHost()
			require.True(t, e.peer(staleServer, oldHost).StaleAddress)
			require.False(t, e.peer(staleServer, 0).StaleAddress)
		})
	}
}

// dialsToHost counts the dials to one host.
type dialsToHost struct {
	transport.Network
	host  string
	dials *atomic.Int32
}

func (n dialsToHost) Dial(ctx context.Context, address string) (net.Conn, error) {
	if strings.HasPrefix(address, n.host+":") {
		n.dials.Add(1)
	}
	return n.Network.Dial(ctx, address)
}

// One connection to the old host is enough for an election, even without a partition. So the stale
// server must know the stored membership's addresses before its first dial.
func TestRestartedServerDoesNotDialTheOldHostOfAMovedMember(t *testing.T) {
	var dials atomic.Int32
	adjust := func(c *quoll.Config) {
		configureMove(c)
		if c.MyID == staleServer+1 {
			c.Network = dialsToHost{c.Network, host(oldHost), &dials}
		}
	}
	inEnsemble(t, 3, 0, adjust, func(e *ensemble) {
		e.moveAndBootOldHost(0)
		require.Positive(t, dials.Swap(0), "the dials before the move")

		for range 10 {
			e.kill(staleServer)
			e.start(staleServer)
			time.Sleep(500 * time.Millisecond)
			require.Zero(t, dials.Load())
		}
		e.requireNoLeaderWithOldHost()
	})
}
