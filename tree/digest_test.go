package tree_test

import (
	"bytes"
	"testing"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"

	"quoll/transport/wire"
	"quoll/tree"
)

// A remembered hash never outlives its value, even when another znode reuses the slot.
func TestDigestOfLargeValues(t *testing.T) {
	ops := rapid.SampledFrom([]wire.Op{wire.OpSetData, wire.OpCreate, wire.OpDelete})
	paths, sizes := rapid.SampledFrom([]string{"/a", "/b"}), rapid.SampledFrom([]int{4096, 4095, 20_000, 0})
	rapid.Check(t, func(t *rapid.T) {
		s := newServer(tree.Options{})
		for i := range byte(40) {
			data := bytes.Repeat([]byte{i}, sizes.Draw(t, "size"))
			code := s.do(op{op: ops.Draw(t, "op"), path: paths.Draw(t, "path"), data: data, version: wire.AnyVersion})
			require.Contains(t, []wire.Code{wire.OK, wire.NoNode, wire.NodeExists}, code)
			require.NoError(t, s.Verify())
		}
	})
}
