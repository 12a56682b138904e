package tree_test

import (
	"fmt"
	"runtime"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"quoll/transport/wire"
	"quoll/tree"
	"quoll/zab"
)

// Operations, auth entries and identities multiply. Whatever the product, the memory spent on a
// request is proportional to the transaction limit.
func TestExpansionStopsAtTheTxnLimit(t *testing.T) {
	const limit = 256 << 10
	for _, c := range []struct {
		ops, entries, identities, nameBytes int
		want                                wire.Code
	}{
		{1000, 1, 1, 60_000, wire.SystemError},
		{1000, 1, 1000, 20, wire.SystemError},
		{100, 30, 30, 200, wire.SystemError},
		{1, 1000, 1, 60_000, wire.InvalidACL},
		{1, 1000, 1000, 20, wire.InvalidACL},
	} {
		s := newServer(tree.Options{MaxTxnBytes: limit})
		create := op{op: wire.OpCreate, path: "/n", flags: 2}
		for i := range c.entries {
			create.acl = append(create.acl, wire.ACL{Perms: wire.Perm(i + 1), Scheme: zab.SchemeAuth})
		}
		req := zab.Request{Session: s.session, Op: int32(wire.OpCreate), Body: create.body()}
		if c.ops > 1 {
			req.Op, req.Body = int32(wire.OpMulti), multiBody(slices.Repeat([]op{create}, c.ops))
		}
		for i := range c.identities {
			id := fmt.Sprint(strings.Repeat("u", c.nameBytes), ":", i)
			req.Auth = append(req.Auth, zab.AuthID{Scheme: zab.SchemeDigest, ID: id})
		}
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		require.Equal(t, c.want, s.submit(req), "%+v", c)
		runtime.ReadMemStats(&after)
		require.Less(t, after.TotalAlloc-before.TotalAlloc, uint64(32*limit), "%+v", c)
		require.Equal(t, wire.OK, s.create("/n0000000000", nil), "nothing remains of it")
	}
}
