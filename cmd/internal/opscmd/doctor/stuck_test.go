package doctor

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"quoll/transport/fourletter"
)

// An operator who recovered from the servers that are not stuck could lose acknowledged writes.
func TestOutageWithAStuckServer(t *testing.T) {
	servers := ensemble(3)
	lost(&servers[0], Unreachable, "connection refused")
	for i, zxid := range map[int]uint64{1: 0x10a, 2: 0x104} {
		lost(&servers[i], Idle, "")
		servers[i].Diagnosis = &fourletter.Diagnosis{
			ID: uint64(i + 1), Voters: []uint64{1, 2, 3}, Unreachable: []uint64{1}, History: "h", Zxid: zxid,
		}
	}

	servers[1].LoopStuck = true
	outage := Examine(servers, servers)[0]
	require.Equal(t, "no leader, and the event loop of s2 is stuck", outage.Fact)
	require.NotContains(t, outage.Meaning, "s3")
	require.Contains(t, outage.Remedy, "Do not run quoll recover")

	servers[1].LoopStuck, servers[1].DiskBehind = false, true
	require.Contains(t, Examine(servers, servers)[0].Meaning, "The most recent data is on s2")
}

// The advice calls a restart safe only if it has seen a quorum without the stuck server.
func TestRestartOfAStuckServer(t *testing.T) {
	remedy := func(servers []Server, corruptFiles ...string) string {
		lost(&servers[0], Idle, "")
		servers[0].LoopStuck = true
		servers[0].Diagnosis = &fourletter.Diagnosis{ID: 1, CorruptFiles: corruptFiles}
		all := Examine(servers, later(servers))
		own := slices.DeleteFunc(slices.Clone(all), func(f Finding) bool { return f.Server != "s1" })
		require.Equal(t, []string{"s1: is not serving clients: its event loop is stuck"}, found(own))
		return own[0].Remedy
	}
	withoutQuorum := func() []Server {
		servers := ensemble(3)
		lost(&servers[1], Idle, "")
		lost(&servers[2], Unreachable, "connection refused")
		return servers
	}

	require.Contains(t, remedy(ensemble(3), "log.1"), "safe because the other servers have a quorum")
	require.Contains(t, remedy(withoutQuorum()), whenRestartIsSafe)
	require.Contains(t, remedy(withoutQuorum(), "log.1"), "Do not restart")
	require.Contains(t, remedy(ensemble(1)), whenRestartIsSafe)
	require.Contains(t, remedy(ensemble(1), "log.1"), "Do not restart")
}
