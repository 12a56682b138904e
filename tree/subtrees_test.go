package tree_test

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"

	"quoll/transport/wire"
	"quoll/tree"
)

// The sizes are those that somebody gets who looks at each path, and nothing is left out.
func TestSubtrees(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		s := newServer(tree.Options{})
		want, children := map[string]tree.SubtreeSize{}, map[string]int{}
		count := func(path string, data int) {
			name, _, _ := strings.Cut(path[1:], "/")
			w := want[name]
			want[name] = tree.SubtreeSize{Name: name, Znodes: w.Znodes + 1, Bytes: w.Bytes + int64(len(path)+data)}
			children[cmp.Or(path[:strings.LastIndexByte(path, '/')], "/")]++
		}
		for _, path := range []string{"/zookeeper", "/zookeeper/quota", "/zookeeper/config"} {
			count(path, 0)
		}
		for range rapid.IntRange(0, 60).Draw(t, "znodes") {
			path := ""
			for range rapid.IntRange(1, 4).Draw(t, "depth") {
				path += fmt.Sprintf("/%d", rapid.IntRange(0, 12).Draw(t, "name"))
			}
			data := make([]byte, rapid.IntRange(0, 50).Draw(t, "data"))
			flags := rapid.SampledFrom([]wire.CreateMode{wire.Persistent, wire.Ephemeral}).Draw(t, "mode")
			if s.do(op{op: wire.OpCreate, path: path, data: data, flags: int32(flags)}) == wire.OK {
				count(path, len(data))
			}
		}
		limit := rapid.IntRange(1, 20).Draw(t, "limit")
		view := s.Freeze()
		defer view.Release()
		got, largest := view.Subtrees(limit)
		require.Equal(t, children[largest.Parent], largest.Children)
		require.Equal(t, slices.Max(slices.Collect(maps.Values(children))), largest.Children)
		var znodes int
		var bytes int64
		least := int64(-1)
		for _, g := range got {
			znodes += g.Znodes
			bytes += g.Bytes
			if g.Name != "" {
				require.Equal(t, want[g.Name], g)
				least = g.Bytes
				delete(want, g.Name)
			}
		}
		require.Equal(t, s.NodeCount()-2, znodes, "without the root, which ZooKeeper counts twice")
		require.Equal(t, s.DataSize()-1, bytes)
		if len(want) > 0 {
			require.Len(t, got, limit+1)
			for _, left := range want {
				require.LessOrEqual(t, left.Bytes, least)
			}
		}
	})
}

// Of subtrees of one size the first names are shown, so that servers and scrapes agree.
func TestSubtreesOfOneSize(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		s := newServer(tree.Options{})
		for _, name := range rapid.Permutation(strings.Split("abcdefghij", "")).Draw(t, "names") {
			require.Equal(t, wire.OK, s.do(op{op: wire.OpCreate, path: "/" + name, data: make([]byte, 1000)}))
		}
		view := s.Freeze()
		defer view.Release()
		got, _ := view.Subtrees(2)
		require.Equal(t, []string{"a", "b"}, []string{got[0].Name, got[1].Name})
	})
}
