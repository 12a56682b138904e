package integration

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"quoll/replica"
	"quoll/transport/jute"
	"quoll/transport/wire"
	"quoll/zab"
)

// Over sockets, with writers and other readers beside it: the names of a list are those that its stat counts.
func TestLongListsBesideWrites(t *testing.T) {
	inEnsemble(t, 1, 0, nil, func(e *ensemble) {
		c, writer := e.session(0), e.session(0)
		writer.requireOK(1, wire.OpCreate, create("/f", "", 0))
		xid := zab.Xid(2)
		change := func(op wire.Op, first, last int) {
			var ops []wire.MultiOp
			for i := first; i < last; i++ {
				ops = append(ops, wire.MultiOp{Op: op, Path: fmt.Appendf(nil, "/f/n%d", i), ACL: wire.OpenACL, Version: wire.AnyVersion})
			}
			writer.requireOK(xid, wire.OpMulti, multi(ops...))
			xid++
		}
		for i := range replica.DefaultViewThreshold / 1000 {
			change(wire.OpCreate, 1000*i, 1000*i+1000)
		}
		for i := range zab.Xid(10) {
			c.send(request(i+1, wire.OpGetChildren2, plain("/f")))
			change(wire.OpCreate, 100_000+100*int(i), 100_100+100*int(i))
			if i%2 == 1 {
				change(wire.OpDelete, 100*int(i), 100*int(i)+100)
			}
			a := c.reply()
			require.Equal(t, i+1, a.Xid)
			d := jute.NewDecoder(a.body)
			var r wire.Children2Response
			r.Decode(&d)
			require.NoError(t, d.Err())
			require.Len(t, r.Children, int(r.Stat.NumChildren))
			require.GreaterOrEqual(t, len(r.Children), replica.DefaultViewThreshold)
			require.Zero(t, len(r.Children)%100, "of every multi all or nothing")
		}
	})
}
