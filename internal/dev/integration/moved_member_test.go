package integration

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"quoll"
	"quoll/log/vfs"
	"quoll/transport/client"
	"quoll/transport/wire"
)

// Server 3 moves to the host s4, and server 2's file keeps the old line. The old host then boots,
// and a partition leaves it with server 2. If that one leads, the old host needs to open only a link.
func TestOldHostOfAMovedMemberCompletesNoQuorum(t *testing.T) {
	const stale, old, moved = 1, 2, 3
	for leader := range 2 {
		adjust := func(c *quoll.Config) {
			c.ReconfigEnabled, c.SkipACL = true, true
			if c.MyID == moved+1 {
				c.MyID, c.Servers = old+1, slices.Clone(c.Servers)
				c.Servers[old].Host = host(moved)
			}
		}
		inEnsemble(t, 3, 0, adjust, func(e *ensemble) {
			e.settle()
			e.stop(old)
			e.settle()
			operator := e.dial(client.Options{}, 0)
			_, _, err := operator.Reconfig(e.ctx, joining("server.3=s4:2888:3888:participant;2181"))
			require.NoError(t, err)
			e.disks, e.servers = append(e.disks, vfs.NewMem()), append(e.servers, nil)
			e.start(moved)
			e.settle()
			_, _, err = operator.Reconfig(e.ctx, wire.ReconfigRequest{NewMembers: fmt.Append(nil, "leader=", leader+1), ConfigID: -1})
			require.NoError(t, err)
			e.settle()
			require.Equal(t, leader, e.leader())

			e.start(old)
			time.Sleep(4 * time.Second)
			for _, i := range []int{stale, old} {
				e.net.Partition(host(i), host(0))
				e.net.Partition(host(i), host(moved))
			}
			time.Sleep(5 * time.Second)
			for range 30 {
				require.False(t, e.status(stale).Serving || e.status(old).Serving, "the minority has a leader")
				time.Sleep(time.Second)
			}
			e.session(0).requireOK(1, wire.OpCreate, create("/lock", "", 0))
			require.True(t, e.peer(stale, old).StaleAddress)
			require.False(t, e.peer(stale, 0).StaleAddress)
		})
	}
}
