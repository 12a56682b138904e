package doctor

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/require"
)

// zooKeepers returns ZooKeeper servers that gave these replies, as pairs of a zxid and a count.
func zooKeepers(replies ...[]int64) []Server {
	all := ensemble(len(replies))
	for i := range all {
		all[i].Version = "3.5.10"
		for pair := range slices.Chunk(replies[i], 2) {
			all[i].Counts = append(all[i].Counts, Count{uint64(pair[0]), pair[1]})
		}
	}
	return all
}

func TestZnodeCounts(t *testing.T) {
	still := func(znodes int64) []int64 { return []int64{7, znodes, 7, znodes} }
	elected := []int64{1 << 32, 4, 1 << 32, 4}
	busy := []int64{1, 11, 1, 11, 2, 12, 2, 12, 3, 13, 3, 13}
	for name, c := range map[string]struct {
		servers         []Server
		odd, skipped    string
		needsMoreCounts bool
	}{
		"equal":            {servers: zooKeepers(still(5), still(5), still(5))},
		"one differs":      {servers: zooKeepers(still(5), still(4), still(5)), odd: "s2"},
		"two of five":      {servers: zooKeepers(still(4), still(4), still(5), still(5), still(5)), odd: "s1, s2"},
		"no majority":      {servers: zooKeepers(still(4), still(5)), odd: "s1, s2"},
		"alone":            {servers: zooKeepers(still(4))},
		"another zxid":     {servers: zooKeepers([]int64{8, 4, 8, 4}, still(5), still(5)), skipped: "s1"},
		"new leader":       {servers: zooKeepers(elected, still(4), still(4))},
		"odd new leader":   {servers: zooKeepers(elected, still(5), still(5)), odd: "s1"},
		"stale follower":   {servers: zooKeepers(elected, still(5), []int64{8, 4, 8, 4}), skipped: "s1, s2, s3"},
		"one follower":     {servers: zooKeepers(elected, still(5)), skipped: "s1, s2"},
		"three of five":    {servers: zooKeepers(elected, still(5), still(5), nil, nil)[:3], skipped: "s1"},
		"three zxids":      {servers: zooKeepers(busy, busy, []int64{1, 10, 1, 10, 2, 11, 2, 11, 3, 12, 3, 12}), odd: "s3"},
		"equal in the end": {servers: zooKeepers(append(busy, 4, 13, 4, 13), []int64{1, 10, 1, 10, 2, 11, 2, 11, 3, 12, 3, 12, 4, 13, 4, 13})},
		"two zxids": {
			servers: zooKeepers(busy, []int64{1, 12, 1, 12, 1, 12, 2, 13, 2, 13}), skipped: "s1, s2", needsMoreCounts: true,
		},
		"unequal differences": {
			servers: zooKeepers(busy, []int64{1, 12, 1, 12, 2, 13, 2, 13, 3, 12, 3, 12}), skipped: "s1, s2", needsMoreCounts: true,
		},
		"torn replies": {
			servers: zooKeepers(busy, []int64{1, 12, 2, 13, 3, 14}), skipped: "s1, s2", needsMoreCounts: true,
		},
		"within a long transaction": {
			servers: zooKeepers(still(900), []int64{7, 800, 7, 300, 7, 300}), skipped: "s1, s2", needsMoreCounts: true,
		},
	} {
		t.Run(name, func(t *testing.T) {
			var odd []Server
			for _, f := range Examine(c.servers, c.servers) {
				require.Equal(t, Diverged, f.Problem)
				odd = append(odd, Server{Name: f.Server})
			}
			require.Equal(t, c.odd, names(odd))
			skipped := ""
			for _, skip := range Skipped(c.servers, nil) {
				if skip.Checks == "znode counts" {
					skipped = skip.Server
				}
			}
			require.Equal(t, c.skipped, skipped)
			require.Equal(t, c.needsMoreCounts, NeedsCounts(c.servers))
		})
	}
}

func TestZnodeCountsThatCannotBeCompared(t *testing.T) {
	for name, change := range map[string]func(a, b *Server){
		"releases":    func(_, b *Server) { b.Version = "3.4.14" },
		"Quoll":       func(a, b *Server) { a.Version, b.Version = "3.9.5-quoll-1", "3.9.5-quoll-1" },
		"standalone":  func(_, b *Server) { b.Mode = "standalone" },
		"read-only":   func(_, b *Server) { b.Mode = "read-only" },
		"two leaders": func(_, b *Server) { b.Mode = "leader" },
	} {
		all := zooKeepers([]int64{7, 4, 7, 4}, []int64{7, 5, 7, 5})
		change(&all[0], &all[1])
		require.False(t, slices.ContainsFunc(Examine(all, all), func(f Finding) bool { return f.Problem == Diverged }), name)
	}
}
