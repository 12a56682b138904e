package memory

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"

	_ "quoll/internal/dev/proptest"
)

const testLimit = 256 << 20

// However the uses fill the pool, in any order, none is refused while a third of the limit is free,
// and together they stay below the limit.
func TestPoolHasBothBounds(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		p := NewPool(testLimit, 1<<20)
		p.Set(Tree, rapid.Int64Range(0, testLimit/3).Draw(t, "tree"))
		total := p.Used(Tree)
		for range 40 {
			u := rapid.SampledFrom([]Use{Watches, Connections, Requests, Responses, Events}).Draw(t, "use")
			var available int64
			if u <= Connections {
				available = p.AvailableForClients(rapid.SampledFrom([]Claim{Growth, Newcomer, Resuming}).Draw(t, "claim"))
			} else {
				available = p.Available(u)
			}
			require.Greater(t, total+p.Used(Tree)+available, int64(testLimit*2/3), u)
			n := max(0, available) / rapid.Int64Range(1, 4).Draw(t, "part")
			p.Add(u, n)
			total += n
		}
		require.Less(t, total, int64(testLimit-testLimit/64))
	})
}

// Reading ahead may come at any point. It never causes its own eviction, and once it has returned its
// excess, the uses together stay within the limit.
func TestReadAheadYields(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		p := NewPool(testLimit, 1<<20)
		p.Set(Tree, rapid.Int64Range(0, testLimit/3).Draw(t, "tree"))
		for range 40 {
			part := rapid.Int64Range(1, 4).Draw(t, "part")
			switch u := rapid.SampledFrom([]Use{Watches, Requests, Responses, Events, ReadAhead}).Draw(t, "use"); u {
			case ReadAhead:
				room := p.AheadLimit() - p.Used(u)
				require.False(t, p.TryReadAhead(room+1, p.AheadLimit()))
				require.True(t, room <= 0 || p.TryReadAhead(room/part, p.AheadLimit()))
				require.LessOrEqual(t, p.AheadExcess(), int64(0))
			case Watches:
				p.Add(u, max(0, p.AvailableForClients(Resuming))/part)
			default:
				p.Add(u, max(0, p.Available(u))/part)
			}
			p.Add(ReadAhead, -max(0, p.AheadExcess()))
			require.GreaterOrEqual(t, p.AheadLimit(), int64(testLimit/64))
			require.Less(t, p.Used(Tree)+p.workload()+p.Used(ReadAhead), int64(testLimit))
		}
	})
}

func TestReadAheadYieldsToASnapshot(t *testing.T) {
	p := NewPool(testLimit, 1<<20)
	p.Set(Tree, testLimit/3)
	p.Set(Watches, testLimit/5)
	p.Set(ReadAhead, p.AheadLimit())
	require.Negative(t, p.AheadExcess())
	p.Set(Views, testLimit/3)
	require.Positive(t, p.AheadExcess())
}

func TestCachesYieldToReadAhead(t *testing.T) {
	p := NewPool(testLimit, 1<<20)
	p.Set(Watches, testLimit/3*2)
	require.Positive(t, min(p.HistoryLimit(), p.AvailableForLoans()))
	p.Set(ReadAhead, testLimit/6)
	require.Zero(t, p.HistoryLimit())
	require.Negative(t, p.AvailableForLoans())
}

func TestSharesAreGuaranteed(t *testing.T) {
	for _, tree := range []int64{0, testLimit / 3, testLimit / 12 * 5} {
		p := NewPool(testLimit, 1<<20)
		p.Set(Tree, tree)
		p.Set(Views, tree)
		require.GreaterOrEqual(t, p.AvailableForClients(Growth), int64(testLimit/4))
		p.Add(Watches, p.AvailableForClients(Growth))
		for _, u := range []Use{Responses, Requests, Events} {
			require.Equal(t, p.Share(u), p.Available(u), u)
			p.Add(u, p.Available(u))
		}
	}
	p := NewPool(testLimit, 1<<20)
	p.Set(Tree, testLimit)
	require.Positive(t, p.AvailableForClients(Growth), "a client must be able to shrink the tree")
}

func TestResponsesTakeTurnsWhenConnectionsFillThePool(t *testing.T) {
	for name, c := range map[string]struct {
		tree, watches, connections int64 // MiB
		atOnce                     bool
	}{
		"connections within their share": {85, 0, 64, true},
		"few connections":                {0, 180, 10, true},
		"many connections":               {0, 150, 40, false},
		"many connections, half full":    {0, 0, 128, true},
	} {
		p := NewPool(testLimit, 1<<20)
		p.Set(Tree, c.tree<<20)
		p.Set(Watches, c.watches<<20)
		p.Set(Connections, c.connections<<20)
		require.True(t, p.TryReserve(Responses, 1<<20), name)
		require.Equal(t, c.atOnce, p.TryReserve(Responses, 16<<20), name)
		p.Set(Responses, 0)
		p.SetUrgent(true)
		require.True(t, p.TryReserve(Responses, p.Assured(Responses)), name)
	}
}

func TestEncryptedInputMakesReadBuffersSmall(t *testing.T) {
	for free, most := range map[int64]int64{-1 << 20: 4 << 20, 50 << 20: 50 << 20} {
		p := NewPool(testLimit, 1<<20)
		p.Set(Connections, p.lendable()-free)
		p.Set(Sockets, most)
		require.False(t, p.TightInput())
		p.Add(Sockets, 1)
		require.True(t, p.TightInput())
	}
}

func TestSmallReservationsOvertakeLargeOnes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := NewPool(testLimit, 1<<20)
		p.Add(Events, p.Available(Events))
		for p.TryReserve(Responses, 1<<20) {
		}
		reserved := make(chan bool, 1)
		go func() { reserved <- p.Reserve(Responses, 1<<20, time.Minute, nil, nil) }()
		time.Sleep(time.Second)
		require.Empty(t, reserved)
		require.EqualValues(t, 1<<20, p.Shortage(Responses))
		require.True(t, p.TryReserve(Responses, 10_000))
		p.Set(Events, 0)
		require.True(t, <-reserved, "what another use returns is lent too")
		require.Zero(t, p.Shortage(Responses))
	})
}
