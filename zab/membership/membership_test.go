package membership_test

import (
	"maps"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"

	"quoll/zab"
	"quoll/zab/lineage"
	"quoll/zab/membership"
)

func drawList(t *rapid.T) *membership.List {
	l := &membership.List{}
	ids := rapid.SliceOfNDistinct(rapid.Uint64Range(0, zab.MaxServerNumber), 1, 7, rapid.ID).Draw(t, "ids")
	slices.Sort(ids)
	if len(ids) == 1 {
		l.Alone = zab.MakeServerID(ids[0])
		return l
	}
	for i, n := range ids {
		s := membership.Server{ID: zab.MakeServerID(n), Address: rapid.SampledFrom([]string{"a:1:2", "[::1]:2888:3888"}).Draw(t, "address")}
		s.Observer = i > 0 && rapid.Bool().Draw(t, "observer")
		s.Client = rapid.SampledFrom([]string{"", "0.0.0.0:2181"}).Draw(t, "client")
		l.Servers = append(l.Servers, s)
	}
	if rapid.Bool().Draw(t, "groups") {
		l.Groups, l.Weights = map[int][]zab.ServerID{}, map[zab.ServerID]int{}
		for _, s := range l.Servers {
			if !s.Observer {
				g := rapid.IntRange(1, 3).Draw(t, "group")
				l.Groups[g] = append(l.Groups[g], s.ID)
				l.Weights[s.ID] = rapid.IntRange(1, 3).Draw(t, "weight")
			}
		}
	}
	return l
}

// A list comes back as it was, and says the same about quorums.
func TestRoundTrip(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		l := drawList(t)
		l.HistoryID, l.Version = lineage.ID(rapid.Uint64().Draw(t, "name")), zab.Zxid(rapid.Uint64Min(1).Draw(t, "version"))
		if rapid.Bool().Draw(t, "changing") {
			l.Old = drawList(t)
		}
		got, err := membership.Parse(l.Append(nil))
		require.NoError(t, err)
		require.Equal(t, l, got)
		e, err := l.Ensemble()
		require.NoError(t, err)
		if l.Old != nil {
			old, next := e.Change()
			require.NotNil(t, old)
			var all zab.Set
			for _, id := range next.Voters() {
				all.Add(id)
			}
			require.Equal(t, old.Quorum(all), e.Quorum(all), "a quorum is one of both")
		}
	})
}

// What clients see is what ZooKeeper has there, and nothing of a server that stands alone.
func TestShown(t *testing.T) {
	l := &membership.List{
		Servers:   []membership.Server{{ID: 1, Address: "a:2888:3888", Client: "0.0.0.0:2181"}, {ID: 2, Address: "b:2888:3888", Observer: true}},
		HistoryID: 0xabc, Version: 0x500000007, Old: &membership.List{Alone: 1},
	}
	require.Equal(t, "server.1=a:2888:3888:participant;0.0.0.0:2181\nserver.2=b:2888:3888:observer\nversion=500000007", string(membership.Shown(l.Append(nil))))
	require.Empty(t, membership.Shown((&membership.List{Alone: 7, HistoryID: 1}).Append(nil)))
	require.Equal(t, "server.1=a", string(membership.Shown([]byte("server.1=a"))))
}

func TestParseFaults(t *testing.T) {
	for _, text := range []string{"", "nonsense", "server.1=a:1:2", "server.x=a:1:2:participant", "group.1=a", "version=zz", "#alone=1x", "weight.1=x"} {
		_, err := membership.Parse([]byte(text))
		require.Error(t, err, "%q", text)
	}
	_, err := membership.Parse(make([]byte, membership.MaxText+1))
	require.ErrorContains(t, err, "the limit is")
}

// Whatever is parsed can be written and parsed again.
func FuzzParse(f *testing.F) {
	f.Add([]byte("server.1=a:1:2:participant;0.0.0.0:2181\ngroup.1=1\nweight.1=2\nversion=1\n#ensemble=2\n#old.server.1=b:1:2:observer"))
	f.Add([]byte("\n#ensemble=2\n#alone=0"))
	f.Fuzz(func(t *testing.T, text []byte) {
		l, err := membership.Parse(text)
		if err != nil {
			return
		}
		again, err := membership.Parse(l.Append(nil))
		require.NoError(t, err)
		require.Equal(t, l.Servers, again.Servers)
		require.Equal(t, l.HistoryID, again.HistoryID)
		require.ElementsMatch(t, slices.Collect(maps.Keys(l.Groups)), slices.Collect(maps.Keys(again.Groups)))
	})
}
