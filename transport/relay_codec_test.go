package transport

import (
	"testing"

	"github.com/stretchr/testify/require"

	"quoll/zab"
)

// What a relay reads from others reads back, or is refused.
func FuzzRelayFrames(f *testing.F) {
	e := newEncoder()
	e.names(&zab.Message{Txns: []zab.Txn{{Zxid: zab.MakeZxid(2, 3)}, {Zxid: zab.MakeZxid(2, 9)}}})
	f.Add(e.out.buf[lengthBytes:])
	f.Add(onwardFrame(3)[lengthBytes:])
	f.Add(refusalFrame(refuse(causeRelay, "no"))[lengthBytes:])
	f.Fuzz(func(t *testing.T, payload []byte) {
		if leader, err := decodeOnward(payload); err == nil {
			again, err := decodeOnward(onwardFrame(leader)[lengthBytes:])
			require.NoError(t, err)
			require.Equal(t, leader, again)
		}
		d := newDecoder()
		if kind, n := d.open(payload); d.err == nil && kind == kindTxnRange {
			if first, last, err := d.named(n); err == nil {
				require.LessOrEqual(t, first, last)
				require.Equal(t, first.Epoch(), last.Epoch())
			}
		}
	})
}

// The memory of a relay is bounded, and what it returns is exactly what was asked for.
func TestRecentTxns(t *testing.T) {
	var r recentTxns
	const size = 10_000
	for i := 1; i <= 5000; i++ {
		r.add([]zab.Txn{{Zxid: zab.MakeZxid(1, uint64(i)), Data: make([]byte, size)}})
		require.LessOrEqual(t, r.bytes, 2*recentBytes+2*size)
	}
	r.add([]zab.Txn{{Zxid: zab.MakeZxid(1, 4990)}, {Zxid: zab.MakeZxid(1, 4991)}}) // sent again by the next leader, which has no more of them
	r.add([]zab.Txn{{Zxid: zab.MakeZxid(2, 1)}})
	for _, c := range []struct {
		first, last zab.Zxid
		want        int
	}{
		{zab.MakeZxid(1, 4980), zab.MakeZxid(1, 4991), 12},
		{zab.MakeZxid(2, 1), zab.MakeZxid(2, 1), 1},
		{zab.MakeZxid(1, 4991), zab.MakeZxid(1, 4992), 0},
		{zab.MakeZxid(1, 1), zab.MakeZxid(1, 2), 0},
		{zab.MakeZxid(2, 1), zab.MakeZxid(2, 2), 0},
	} {
		got, more := r.between(c.first, c.last)
		require.Len(t, got, c.want)
		require.Equal(t, c.want == 0, more != nil)
		for i := range got {
			require.Equal(t, c.first+zab.Zxid(i), got[i].Zxid)
		}
	}
}
