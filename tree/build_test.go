package tree_test

import (
	"bytes"
	"errors"
	"io"
	"math/rand"
	"testing"

	"github.com/stretchr/testify/require"

	"quoll/tree"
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
		require.NoError(t, s.Content().WriteStamped(&twice, func(digest uint64) { stamped = digest }))
		require.Equal(t, s.Digest(), stamped)
		require.Equal(t, file.Bytes(), twice.Bytes(), "equal states give equal bytes")
	}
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
	require.ErrorContains(t, c.WriteStamped(io.Discard, func(uint64) {}), "/a/b")
}

type failing struct{ err error }

func (f failing) Write([]byte) (int, error) { return 0, f.err }
