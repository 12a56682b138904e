package tree_test

import (
	"bytes"
	"errors"
	"io"
	"math"
	"math/rand"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"

	"quoll/transport/wire"
	"quoll/tree"
	"quoll/zab"
)

// What is written znode by znode is the snapshot of the same tree: it restores to the same digest and the same order.
func TestContentIsTheTree(t *testing.T) {
	for seed := range int64(5) {
		s := newServer(tree.Options{})
		s.churn(rand.New(rand.NewSource(seed)), 3000)
		var file bytes.Buffer
		require.NoError(t, s.Content().Write(&file))
		again, err := tree.Restore(tree.Options{}, bytes.NewReader(file.Bytes()))
		require.NoError(t, err)
		require.NoError(t, again.Verify())
		require.Equal(t, s.Digest(), again.Digest())
		require.Equal(t, s.Applied(), again.Applied())
		require.Equal(t, s.SessionCount(), again.SessionCount())
		require.Equal(t, familyOf(s.Tree, "/"), familyOf(again, "/"))

		var twice bytes.Buffer
		var stamped uint64
		require.NoError(t, s.Content().WriteStamped(&twice, nil, func(digest uint64) { stamped = digest }))
		require.Equal(t, s.Digest(), stamped)
		require.Equal(t, file.Bytes(), twice.Bytes(), "equal states give equal bytes")
	}
}

// A migration relies on WriteStamped alone, so it must reject exactly what Restore rejects.
func TestWriteStampedRejectsWhatRestoreWould(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		rarely := func(label string) bool { return rapid.IntRange(0, 11).Draw(t, label) == 7 }
		ids := rapid.SampledFrom([]zab.SessionID{0, 1, 2, math.MinInt64, -1<<56 | 5})
		c := tree.Content{Sessions: []tree.Session{{ID: 1}}}
		if rarely("another session") {
			c.Sessions = append(c.Sessions, tree.Session{ID: ids.Draw(t, "session")})
		}
		var znodes []*tree.Znode
		for _, path := range []string{"/", "/a", "/a/b", "/c"} {
			z := &tree.Znode{Path: []byte(path), ACL: wire.AppendACLs(nil, wire.OpenACL)}
			if rarely("owned") {
				z.Owner = ids.Draw(t, "owner")
			}
			if rarely("other ACL") {
				z.ACL = rapid.SampledFrom([][]byte{nil, {0, 0, 0, 0}, {255, 255, 255, 255}, {0, 0, 0, 1}}).Draw(t, "ACL")
			}
			if path == "/c" && rarely("other name") {
				z.Path = []byte(rapid.SampledFrom([]string{"/a/", "/\x00", "/.", "/\xff"}).Draw(t, "path"))
			}
			znodes = append(znodes, z)
		}
		c.Znodes = slices.Values(znodes)
		var file, stamped bytes.Buffer
		require.NoError(t, c.Write(&file))
		_, want := tree.Restore(tree.Options{}, &file)
		got := c.WriteStamped(&stamped, nil, func(uint64) {})
		require.Equal(t, want == nil, got == nil, "Restore: %v; WriteStamped: %v", want, got)
		require.Equal(t, want == nil, stamped.Len() > 0)
	})
}

// A znode that does not follow its parent, and a writer that fails, are errors.
func TestContentThatCannotBeWritten(t *testing.T) {
	s := newServer(tree.Options{})
	s.create("/a", nil)
	c := s.Content()
	full := errors.New("full")
	require.ErrorIs(t, c.Write(failing{full}), full)
	c.Znodes = func(yield func(*tree.Znode) bool) {
		_ = yield(&tree.Znode{Path: []byte("/")}) && yield(&tree.Znode{Path: []byte("/a/b")})
	}
	require.ErrorContains(t, c.Write(io.Discard), "/a/b")
	require.ErrorContains(t, c.WriteStamped(io.Discard, nil, func(uint64) {}), "/a/b")
}

type failing struct{ err error }

func (f failing) Write([]byte) (int, error) { return 0, f.err }
