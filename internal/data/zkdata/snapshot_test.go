package zkdata

import (
	"bytes"
	"cmp"
	"fmt"
	"hash/adler32"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"

	"quoll/transport/jute"
	"quoll/tree/slab"
)

// snapshotOf returns a snapshot with these paths, in this order.
func snapshotOf(paths []string) *bytes.Reader {
	b := append(fileHeader(snapshotMagic), make([]byte, 8)...) // no sessions and no ACLs
	for _, path := range paths {
		b = jute.AppendBuffer(jute.AppendBuffer(b, []byte(path)), nil)
		b = append(jute.AppendLong(b, openACLKey), make([]byte, statBytes)...)
	}
	b = jute.AppendBuffer(b, []byte("/"))
	b = jute.AppendLong(b, int64(adler32.Checksum(b)))
	return bytes.NewReader(jute.AppendBuffer(b, []byte("/")))
}

// A large snapshot is indexed in the background. Every znode must be found afterwards, a parent that
// is looked up meanwhile too, and a duplicate must be noticed wherever it is.
func TestLargeSnapshotIsIndexed(t *testing.T) {
	paths := []string{""}
	for i := range 6 * slab.IndexerBatch {
		paths = append(paths, fmt.Sprint("/n", i))
		if i == 3*slab.IndexerBatch+7 {
			paths = append(paths, fmt.Sprintf("/n%d/late", i-1)) // not in preorder
		}
	}
	tree, err := ReadSnapshot("snapshot.1", snapshotOf(paths))
	require.NoError(t, err)
	require.Equal(t, len(paths), tree.Count())
	for _, path := range paths {
		require.Equal(t, path, string(tree.pathOf(tree.lookup([]byte(path)))))
	}
	for _, at := range []int{2, 2 * slab.IndexerBatch, len(paths)} {
		_, err = ReadSnapshot("snapshot.1", snapshotOf(slices.Insert(slices.Clone(paths), at, "/n0")))
		require.ErrorIs(t, err, errDamaged)
		require.ErrorContains(t, err, `"/n0" occurs twice`)
	}
}

func TestRadixSort(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		var keys []sortKey
		for id, czxid := range rapid.SliceOfN(rapid.Int64Min(0), 1, 50).Draw(t, "czxids") {
			keys = append(keys, sortKey{czxid, uint32(id)})
		}
		want := slices.SortedStableFunc(slices.Values(keys), func(a, b sortKey) int { return cmp.Compare(b.czxid, a.czxid) })
		got, _ := radixSort(keys, nil)
		require.Equal(t, want, got)
	})
}
