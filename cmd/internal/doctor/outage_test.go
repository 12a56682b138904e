package doctor

import (
	"fmt"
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
