package null

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"quoll/transport/wire"
	"quoll/transport/wire/wiretest"
)

// The limit would be too high if a member skipped the work of a write.
func TestEveryTreeGetsTheWrites(t *testing.T) {
	var failure error
	leader, follower := newZnodes(func(err error) { failure = err }), newZnodes(nil)
	follower.applyAll(leader.execute(slices.Concat(
		wiretest.Request(1, wire.OpCreate, wiretest.Create("/a", "old", wire.Persistent)),
		wiretest.Request(wire.XidPing, wire.OpPing, nil),
		wiretest.Request(2, wire.OpGetChildren, wiretest.Read("/a")),
		wiretest.Request(3, wire.OpSetData, wiretest.SetData("/a", "new", wire.AnyVersion)),
	)))
	require.NoError(t, failure)
	a, ok := follower.tree.Lookup([]byte("/a"))
	require.True(t, ok)
	require.Equal(t, "new", string(follower.tree.Data(a)))
	require.Equal(t, leader.tree.Digest(), follower.tree.Digest())

	leader.execute(wiretest.Request(4, wire.OpSetData, wiretest.SetData("/missing", "", wire.AnyVersion)))
	require.ErrorIs(t, failure, wire.NoNode)
}
