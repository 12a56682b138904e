package replica

import (
	"testing"

	"github.com/stretchr/testify/require"

	"quoll/zab"
	"quoll/zab/lineage"
)

func TestWhichSuccessorsFence(t *testing.T) {
	const own = 7
	child := recoveredHistory{identity: 8, parent: own}
	for name, c := range map[string]struct {
		announced           recoveredHistory
		heardBefore, served bool
		nowMs               int64
		fences              bool
	}{
		"before serving":                     {child, true, false, 2 * firstContactMs, true},
		"at a first contact soon after":      {child, false, true, firstContactMs - 1, true},
		"at a late first contact":            {child, false, true, firstContactMs, false},
		"recovered while this server served": {child, true, true, 0, false},
		"recovered from another history":     {recoveredHistory{identity: 8, parent: 9}, false, false, 0, false},
	} {
		var s successors
		if c.heardBefore {
			s.hear(4, recoveredHistory{}, false, 0)
		}
		for range 2 {
			s.hear(4, c.announced, c.served, c.nowMs)
			require.Equal(t, c.fences, len(s.fencing(own)) > 0, name)
		}
		s.hear(4, recoveredHistory{}, c.served, c.nowMs)
		require.Empty(t, s.fencing(own), "%s: the member has given up its history", name)
	}
}

func TestServingOutlivesASuccessor(t *testing.T) {
	var s successors
	s.hear(4, recoveredHistory{identity: 8, parent: 7}, false, 0)
	s.hear(5, recoveredHistory{identity: 10, parent: 7}, true, 0)
	require.Equal(t, []lineage.ID{8}, s.takeOutlived(7, firstContactMs-1))
	require.Equal(t, []zab.ServerID{5}, s.fencing(7))
	require.Equal(t, []lineage.ID{10}, s.takeOutlived(7, firstContactMs))
	require.Empty(t, s.fencing(7))
}
