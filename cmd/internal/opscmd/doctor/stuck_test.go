package doctor

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"quoll/transport/fourletter"
)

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
