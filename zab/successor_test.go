package zab

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestSuccessorFollowsDirectly(t *testing.T) {
	p := &Peer{members: memberships{{Since: 10}, {Since: 20}, {Since: 30}}}
	require.Equal(t, Zxid(20), p.Successor(10).Since)
	require.Equal(t, Zxid(30), p.Successor(20).Since)
	require.Nil(t, p.Successor(30), "it is still in effect")
	require.Nil(t, p.Successor(15), "it is not in this history")

	p.members.forget(20)
	require.Nil(t, p.Successor(10), "the snapshot may cover other changes too")
}
