package tree_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"quoll/transport/wire"
	"quoll/tree"
)

func TestRaiseCounter(t *testing.T) {
	s := newServer(tree.Options{})
	require.Equal(t, wire.OK, s.create("/a", nil))
	for _, c := range []struct {
		digits  string
		code    wire.Code
		counter uint32
	}{
		{"700", wire.OK, 700},
		{"5", wire.OK, 701},
		{"x", wire.BadArguments, 701},
		{"2147483648", wire.BadArguments, 701},
		{"2147483647", wire.OK, 2147483647},
	} {
		require.Equal(t, c.code, s.create("/a/"+tree.CounterPrefix+c.digits, nil), c.digits)
		stat := s.stat("/a")
		require.Equal(t, c.counter, uint32(stat.Cversion+stat.NumChildren)/2, c.digits)
	}

	noAdmin := []wire.ACL{{Perms: wire.PermAll &^ wire.PermAdmin, Scheme: "world", ID: "anyone"}}
	require.Equal(t, wire.OK, s.do(op{op: wire.OpCreate, path: "/b", acl: noAdmin}))
	require.Equal(t, wire.NoAuth, s.create("/b/"+tree.CounterPrefix+"700", nil))
}
