package tree_test

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"quoll/transport/wire"
	"quoll/transport/wire/wiretest"
	"quoll/tree"
	"quoll/zab"
)

func (s *server) multiRequest(ops ...wire.MultiOp) zab.Request {
	return zab.Request{Session: s.session, Op: int32(wire.OpMulti), Body: wiretest.Multi(ops...)(nil)}
}

// spelledOut returns the ordinary operations that have the effect of an extension.
func (s *server) spelledOut(o wire.MultiOp) (ops []wire.MultiOp) {
	top, exists := s.Lookup(o.Path)
	if o.Op == wire.OpCreateIfNotExists && !exists {
		o.Op = wire.OpCreate
		return append(ops, o)
	}
	if o.Op == wire.OpRemoveRecursive && exists {
		s.Preorder(top, func(id tree.NodeID, _ int) bool {
			ops = slices.Insert(ops, 0, wire.MultiOp{Op: wire.OpDelete, Path: s.AppendPath(id, nil), Version: -1})
			return true
		})
	}
	if len(ops) > int(o.Limit) {
		return nil
	}
	return ops
}

// However far the tree lags behind the overlay, an extension has the effect of ordinary operations,
// with their ACLs and quotas.
func TestExtensionsEqualOrdinaryOperations(t *testing.T) {
	noDelete := []wire.ACL{{Perms: wire.PermAll &^ wire.PermDelete, Scheme: "world", ID: "anyone"}}
	seen := map[string]bool{}
	for seed := range uint64(100) {
		r, options := rand.New(rand.NewPCG(seed, 0)), tree.Options{EnforceQuota: true}
		s, plain := newServer(options), newServer(options)
		s.pending.AllowExtensions(true)
		s.setQuota("/a", "countHardLimit=4")
		plain.setQuota("/a", "countHardLimit=4")
		var unapplied []func()
		for range 200 {
			o := wire.MultiOp{Op: wire.OpCreateIfNotExists, ACL: wire.OpenACL, Limit: r.Uint32N(8)}
			for range 1 + r.IntN(3) {
				o.Path = append(o.Path, '/', "ab"[r.IntN(2)])
			}
			switch n := r.IntN(40); {
			case n == 0:
				o.ACL = noDelete
			case n < 4:
				o.Flags = wire.Ephemeral
			case n < 12:
				o.Op = wire.OpRemoveRecursive
			}
			plain.submit(plain.multiRequest(plain.spelledOut(o)...))
			digest, changes, request := plain.Digest(), len(plain.result.Changes), s.multiRequest(o, o)
			txn := zab.Txn{Zxid: plain.zxid, Data: s.pending.Prepare(&request, plain.zxid, plain.now, nil)}
			unapplied = append(unapplied, func() {
				s.Apply(txn, &s.result)
				s.pending.Committed(txn.Zxid)
				s.result.Collapse(wire.OpMulti, request.Body)
				require.Equal(t, digest, s.Digest(), "seed %d: %v %s", seed, o.Op, o.Path)
				require.Len(t, s.result.Ops, 2)
				require.Len(t, s.result.Ops[0].Changes, changes)
				require.Empty(t, s.result.Ops[1].Changes, "a repetition has no effect")
				seen[fmt.Sprint(s.result.Ops[0].Code.Name(), min(changes, 3))] = true
			})
			for ; len(unapplied) > r.IntN(1+int(seed)); unapplied = unapplied[1:] {
				unapplied[0]()
			}
		}
	}
	require.Subset(t, seen, []string{"Ok0", "Ok3", "NoAuth0", "NotEmpty0", "QuotaExceeded0"})
}

func TestRecursiveRemovalObeysTheTransactionLimit(t *testing.T) {
	s := newServer(tree.Options{MaxTxnBytes: 1000})
	s.pending.AllowExtensions(true)
	s.create("/a", nil)
	for i := range 20 {
		s.create(fmt.Sprint("/a/", strings.Repeat("x", 100), i), nil)
	}
	removal := zab.Request{Session: s.session, Op: int32(wire.OpRemoveRecursive), Body: wiretest.Delete("/a", 100)(nil)}
	require.Equal(t, wire.SystemError, s.submit(removal))
	require.EqualValues(t, 20, s.stat("/a").NumChildren)
}
