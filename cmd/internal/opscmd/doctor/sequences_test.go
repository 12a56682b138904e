package doctor

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestSequenceNumbersRunOut(t *testing.T) {
	servers := ensemble(3)
	require.Empty(t, Examine(servers, servers))

	set(&servers[0], "/lock_sequence_numbers_left", 1000) // a former leader
	set(&servers[2], "/lock_sequence_numbers_left", 1000)
	set(&servers[2], `/queue\n_sequence_numbers_left`, 0)
	found := Examine(servers, servers)
	require.Len(t, found, 2)
	require.Equal(t, "SequencesRunOut", found[0].Problem.Code())
	require.Equal(t, `the znode "/lock" has 1,000 sequence numbers left`, found[0].Fact)
	require.Equal(t, `the znode "/queue\n" has 0 sequence numbers left`, found[1].Fact)
}

func TestProtectedZnodesAreStillReported(t *testing.T) {
	servers := ensemble(3)
	set(&servers[0], "(protected)_sequence_numbers_left", 5)
	set(&servers[0], "(protected)_most_children", 200_001)
	facts := func() (all []string) {
		for _, f := range Examine(servers, servers) {
			all = append(all, f.Fact)
		}
		return all
	}
	const unnamed = "a protected znode, which doctor names when it runs on the leader's host, has "
	require.ElementsMatch(t, []string{unnamed + "5 sequence numbers left", unnamed + "200,001 children"}, facts())

	set(&servers[1], "/app/queue_most_children", 200_000)
	require.Contains(t, facts(), `the znode "/app/queue" has 200,000 children`)
}
