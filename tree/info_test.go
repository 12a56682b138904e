package tree_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"quoll/transport/wire"
	"quoll/tree"
	"quoll/zab"
)

// InfoOf and DescribeTxn say the same of each txn.
func TestInfoOf(t *testing.T) {
	s := newServer(tree.Options{})
	var writes []string
	check := func(wantPath string) {
		t.Helper()
		tree.EachWrite(s.buf, func(path, data []byte) { writes = append(writes, string(path)+"="+string(data)) })
		h, err := tree.DescribeTxn(s.buf, func(*tree.TxnOp) {})
		require.NoError(t, err)
		info := tree.InfoOf(s.buf)
		require.Equal(t, wantPath, string(info.Path))
		require.Equal(t, h.TimeMs, info.TimeMs)
		require.Equal(t, h.Op == wire.OpCloseSession && h.ID == (zab.RequestID{}), info.Expired)
	}
	check("") // of the session
	s.create("/a", []byte("x"))
	check("/a")
	s.create("/a", nil)
	check("")
	s.do(op{op: wire.OpSetData, path: "/a", data: []byte("yy"), version: -1})
	check("/a")
	s.submit(zab.Request{Session: s.session, Op: int32(wire.OpMulti), Body: multiBody([]op{
		{op: wire.OpSetData, path: "/a", version: -1}, {op: wire.OpDelete, path: "/a", version: -1},
	})})
	check("/a")
	s.submit(zab.Request{Session: s.session, Op: int32(wire.OpCloseSession)})
	check("")
	require.Equal(t, []string{"/a=x", "/a=yy", "/a=", "/a="}, writes)
	for n := range s.buf {
		tree.EachWrite(s.buf[:n], func(_, _ []byte) {})
		tree.InfoOf(s.buf[:n]) // must not panic
	}
}
