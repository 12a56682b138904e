package undo

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"quoll/internal/data/datadir"
	"quoll/transport/wire"
	"quoll/tree"
	"quoll/zab"
)

func TestIncidentsOfOneSession(t *testing.T) {
	type phase struct {
		op      wire.Op
		name    string
		n       int
		everyMs int64
	}
	create, set, remove := wire.OpCreate, wire.OpSetData, wire.OpDelete
	for name, c := range map[string]struct {
		phases []phase
		want   [][3]int // deleted, overwritten, created
	}{
		"a deployment":      {[]phase{{create, "new", 2, 1}, {set, "a", 3, 1}, {remove, "b", 4, 1}}, [][3]int{{4, 3, 2}}},
		"short pauses":      {[]phase{{remove, "a", 2, pauseMs - 1}}, [][3]int{{2, 0, 0}}},
		"long pauses":       {[]phase{{remove, "a", 2, pauseMs}}, [][3]int{{1, 0, 0}, {1, 0, 0}}},
		"deletes its own":   {[]phase{{create, "a", 3, 1}, {remove, "a", 3, 1}}, [][3]int{{3, 0, 0}}},
		"a temporary znode": {[]phase{{create, "a", 1, 1}, {remove, "a", 1, 1}, {create, "b", 1, 1}}, nil},
		"amid routine writes": {
			[]phase{{set, "a", 70, 1000}, {remove, "b", burst, 1}, {set, "a", 2, 1000}},
			[][3]int{{0, 70, 0}, {burst, 0, 0}, {0, 2, 0}},
		},
	} {
		f, txn := NewFinder("/", nil), datadir.Txn{Session: 7}
		for _, p := range c.phases {
			for i := range p.n {
				txn.Zxid++
				txn.TimeMs += p.everyMs
				txn.Op, txn.Ops = p.op, []tree.TxnOp{{Op: p.op, Path: fmt.Append(nil, "/", p.name, i)}}
				f.Add(&txn, txn.Zxid == zab.Zxid(1))
			}
		}
		var got [][3]int
		for _, in := range f.Incidents() {
			got = append(got, [3]int{in.Deleted, in.Overwritten, in.Created})
		}
		require.Equal(t, c.want, got, name)
	}
}
