package peers

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestOnlyHostsThatTakeTurnsAreRivals(t *testing.T) {
	for name, c := range map[string]struct {
		hosts  string // of consecutive connections, each of which displaces the one before
		gap    time.Duration
		rivals bool
	}{
		"two hosts":               {"abababa", time.Second, true},
		"one turn too few":        {"ababab", time.Second, false},
		"the longest gap":         {"abababa", rivalGap, true},
		"a longer gap":            {"ababababab", rivalGap + 1, false},
		"a pool of NAT addresses": {"abcabcabcabc", time.Second, false},
		"one address":             {"aaaaaaaaaa", time.Second, false},
		"a third host since":      {"abababac", time.Second, false},
	} {
		var r Rivals
		now := time.Unix(0, 0)
		for i := 1; i < len(c.hosts); i++ {
			now = now.Add(c.gap)
			r.record(c.hosts[i-1:i], c.hosts[i:i+1], now)
		}
		if c.rivals {
			require.Equal(t, &[2]string{"a", "b"}, r.Hosts(now.Add(rivalGap)), name)
		} else {
			require.Nil(t, r.Hosts(now), name)
		}
		require.Nil(t, r.Hosts(now.Add(rivalGap+1)), name)
	}
}
