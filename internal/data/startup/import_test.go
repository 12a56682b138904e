package startup

import (
	"bytes"
	"testing"

	"github.com/stretchr/testify/require"

	"quoll/internal/data/zkdata"
	"quoll/tree"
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

// Servers of one ensemble differ in /zookeeper/config, which each writes when it starts. If their seeds
// differed too, all but the leader would quarantine an up-to-date tree and fetch it again.
func TestEqualTreesGiveEqualSeeds(t *testing.T) {
	seedOf := func(change func(*tree.Znode)) []byte {
		all := tree.New(tree.Options{}).Content().Znodes
		content := &tree.Content{Znodes: func(yield func(*tree.Znode) bool) {
			for z := range all {
				if change(z); !yield(z) {
					return
				}
			}
		}}
		var b bytes.Buffer
		require.NoError(t, (&Import{CurrentEpoch: 1, Last: 1<<32 + 7}).Seed().write(content, nil, &b))
		return b.Bytes()
	}
	rewritten := func(path string) []byte {
		return seedOf(func(z *tree.Znode) {
			if string(z.Path) == path {
				z.Data, z.Mzxid, z.Mtime = []byte("version=100000000"), 1<<32, 1_700_000_000_000
			}
		})
	}
	require.Equal(t, rewritten("none"), rewritten(configPath))
	require.NotEqual(t, rewritten("none"), rewritten("/zookeeper/quota"))
}
