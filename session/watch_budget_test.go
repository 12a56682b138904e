package session

import (
	"fmt"
	"math/rand/v2"
	"runtime"
	"runtime/metrics"
	"testing"
	"unsafe"

	"github.com/stretchr/testify/require"
)

// Size depends on these.
func TestWatchSizes(t *testing.T) {
	require.Equal(t, uintptr(20), unsafe.Sizeof(watchedPath{}))
	require.Equal(t, uintptr(16), unsafe.Sizeof(watchingConn{}))
	require.Equal(t, uintptr(32), unsafe.Sizeof(watch{}))
}

// heap returns the live bytes of the heap and those that the collector scans. It does not use the
// metric /gc/heap/live, which counts an object twice if two workers mark it at the same time.
func heap() (live, scanned int64) {
	runtime.GC()
	runtime.GC()
	samples := []metrics.Sample{{Name: "/memory/classes/heap/objects:bytes"}, {Name: "/gc/scan/heap:bytes"}}
	metrics.Read(samples)
	return int64(samples[0].Value.Uint64()), int64(samples[1].Value.Uint64())
}

// TestWatchesAreNotScanned: millions of watches, paths and connections must not keep the collector
// busy, so what it looks at is the lists of chunks.
func TestWatchesAreNotScanned(t *testing.T) {
	const n = 200_000
	for what, c := range map[string]struct {
		budget int64 // bytes of a watch with its path and its connection
		path   func(i int) string
		conn   func(i int) ConnID
	}{
		"each on its own path":          {117, func(i int) string { return fmt.Sprintf("/locks/lock-%010d", i) }, func(i int) ConnID { return ConnID(i / 1000) }},
		"each of its own connection":    {36, func(int) string { return "/config" }, func(i int) ConnID { return ConnID(i) }},
		"a thousand of each, all pairs": {4, func(i int) string { return fmt.Sprintf("/config/%d", i%1000) }, func(i int) ConnID { return ConnID(i / 1000) }},
	} {
		live, scanned := heap()
		w := NewWatches(0)
		for i := range n {
			w.Add(c.conn(i), c.path(i), Data)
		}
		liveAfter, scannedAfter := heap()
		require.LessOrEqual(t, (liveAfter-live)/n, c.budget, what)
		require.Less(t, (scannedAfter-scanned)/n, int64(2), "the collector scans watches: %s", what)
		require.Equal(t, n, w.dataWatches)
		require.InEpsilon(t, liveAfter-live, w.Size()+30*int64(w.dataConns), 0.15, what)
	}
}

// TestWatchesFreeTheirSlots: a watch that fires, is removed or loses its connection frees its slots, and
// these are used again before new ones.
func TestWatchesFreeTheirSlots(t *testing.T) {
	w := NewWatches(0)
	round := func() {
		for i := range 3000 {
			w.Add(ConnID(i%100), fmt.Sprintf("/a/%d", i%300), modesOf(i))
		}
		for i := range 300 {
			w.Trigger(NodeDeleted, fmt.Appendf(nil, "/a/%d", i), func(ConnID) {})
		}
		for c := range ConnID(100) {
			w.RemoveConn(c)
		}
		require.Zero(t, w.byPair.Len()+w.byPath.Len()+w.byConn.Len())
		require.Zero(t, w.text.Used())
		require.Zero(t, w.recursive+w.dataPaths+w.dataConns+w.dataWatches+w.childWatches)
	}
	round()
	paths, conns, watches := w.paths.Len(), w.conns.Len(), w.watches.Len()
	for range 5 {
		round()
	}
	require.Equal(t, [3]uint32{paths, conns, watches}, [3]uint32{w.paths.Len(), w.conns.Len(), w.watches.Len()})
}

func modesOf(i int) Mode { return Mode(1 << (i / 7 % modeBits)) }

