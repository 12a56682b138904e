package replica

import (
	"testing"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"

	"quoll/zab"
)

// Exactly those are outvoted who differ from a majority of all voters, whoever else has replied.
func TestTallyNeedsAQuorumOfTheVoters(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		const servers = 7
		var cfg zab.EnsembleConfig
		voters := zab.ServerID(rapid.IntRange(1, servers).Draw(t, "voters"))
		digests, votes := map[zab.ServerID]uint64{}, map[uint64]int{}
		for id := zab.ServerID(1); id <= servers; id++ {
			digest := rapid.Uint64Range(0, 3).Draw(t, "digest, or 0 for no reply")
			if digest != 0 {
				digests[id] = digest
			}
			if id <= voters {
				cfg.Voters = append(cfg.Voters, id)
				votes[digest]++
			} else {
				cfg.Observers = append(cfg.Observers, id)
			}
		}
		ensemble, err := zab.NewEnsemble(cfg)
		require.NoError(t, err)

		var majority uint64
		for digest, n := range votes {
			if 2*n > len(cfg.Voters) {
				majority = digest
			}
		}
		agreed, agreeing, outvoted := tally(digests, ensemble)
		require.Equal(t, majority, agreed)
		for id := zab.ServerID(1); id <= servers; id++ {
			decided := majority != 0 && digests[id] != 0
			require.Equal(t, decided && digests[id] == majority, agreeing.Has(id))
			require.Equal(t, decided && digests[id] != majority, outvoted.Has(id))
		}
	})
}
