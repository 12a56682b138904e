package changelog_test

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"quoll/replica/changelog"
	"quoll/transport/wire"
	"quoll/tree"
	"quoll/zab"
	"quoll/zab/lineage"
)

func readAll(r *changelog.Reader) (all []string) {
	for c, ok := r.Next(); ok; c, ok = r.Next() {
		all = append(all, describe(c.Zxid, int(c.Type), c.Path, c.ACL, c.ParentACL))
	}
	return all
}

func describe(z zab.Zxid, kind int, path []byte, acl, parent []wire.ACL) string {
	return fmt.Sprint(z, kind, string(path), acl, parent)
}

// A reader gets exactly the changes after its zxid or is refused, also if it pauses, and it is not
// refused within the capacity unless memory was short.
func TestReadersMissNothing(t *testing.T) {
	for seed := range uint64(40) {
		rnd := rand.New(rand.NewPCG(seed, 0))
		capacity, limit := 1+rnd.IntN(60), int64(1<<30)
		if seed%2 == 1 {
			limit = rnd.Int64N(4000)
		}
		h, z := changelog.New(capacity), zab.MakeZxid(1, 5)
		h.Reset(1, z)
		h.SetLimit(limit)
		var acls [6][]wire.ACL
		for i := range acls[1:] {
			acls[i] = []wire.ACL{{Perms: wire.PermRead, Scheme: "host", ID: fmt.Sprint(i)}}
		}
		var log []string
		zxids, ends := []zab.Zxid{z}, []int{0} // of each transaction, and len(log) after it
		paused, _ := h.After(z, false)
		pausedAt := 0
		for range 150 {
			z++
			if rnd.IntN(20) == 0 {
				_, found := h.After(z, false)
				require.False(t, found, "it was never applied")
				z = zab.MakeZxid(z.Epoch()+2, 1)
			}
			changes := make([]tree.Change, rnd.IntN(5))
			for i := range changes {
				c := tree.Change{
					Type: tree.ChangeType(1 + rnd.IntN(3)), Path: []byte("/" + strings.Repeat("x", rnd.IntN(120))),
					ACL: acls[rnd.IntN(len(acls))], ParentACL: acls[rnd.IntN(len(acls))],
				}
				changes[i], log = c, append(log, describe(z, int(c.Type), c.Path, c.ACL, c.ParentACL))
			}
			h.Record(z, changes)
			zxids, ends = append(zxids, z), append(ends, len(log))
			require.LessOrEqual(t, h.Size(), limit)

			i := max(0, len(zxids)-1-rnd.IntN(40))
			if r, found := h.After(zxids[i], false); found {
				require.True(t, slices.Equal(log[ends[i]:], readAll(&r)), "seed %d", seed)
			} else {
				require.True(t, seed%2 == 1 && i < len(zxids)-1 || len(log)-ends[i] >= capacity, "seed %d", seed)
			}
			if r, found := h.After(zxids[i], true); found {
				require.True(t, slices.Equal(log[ends[i-1]:], readAll(&r)), "seed %d", seed)
			}
			if rnd.IntN(8) == 0 {
				require.True(t, paused.Overtaken() || slices.Equal(log[pausedAt:], readAll(&paused)), "seed %d", seed)
				paused, _ = h.After(z, false)
				pausedAt = len(log)
			}
		}
		for h.SetLimit(0); h.Oversized(); {
			h.Trim()
		}
		require.Zero(t, h.Size())
		require.False(t, h.HasHostACL())
	}
}

func TestNewIdentityEndsTheHistory(t *testing.T) {
	h, z := changelog.New(10), zab.MakeZxid(1, 1)
	h.Reset(0, 0)
	for i, identity := range []uint64{5, 5, 7} {
		h.Record(z+zab.Zxid(i), nil)
		h.SetHistoryID(lineage.ID(identity))
		_, found := h.After(0, false)
		require.Equal(t, identity == 5, found)
	}
}

// full returns a full history of the default size, and a function that records another change.
func full() (*changelog.History, func()) {
	h, z := changelog.New(100_000), zab.MakeZxid(1, 1)
	h.Reset(1, z)
	changes := []tree.Change{{Type: tree.DataChanged, Path: []byte("/services/web/instances/i-0123456789abcd"), ACL: wire.OpenACL}}
	record := func() {
		z++
		h.Record(z, changes)
	}
	for range 200_000 {
		record()
	}
	return h, record
}

func TestFullHistoryReusesItsMemory(t *testing.T) {
	h, record := full()
	require.InDelta(t, 6.2e6, h.Size(), 1e5)
	perChunk := testing.AllocsPerRun(100, func() {
		for range 600 {
			record()
		}
	})
	require.Zero(t, perChunk)
}

func BenchmarkRecord(b *testing.B) {
	_, record := full()
	b.ReportAllocs()
	for b.Loop() {
		record()
	}
}
