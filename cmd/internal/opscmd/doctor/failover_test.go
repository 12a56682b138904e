package doctor

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestTakeover(t *testing.T) {
	servers := ensemble(3)
	require.Empty(t, failoverCapacity(servers), "ZooKeeper does not report its capacity")
	for i := range servers {
		set(&servers[i], "quorum_size", 3)
		set(&servers[i], "client_state_bytes", 100<<20)
		set(&servers[i], "client_room_bytes", 50<<20)
		set(&servers[i], "num_alive_connections", 1000)
		set(&servers[i], "client_room_connections", 500)
	}
	require.Empty(t, failoverCapacity(servers))
	require.Empty(t, failoverCapacity(servers[:2]), "the third may have room")

	set(&servers[1], "client_state_bytes", 101<<20)
	set(&servers[2], "num_alive_connections", 1001)
	found := failoverCapacity(servers)
	require.Len(t, found, 2)
	require.Equal(t, "s2", found[0].Server)
	require.Contains(t, found[0].Fact, "take 101 MiB, but the other servers have only 100 MiB free")
	require.Contains(t, found[1].Remedy, "maxCnxns")
}
