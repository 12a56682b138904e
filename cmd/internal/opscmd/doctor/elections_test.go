package doctor

import (
	"testing"

	"github.com/stretchr/testify/require"
)

// restarted makes s a server that started within the hour, and has lost its leader n times since.
func restarted(s *Server, n int) {
	set(s, "elections_last_hour", 1+n, "start_elections_total", 1, "leader_gone_elections_total", n)
}

// longRunning makes s a server that started earlier, and has lost its leader n times in the hour.
func longRunning(s *Server, n int) {
	set(s, "elections_last_hour", n, "start_elections_total", 1, "leader_gone_elections_total", n)
}

func TestRollingRestartCausesNoFinding(t *testing.T) {
	for _, voters := range []int{3, 5, 7} {
		servers := ensemble(voters)
		for i := range servers {
			restarted(&servers[i], voters-1-i) // each led when its turn came
		}
		require.Empty(t, elections(servers), "%d voters", voters)
		require.Empty(t, elections(servers[:1]), "one of %d voters", voters)

		restarted(&servers[0], voters) // as on a server that was added before the first restart
		set(&servers[0], "elections_last_hour", voters+2, "may_vote_elections_total", 1, "asked_elections_total", 9)
		require.Empty(t, elections(servers), "%d voters", voters)

		restarted(&servers[1], voters+1)
		require.Len(t, elections(servers), 1, "more elections than restarts of %d voters", voters)
	}
}

func TestOnlyRestartsExcuseElections(t *testing.T) {
	servers := ensemble(7)
	for i := range servers {
		longRunning(&servers[i], 4)
	}
	require.Len(t, elections(servers), 1)

	for i := range 4 {
		restarted(&servers[i], 3-i)
	}
	require.Empty(t, elections(servers), "halfway through a rolling restart")

	servers[0].Mode = "observer"
	set(&servers[0], "quorum_size", 6)
	require.Len(t, elections(servers), 1, "an observer's restart causes no election")
}
