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
