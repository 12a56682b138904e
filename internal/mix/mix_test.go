package mix

import (
	"testing"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"

	_ "quoll/internal/proptest"
)

func TestPairEqualsTwoHashes(t *testing.T) {
	input := rapid.Custom(func(t *rapid.T) []byte {
		n := rapid.IntRange(0, 70).Draw(t, "length")
		return rapid.SliceOfN(rapid.Byte(), n, n).Draw(t, "bytes")
	})
	rapid.Check(t, func(t *rapid.T) {
		seed, a, b := rapid.Uint64().Draw(t, "seed"), input.Draw(t, "a"), input.Draw(t, "b")
		ofA, ofB := Pair(seed, a, b)
		require.Equal(t, Hash(seed, a), ofA)
		require.Equal(t, Hash(seed, b), ofB)
	})
}
