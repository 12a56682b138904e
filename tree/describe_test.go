package tree_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"quoll/transport/wire"
	"quoll/tree"
	"quoll/zab"
)

// What a description says is what Apply does.
func TestDescribeTxn(t *testing.T) {
	s := newServer(tree.Options{})
	parts := func() (all []tree.TxnOp) {
		h, err := tree.DescribeTxn(s.buf, func(op *tree.TxnOp) { all = append(all, *op) })
		require.NoError(t, err)
		require.Equal(t, s.result.Header, h)
		return all
	}
	s.create("/a", []byte("x"))
	require.Equal(t, []tree.TxnOp{{Op: wire.OpCreate, Path: []byte("/a"), Data: []byte("x"), ACL: wire.AppendACLs(nil, wire.OpenACL), Count: 1}}, parts())
	s.create("/a", nil)
	require.Equal(t, []tree.TxnOp{{Op: wire.OpCreate, Code: wire.NodeExists}}, parts())
	s.do(op{op: wire.OpCreate, path: "/e", flags: 1})
	require.Equal(t, s.session, parts()[0].Owner)
	s.submit(zab.Request{Session: s.session, Op: int32(wire.OpMulti), Body: multiBody([]op{
		{op: wire.OpCheck, path: "/a", version: -1}, {op: wire.OpSetData, path: "/a", data: []byte("yy"), version: -1},
	})})
	require.Equal(t, []tree.TxnOp{
		{Op: wire.OpCheck, Path: []byte("/a")}, {Op: wire.OpSetData, Path: []byte("/a"), Data: []byte("yy"), Count: 1},
	}, parts())
	s.submit(zab.Request{Session: s.session, Op: int32(wire.OpCloseSession)})
	require.Equal(t, []tree.TxnOp{{Op: wire.OpDelete, Path: []byte("/e")}, {Op: wire.OpCloseSession}}, parts())
}

// FuzzDescribeTxn: bytes from anywhere are described or refused.
func FuzzDescribeTxn(f *testing.F) {
	s := newServer(tree.Options{})
	f.Add(s.buf)
	s.create("/a", []byte("x"))
	f.Add(s.buf)
	s.do(op{op: wire.OpCreate, path: "/e", flags: 1})
	s.submit(zab.Request{Session: s.session, Op: int32(wire.OpMulti), Body: multiBody([]op{{op: wire.OpSetData, path: "/a", version: -1}})})
	f.Add(s.buf)
	s.submit(zab.Request{Session: s.session, Op: int32(wire.OpCloseSession)})
	f.Add(s.buf)
	f.Fuzz(func(_ *testing.T, data []byte) {
		parts := 0
		_, _ = tree.DescribeTxn(data, func(*tree.TxnOp) { parts++ })
		if parts > 1+len(data)/4 {
			panic("more parts than bytes")
		}
	})
}
