package tree

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestEmptyOverlayReleasesABurst(t *testing.T) {
	for _, c := range []struct {
		nodes, pathBytes int
		released         bool
	}{
		{keptPendingNodes - 1, 8, false},
		{keptPendingNodes, 8, true},
		{keptPendingPaths / 1024, 1024, false},
		{keptPendingPaths/1024 + 1, 1024, true},
	} {
		p := NewPending(New(Options{}))
		path := func(i int) []byte { return fmt.Appendf(nil, "/%0*d", c.pathBytes-1, i) }
		for range 2 { // the second burst uses what the first has left
			p.current.zxid++
			for i := range c.nodes {
				p.setNode(path(i), nodeState{exists: true})
			}
			p.current.zxid++
			p.setNode(path(0), nodeState{exists: true})
			p.tree.applied = p.current.zxid

			p.Committed(p.current.zxid - 1)
			require.True(t, p.node(path(0)).exists, "its second change is still pending")
			p.Committed(p.current.zxid)
			require.False(t, p.node(path(0)).exists)
			require.Equal(t, c.released, len(p.nodes) == 1, "%+v", c)
		}
	}
}
