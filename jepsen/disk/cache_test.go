package disk

import (
	"bytes"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"
)

type memory []byte

func (m memory) ReadAt(b []byte, offset int64) (int, error)  { return copy(b, m[offset:]), nil }
func (m memory) WriteAt(b []byte, offset int64) (int, error) { return copy(m[offset:], b), nil }

// Reads see every write, the medium changes only at a flush, and a tear leaves each sector as it
// was at some time since then.
func TestWriteCache(t *testing.T) {
	const size = 8 * sectorSize
	for seed := range uint64(200) {
		rnd := rand.New(rand.NewPCG(seed, 0))
		span := func() (from, to int) {
			from = rnd.IntN(size/512) * 512
			return from, min(size, from+512*(1+rnd.IntN(24)))
		}
		durable, visible := make(memory, size), make(memory, size)
		c, states := newWriteCache(durable), []memory{slices.Clone(visible)} // since the last flush
		for i := range 30 {
			from, to := span()
			copy(visible[from:], bytes.Repeat([]byte{byte(1 + i)}, to-from))
			require.NoError(t, c.write(visible[from:to], int64(from)))
			if rnd.IntN(8) == 0 {
				require.NoError(t, c.flush())
				states = nil
			}
			states = append(states, slices.Clone(visible))
			require.True(t, bytes.Equal(states[0], durable), "seed %d", seed)

			from, to = span()
			got := make([]byte, to-from)
			require.NoError(t, c.read(got, int64(from)))
			require.True(t, bytes.Equal(visible[from:to], got), "seed %d", seed)
		}

		require.NoError(t, c.tear(seed))
		for at := 0; at < size; at += sectorSize {
			require.True(t, slices.ContainsFunc(states, func(state memory) bool {
				return bytes.Equal(state[at:at+sectorSize], durable[at:at+sectorSize])
			}), "seed %d", seed)
		}
	}
}

// Two writes of the same two sectors can leave each sector in any of its three states, and the seed
// decides which.
func TestTearReachesEveryState(t *testing.T) {
	tear := func(seed uint64) [2]byte {
		durable := make(memory, 2*sectorSize)
		c := newWriteCache(durable)
		for _, content := range []byte{1, 2} {
			require.NoError(t, c.write(bytes.Repeat([]byte{content}, len(durable)), 0))
		}
		require.NoError(t, c.tear(seed))
		return [2]byte{durable[0], durable[sectorSize]}
	}
	seen := map[[2]byte]bool{}
	for seed := range uint64(200) {
		first := tear(seed)
		require.Equal(t, first, tear(seed))
		seen[first] = true
	}
	require.Len(t, seen, 3*3)
}
