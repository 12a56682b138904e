package datadir_test

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"

	"quoll/internal/data/datadir"
	"quoll/log/vfs"
	"quoll/transport/wire"
	"quoll/tree"
)

// Each part has what a walk over all paths finds for it.
func TestShape(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		w := newWriter(t, vfs.NewMem())
		names := rapid.SampledFrom([]string{"a", "b", "q-1", "q-22", "q-333", "x1y2"})
		paths := []string{""}
		for range rapid.IntRange(0, 30).Draw(t, "znodes") {
			path := rapid.SampledFrom(paths).Draw(t, "parent") + "/" + names.Draw(t, "name")
			w.create(path, strings.Repeat("x", rapid.IntRange(0, 50).Draw(t, "bytes")), wire.Persistent)
			paths = append(paths, path)
		}
		size := map[string]datadir.Part{}
		add := func(path string, bytes int) {
			p := size[path]
			size[path] = datadir.Part{Znodes: p.Znodes + 1, Bytes: p.Bytes + int64(bytes)}
		}
		root, _ := w.tree.Lookup(nil)
		w.tree.Preorder(root, func(id tree.NodeID, depth int) bool {
			path := string(w.tree.AppendPath(id, nil))
			require.Equal(t, depth, strings.Count(strings.TrimSuffix(path, "/"), "/"))
			bytes := len(path) + len(w.tree.Data(id))
			for at := path; len(at) > 1; at = at[:strings.LastIndexByte(at, '/')] {
				add(at, bytes)
				slash := strings.LastIndexByte(at, '/')
				if pattern, numbered := datadir.Pattern(nil, []byte(at[slash+1:])); numbered {
					add("family "+at[:slash+1]+string(pattern), bytes)
				}
			}
			return true
		})
		shape := datadir.ShapeOf(w.tree, 1000)
		for _, p := range shape.Subtrees {
			require.Equal(t, size[p.Path], datadir.Part{Znodes: p.Znodes, Bytes: p.Bytes}, p.Path)
		}
		for _, p := range shape.Families {
			require.Greater(t, p.Family, 1)
			require.Equal(t, size["family "+p.Path], datadir.Part{Znodes: p.Znodes, Bytes: p.Bytes}, p.Path)
		}
		few := datadir.ShapeOf(w.tree, 2)
		require.Equal(t, shape.Subtrees[:min(2, len(shape.Subtrees))], few.Subtrees)
		require.Equal(t, shape.Families[:min(2, len(shape.Families))], few.Families)
	})
}

func TestPattern(t *testing.T) {
	for name, want := range map[string]string{
		"lock-0000000012": "lock-#",
		"_c_1b4e28ba-2fa1-11d2-883f-0016d3cca427-lock-0000000001": "_c_#-lock-#",
		"1B4E28BA-2fa1-11d2-883f-0016d3cca42":                     "#B#E#BA-#fa#-#d#-#f-#d#cca#",
		"plain":                                                   "plain",
		"":                                                        "",
		"7":                                                       "#",
	} {
		pattern, numbered := datadir.Pattern(nil, []byte(name))
		require.Equal(t, want, string(pattern))
		require.Equal(t, want != name, numbered)
	}
}
