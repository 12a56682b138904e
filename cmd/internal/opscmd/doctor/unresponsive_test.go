package doctor

import (
	"testing"

	"github.com/stretchr/testify/require"

	"quoll/transport/fourletter"
)

func TestMeaningOfALostServerIsOnlyWhatWasSeen(t *testing.T) {
	down := func(s []Server, followers int, which ...int) []Server {
		set(&s[0], "synced_followers", followers)
		for _, i := range which {
			lost(&s[i], Unreachable, "connection timed out")
		}
		return s
	}
	weighted := connected(3, 0)
	weighted[0].Diagnosis.Weights = []fourletter.Weight{{ID: 1, Group: 1, Weight: 5}, {ID: 2, Group: 1, Weight: 1}}

	const (
		lastSpare = "The other servers are serving clients, but one more failure would lose the quorum."
		unknown   = "Other servers are serving clients, but their quorum may not survive another failure."
	)
	for name, c := range map[string]struct {
		servers []Server
		want    string
	}{
		"one of three":             {down(ensemble(3), 1, 2), lastSpare},
		"one of five":              {down(ensemble(5), 3, 2), "The other servers are serving clients."},
		"three of five were asked": {down(ensemble(5), 3, 2)[:3], unknown},
		"weights":                  {down(weighted, 1, 2), unknown},
		"a firewall before all":    {down(ensemble(3), 2, 0, 1, 2), "No other server is serving this machine either."},
		"a firewall before two": {
			down(ensemble(3), 2, 0, 1),
			"A server is serving clients, which takes a quorum, so some may only be out of this machine's reach.",
		},
		"a firewall before one": {
			down(ensemble(3), 2, 2),
			lastSpare + " But the leader still has all its followers, so this server may only be out of this machine's reach.",
		},
	} {
		require.Equal(t, c.want, unavailable(c.servers)[0].Meaning, name)
	}
}

func TestProxyIsSuspectedFirstIfAllServersAreSilent(t *testing.T) {
	servers := ensemble(3)
	for i := range servers {
		lost(&servers[i], Silent, "no response")
		f := unavailable(servers)[0]
		if i < len(servers)-1 {
			require.Regexp(t, "^check the machine", f.Remedy)
		} else {
			require.Contains(t, f.Meaning, "proxy")
			require.Regexp(t, "^before any restart", f.Remedy)
		}
	}
}
