package startup

import (
	"testing"

	"github.com/stretchr/testify/require"

	"quoll/zkdata"
)

// Positions are in the order of ZooKeeper's votes, and above every zxid that a client can have seen.
func TestPositionKeepsTheOrderOfVotes(t *testing.T) {
	var previous Import
	for current := uint32(250); current < 260; current++ {
		for epoch := uint32(249); epoch <= current; epoch++ {
			for _, counter := range []uint64{1, 2, 70_000, 1<<24 - 1} {
				vote := Import{CurrentEpoch: current, AcceptedEpoch: current, Last: zkdata.Zxid(uint64(epoch)<<32 + counter)}
				require.Greater(t, vote.Position(), previous.Position(), "%+v after %+v", vote, previous)
				require.Greater(t, uint64(vote.Position()), max(uint64(vote.Last), uint64(current)<<32))
				require.LessOrEqual(t, vote.Position().Epoch(), vote.Promise())
				previous = vote
			}
		}
	}
}
