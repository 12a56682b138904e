package doctor

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"quoll/transport/fourletter"
)

func TestOutageHasOneCause(t *testing.T) {
	type diagnosis = fourletter.Diagnosis
	is := func(c fourletter.Condition) func(*diagnosis) {
		return func(d *diagnosis) { d.Condition, d.MayVote = c, false }
	}
	for step, change := range map[string]func(*diagnosis){
		"^correct myid":                               is(fourletter.Misplaced),
		"^unless .*quoll recover":                     is(fourletter.Unsynced),
		"^free some space":                            is(fourletter.DiskFull),
		"^check .* ports.* Both directions.* resolve": func(d *diagnosis) { d.Unreachable = []uint64{1} },
		"^start the servers":                          func(d *diagnosis) { d.Unreachable = []uint64{4} },
		"^choose .*quoll rejoin":                      func(d *diagnosis) { d.History = fmt.Sprint(d.ID) },
	} {
		var servers []Server
		for id := uint64(1); id <= 3; id++ {
			d := &diagnosis{ID: id, History: "a", Zxid: 1 + id%3, Voters: []uint64{1, 2, 3}, MayVote: true}
			if id > 1 {
				change(d)
			}
			servers = append(servers, Server{Name: fmt.Sprint("zoo", id), State: Idle, Diagnosis: d})
		}
		found := Examine(servers, servers)
		require.Len(t, found, 1, step)
		require.Regexp(t, step, found[0].Remedy)
		require.Contains(t, found[0].Meaning, "most recent data is on zoo2", step)
	}
}

func TestOutageNeedsEnoughWitnesses(t *testing.T) {
	// alone returns the given servers, each cut off from all others.
	alone := func(voters int, ids ...int) (some []Server) {
		s := connected(voters, 1)
		stopServing(s, ids...)
		for _, id := range ids {
			d := s[id-1].Diagnosis
			d.Unreachable = []uint64{1}
			some = append(some, s[id-1])
		}
		return some
	}
	misplaced, light, heavy := alone(3, 2), alone(3, 2), alone(3, 2)
	misplaced[0].Diagnosis.Condition = fourletter.Misplaced
	weights := func(own int) []fourletter.Weight {
		return []fourletter.Weight{{ID: 1, Group: 1, Weight: 2}, {ID: 2, Group: 1, Weight: own}, {ID: 3, Group: 1, Weight: 2}}
	}
	light[0].Diagnosis.Weights, heavy[0].Diagnosis.Weights = weights(3), weights(4)
	unresolved, down := Server{Name: "x", State: Unreachable, Obstacle: NameUnresolved}, Server{Name: "y", State: Unreachable}
	closed := Server{Name: "z", State: Unreachable, Obstacle: ConnectionClosed}
	for name, s := range map[string][]Server{
		"one of three": alone(3, 2), "two of five": alone(5, 2, 3), "with an observer": alone(3, 2, 4),
		"misplaced": misplaced, "light": light, "a misspelt name": append(alone(3, 2), unresolved),
		"a ZooKeeper":     {{Name: "s1", State: Idle}},
		"full servers":    append(alone(3, 2), closed, closed),
		"full ZooKeepers": {{Name: "s1", State: Idle}, closed, closed},
	} {
		f := Examine(s, s)[0]
		require.Equal(t, NoQuorum, f.Problem, name)
		require.Regexp(t, "^(this server has|these servers have) no quorum|it has no leader", f.Fact, name)
		require.Contains(t, f.Meaning, "may be serving", name)
		require.Contains(t, f.Remedy, askOthers, name)
		require.NotContains(t, f.Meaning+f.Remedy, "recover", name)
	}
	for name, s := range map[string][]Server{
		"two of three": alone(3, 2, 3), "one of two": alone(2, 2), "heavy": heavy, "tried": append(alone(3, 2), down, down),
	} {
		f := Examine(s, s)[0]
		require.Regexp(t, "^no quorum", f.Fact, name)
		require.Equal(t, name == "tried", strings.Contains(f.Meaning, "unless"), name)
		require.Contains(t, f.Remedy, "quoll recover", name)
	}
}
