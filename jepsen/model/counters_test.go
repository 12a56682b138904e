package model

import (
	"math"
	"testing"

	"github.com/stretchr/testify/require"

	"quoll/jepsen/history"
	"quoll/transport/wire"
)

// No test has the time to count so far.
func TestEndsOfCounters(t *testing.T) {
	require.Equal(t, int32(0), next(-2))
	require.Equal(t, int32(0), next(-1))
	require.Equal(t, int32(math.MinInt32), next(math.MaxInt32))

	tree := New()
	tree.sessions[7] = 0
	root := tree.znodes["/"]
	root.creates = math.MaxInt32 - 2
	tree.znodes["/"] = root
	for i, want := range []history.Result{{Path: "/s-2147483645"}, {Path: "/s-2147483647"}, {Code: wire.SystemError}} {
		op := history.Op{Kind: wire.OpCreate, Path: "/s-", Mode: wire.PersistentSequential, ACL: wire.OpenACL}
		got, _ := tree.Apply(&history.Commit{Zxid: tree.Applied() + 1, Session: 7, Op: op})
		require.Equal(t, want, got, i)
	}
}
