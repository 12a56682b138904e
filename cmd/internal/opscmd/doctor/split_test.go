package doctor

import (
	"testing"

	"github.com/stretchr/testify/require"

	"quoll/transport/fourletter"
)

func TestSplit(t *testing.T) {
	first := fourletter.Diagnosis{History: "a1", Epoch: 7, Voters: []uint64{1, 2, 3}}
	recovered := fourletter.Diagnosis{History: "b2", Parent: "a1", Epoch: 264, Voters: []uint64{4, 5}}
	forced := fourletter.Diagnosis{History: "a1", Epoch: 108, Forced: 108, Voters: []uint64{4, 5}}
	elected, changed := first, first
	elected.Epoch++
	changed.Voters = recovered.Voters
	for name, c := range map[string]struct {
		other fourletter.Diagnosis // of s4 and s5
		mode  string               // of s4
		want  []string
		holds string
	}{
		"a recovered site": {
			recovered, "leader",
			[]string{"s1, s4: two leaders and two histories"},
			"s4, s5: leader s4, history b2, recovered from a1, voters [4 5], epoch 264, zxid 0x",
		},
		"its leader was not passed": {recovered, "follower", []string{"s1, s4: two histories"}, "s4, s5: history b2"},
		"a stale survivor": {
			forced, "leader",
			[]string{"s1, s4: two leaders and two branches of one history"},
			"began epoch 108 while most disks were empty or outdated",
		},
		"an election between the replies": {other: elected, mode: "follower"},
		"a membership change":             {other: changed, mode: "follower"},
	} {
		servers := ensemble(5)
		for i := range servers {
			servers[i].Diagnosis = &first
		}
		for i := 3; i < 5; i++ {
			servers[i].Diagnosis = &c.other
			if c.want != nil {
				servers[i].Zxid += 100 << 40
				servers[i].Settings[membership] = "server.4=d\n"
			}
		}
		servers[3].Mode = c.mode
		all := Examine(servers, later(servers))
		require.Equal(t, c.want, found(all), "%s: neither side is reported as behind or misconfigured", name)
		if c.want != nil {
			require.Contains(t, all[0].Meaning, "s1, s2, s3: leader s1, history a1, voters [1 2 3], epoch 7")
			require.Contains(t, all[0].Meaning, c.holds)
			require.Contains(t, all[0].Remedy, "quoll rejoin")
		}
	}
}
