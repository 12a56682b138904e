package tree_test

import (
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"quoll/transport/wire"
	"quoll/tree"
	"quoll/zab"
)

// tables is a tree in which each of many deep directories holds a sliding window of znodes.
type tables struct {
	*server
	window int
	next   []int // of each table
}

func newTables(s *server, count, window int) *tables {
	t := &tables{server: s, window: window, next: make([]int, count)}
	s.create("/db", nil)
	s.create("/db/tables", nil)
	for i := range count {
		for _, below := range []string{"", "/blocks", "/replicas", "/replicas/r1", "/replicas/r1/parts", "/pointer"} {
			s.create(fmt.Sprintf("/db/tables/events_%d%s", i, below), nil)
		}
	}
	for i := range count * window {
		s.submit(t.slide(i % count))
	}
	return t
}

// slide returns the multi that adds an entry to a table and, if its window is full, drops the oldest.
func (t *tables) slide(table int) zab.Request {
	entry := func(kind wire.Op, n int) []op {
		block := fmt.Sprintf("/db/tables/events_%d/blocks/%040d", table, n)
		part := fmt.Sprintf("/db/tables/events_%d/replicas/r1/parts/%016d", table, n)
		return []op{
			{op: kind, path: block, data: make([]byte, 20), acl: wire.OpenACL, version: -1},
			{op: kind, path: part, data: make([]byte, 64), acl: wire.OpenACL, version: -1},
		}
	}
	n := t.next[table]
	t.next[table]++
	ops := entry(wire.OpCreate, n)
	if n >= t.window {
		pointer := fmt.Sprintf("/db/tables/events_%d/pointer", table)
		ops = append(ops, entry(wire.OpDelete, n-t.window)...)
		ops = append(ops, op{op: wire.OpSetData, path: pointer, data: []byte("1234"), version: -1})
	}
	return zab.Request{Session: t.session, Op: int32(wire.OpMulti), Body: multiBody(ops)}
}

// BenchmarkTables prepares and applies batches of multis as a leader does, on four million znodes.
func BenchmarkTables(b *testing.B) {
	const count, window, batch = 1024, 2000, 64
	t := newTables(newServer(tree.Options{}), count, window)
	r := rand.New(rand.NewPCG(1, 1))
	requests, txns := make([]zab.Request, batch), make([]zab.Txn, batch)
	var preparing, applying time.Duration
	for b.Loop() {
		for i := range requests {
			requests[i] = t.slide(r.IntN(count))
		}
		began := time.Now()
		t.prepareAll(requests, txns)
		prepared := time.Now()
		t.applyAll(txns)
		preparing += prepared.Sub(began)
		applying += time.Since(prepared)
	}
	b.ReportMetric(float64(preparing)/float64(b.N*batch), "prepare-ns/multi")
	b.ReportMetric(float64(applying)/float64(b.N*batch), "apply-ns/multi")
}
