package doctor

import (
	"testing"

	"github.com/stretchr/testify/require"

	"quoll/transport/fourletter"
)

func TestAMoveIsSafeOnceAQuorumIsInformed(t *testing.T) {
	servers := ensemble(3)
	for i := range servers {
		servers[i].Diagnosis = &fourletter.Diagnosis{
			ID: uint64(i + 1), History: "a", Voters: []uint64{1, 2, 3}, StartedAt: 10, Watermarks: map[uint64]uint64{3: 11},
		}
	}
	require.Empty(t, Moves(servers), "nothing suggests a move")

	servers[1].Diagnosis.ListedElsewhere = []uint64{3}
	require.Regexp(t, "^if server 3 has moved, that is safe now", Moves(servers)[0])

	servers[1].Diagnosis.ListedElsewhere, servers[2].Diagnosis.Copied = nil, true
	servers[0].Diagnosis.Watermarks[3] = 10
	require.Len(t, Moves(servers), 1)
	require.Contains(t, Moves(servers)[0], "could still count", "its own table is no evidence")
}
