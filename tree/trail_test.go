package tree_test

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"

	"quoll/transport/wire"
	"quoll/tree"
)

// similarPaths draws paths whose names are prefixes of each other. Some are invalid, and some are
// too long for a trail.
var similarPaths = rapid.Custom(func(t *rapid.T) string {
	names := []string{"a", "a", "a", "ab", "ab", "abcdefghi", "abcdefghj", "", strings.Repeat("a", 600)}
	return "/" + strings.Join(rapid.SliceOfN(rapid.SampledFrom(names), 0, 4).Draw(t, "names"), "/")
})

func requireResolves(t require.TestingT, s *server, path string) {
	want, _ := s.Lookup([]byte(path))
	id, hash := s.Resolve([]byte(path))
	require.Equal(t, want, id, path)
	if id != 0 {
		require.Equal(t, tree.PathHash([]byte(path)), hash, path)
	}
}

// Whatever was looked up, deleted or moved before, the owner finds what a reader finds.
func TestTrailAgreesWithLookup(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		s := newServer(tree.Options{ScaleDown: 12})
		t.Repeat(map[string]func(*rapid.T){
			"create": func(t *rapid.T) {
				path := similarPaths.Draw(t, "path") + "/"
				for end := 1; end < len(path); end++ {
					if path[end] == '/' {
						s.create(path[:end], nil)
					}
				}
			},
			"delete":  func(t *rapid.T) { s.do(op{op: wire.OpDelete, path: similarPaths.Draw(t, "path"), version: -1}) },
			"compact": func(*rapid.T) { s.Compact(tree.CompactSteps) },
			"":        func(t *rapid.T) { requireResolves(t, s, similarPaths.Draw(t, "path")) },
		})
		require.NoError(t, s.Verify())
	})
}

func TestTrailForgetsAMovedAncestor(t *testing.T) {
	s := newServer(tree.Options{ScaleDown: 12})
	for _, path := range []string{"/hole", "/leaf", "/a", "/a/b"} {
		require.Equal(t, wire.OK, s.create(path, nil))
	}
	for _, path := range []string{"/hole", "/leaf"} {
		require.Equal(t, wire.OK, s.do(op{op: wire.OpDelete, path: path, version: -1}))
	}
	requireResolves(t, s, "/a/b")
	moved := s.Compact(tree.CompactSteps) // this may only finish an earlier sweep
	require.Equal(t, 2, moved+s.Compact(tree.CompactSteps))
	requireResolves(t, s, "/a/b")
}
