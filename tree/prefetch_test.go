package tree_test

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"

	"quoll/transport/wire"
	"quoll/tree"
	"quoll/zab"
)

// anyRequests draws writes and multis on similarPaths, of which some are cut short or garbled.
var anyRequests = rapid.Custom(func(t *rapid.T) zab.Request {
	anyOp := rapid.Custom(func(t *rapid.T) op {
		kind := rapid.SampledFrom([]wire.Op{wire.OpCreate, wire.OpCreate, wire.OpDelete, wire.OpSetData}).Draw(t, "op")
		return op{op: kind, path: similarPaths.Draw(t, "path"), acl: wire.OpenACL, version: -1}
	})
	o := anyOp.Draw(t, "op")
	r := zab.Request{Op: int32(o.op), Body: o.body()}
	switch rapid.IntRange(0, 9).Draw(t, "kind") {
	case 0:
		r.Body = r.Body[:rapid.IntRange(0, len(r.Body)).Draw(t, "cut")]
	case 1:
		r = zab.Request{Op: int32(wire.OpMulti), Body: rapid.SliceOf(rapid.Byte()).Draw(t, "body")}
	case 2, 3:
		r = zab.Request{Op: int32(wire.OpMulti), Body: multiBody(rapid.SliceOfN(anyOp, 0, 100).Draw(t, "ops"))}
	}
	return r
})

// Prefetching sees requests before they are validated. It must accept any, and change no result.
func TestPrefetchingChangesNothing(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		plain, prefetching := newServer(tree.Options{}), newServer(tree.Options{ScaleDown: 1})
		for range 3 {
			requests := rapid.SliceOfN(anyRequests, 1, 80).Draw(t, "requests")
			for i := range requests {
				requests[i].Session = plain.session
			}
			want, got := make([]zab.Txn, len(requests)), make([]zab.Txn, len(requests))
			plain.prepareAll(requests, want)
			prefetching.prepareAll(requests, got)
			require.Equal(t, want, got)
			require.Equal(t, want, slices.Collect(prefetching.Prefetched(got)))

			plain.applyAll(want)
			prefetching.applyAll(got)
			require.Equal(t, plain.Digest(), prefetching.Digest())
		}
		require.NoError(t, prefetching.Verify())
		require.Zero(t, plain.Prefetches())
	})
}

func TestOnlyBatchesOnLargeTreesArePrefetched(t *testing.T) {
	s := newServer(tree.Options{})
	body := op{op: wire.OpSetData, path: "/d0", version: -1}.body()
	set := zab.Request{Session: s.session, Op: int32(wire.OpSetData), Body: body}
	prefetches := func(writes int) int64 {
		before, txns := s.Prefetches(), make([]zab.Txn, writes)
		s.prepareAll(slices.Repeat([]zab.Request{set}, writes), txns)
		s.applyAll(txns)
		return s.Prefetches() - before
	}
	s.fill(tree.PrefetchZnodes-s.NodeCount(), 0) // one short, because NodeCount counts the root twice
	require.Zero(t, prefetches(2))
	s.create("/last", nil)
	require.Zero(t, prefetches(1))
	require.EqualValues(t, 2, prefetches(2), "once for Prepare, and once for Apply")
}