// TestManyWatchesAreNotSearched: a watch is found by the index, also when its path or its connection has many:
// no list is searched.
func TestManyWatchesAreNotSearched(t *testing.T) {
	const n = 50_000
	w := NewWatches(1)
	for c := range ConnID(n) {
		w.Add(c, "/crowd", Data)
		w.Add(n, fmt.Sprintf("/own/%d", c), Data)
	}
	longest, steps := 0, 0
	for slot := uint32(1); slot < w.watches.Len(); slot++ {
		x := w.watches.At(slot)
		chain := 1
		for found := w.byPair.Search(w.hashWatch(x.path, x.group)); found.Next() != slot; {
			chain++
		}
		longest, steps = max(longest, chain), steps+chain
	}
	require.Less(t, longest, 4)
	require.Less(t, 100*steps, 101*int(w.byPair.Len()))
}

// A connection's watches go in bounded steps, whatever its neighbors do in between.
func TestRemovalInSteps(t *testing.T) {
	const conns, paths = 40, 3000
	w, r := NewWatches(1), rand.New(rand.NewPCG(1, 2))
	path := func() string { return fmt.Sprint("/", r.IntN(paths)) }
	for range conns * paths {
		w.Add(ConnID(r.IntN(conns)), path(), Data)
	}
	for c := range ConnID(conns) {
		for cursor, more := uint32(0), true; more; {
			own, all := w.Count(c), w.dataWatches
			cursor, more = w.RemoveSome(c, cursor)
			require.LessOrEqual(t, own-w.Count(c), removalStep)
			require.Equal(t, own-w.Count(c), all-w.dataWatches)
			if more && cursor != 0 && r.IntN(4) == 0 { // frees the record at the cursor
				p := w.paths.At(w.watches.At(cursor).path)
				w.Trigger(NodeDeleted, w.text.Bytes(p.text, int(p.size)), func(ConnID) {})
			}
			for range 50 {
				w.Add(c+1+ConnID(r.IntN(conns-int(c))), path(), Data)
			}
		}
	}
	w.RemoveConn(conns)
	require.Zero(t, w.byPair.Len()+w.byPath.Len()+w.byConn.Len())
}

func TestDescendantsVisitOnlyRecursiveWatchers(t *testing.T) {
	w := NewWatches(1)
	for c := range ConnID(1000) {
		w.Add(c, "/a", Child)
	}
	w.Add(500, "/a", PersistentRecursive)
	first := &w.paths.At(w.findPath([]byte("/a"))).first[recursiveList]
	require.NotZero(t, *first)
	require.Zero(t, w.watches.At(*first).links[ofPath].next)
	w.Remove(500, "/a", WatcherPersistentRecursive)
	require.Zero(t, *first)
}

// Compaction returns the memory of removed watches, and changes none of the others.
func TestCompaction(t *testing.T) {
	const conns, paths, kept = 40, 60_000, 20
	w, r := NewWatches(1), rand.New(rand.NewPCG(1, 2))
	for i := range 4 * paths {
		w.Add(ConnID(r.IntN(conns)), fmt.Sprintf("/%d", i%paths), modesOf(i))
	}
	list := func() map[string]bool {
		all := map[string]bool{}
		for c, path := range w.ByConn() {
			require.True(t, w.Has(c, path, WatcherAny))
			all[fmt.Sprint(c, path)] = true
		}
		for path, c := range w.ByPath() {
			require.True(t, all[fmt.Sprint(c, path)])
		}
		return all
	}
	full := w.Size()
	for c := range ConnID(conns) {
		if c%kept != 0 {
			w.RemoveConn(c)
		}
	}
	before := list()
	require.Greater(t, w.Size(), full/2)
	for steps := 0; w.Compact(); steps++ {
		require.Less(t, steps, 100)
	}
	require.Less(t, w.Size(), full/5)
	require.Equal(t, before, list())
	w.RemoveConn(0)
	w.RemoveConn(kept)
	require.Zero(t, w.byPair.Len()+w.byPath.Len()+w.byConn.Len())
}
