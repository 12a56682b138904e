package sim

import (
	"bytes"
	"cmp"
	"slices"

	"quoll/jepsen/history"
	"quoll/replica"
	"quoll/transport/wire"
)

// Acts that fragment a server's memory, or make it scarce (N35).

// largeDeletion makes client N create Other znodes and then some that it keeps, delete the former in
// one transaction, and read the latter while compaction moves them into the holes.
func largeDeletion(n *nemesis, a *Act, _ *server) {
	const kept, valueBytes = 6, 300 // values that are long enough to be shared and streamed
	top := "/bulk" + itoa(a.AtUs)
	create := func(path string, data []byte, mode wire.CreateMode) history.Op {
		return history.Op{Kind: wire.OpCreate, Path: path, Data: data, Mode: mode, ACL: wire.OpenACL}
	}
	creates := []history.Op{create(top, nil, wire.Persistent)}
	var watches, deletes, reads []history.Op
	for i := range int64(a.Other) {
		path := top + "/deleted-" + itoa(i)
		creates = append(creates, create(path, []byte(path), wire.Persistent))
		deletes = append(deletes, history.Op{Kind: wire.OpDelete, Path: path, Version: -1})
		if i%4 == 0 {
			watches = append(watches, history.Op{Kind: wire.OpExists, Path: path, Watch: true})
		}
	}
	creates = append(creates, create(top+"/kept", nil, wire.Persistent))
	for i := range int64(kept) {
		path := top + "/kept/a-name-that-is-long-enough-" + itoa(i)
		mode := []wire.CreateMode{wire.Persistent, wire.Ephemeral, wire.Ephemeral}[i%3]
		creates = append(creates, create(path, bytes.Repeat([]byte{'a' + byte(i)}, valueBytes), mode))
		reads = append(reads, history.Op{Kind: wire.OpGetData, Path: path})
		watches = append(watches, history.Op{Kind: wire.OpExists, Path: path, Watch: true})
	}

	c := n.w.clients[int(a.N)%len(n.w.clients)]
	for _, op := range slices.Concat([]history.Op{{Kind: wire.OpMulti, Ops: creates}}, watches, []history.Op{
		{Kind: wire.OpGetChildren, Path: top, Watch: true},
		{Kind: wire.OpMulti, Ops: deletes},
		{Kind: wire.OpGetChildren2, Path: top + "/kept"},
		{Kind: wire.OpMultiRead, Ops: reads},
		{Kind: wire.OpGetEphemerals, Path: top},
	}) {
		if !c.joined {
			return
		}
		c.submitExtra(op)
	}
}

// memoryShortage makes a server's reservations wait for ForUs. If Other is 1, it ends with the
// eviction of the client that has the most unread output.
func memoryShortage(n *nemesis, a *Act, s *server) {
	if !s.up {
		return
	}
	s.pool.shortUntil = max(s.pool.shortUntil, n.w.now+a.ForUs)
	n.w.after(a.ForUs, s.alive(func() {
		if a.Other == 1 && len(s.conns) > 0 && !n.w.faultsOver {
			s.evict(slices.MaxFunc(s.conns, func(a, b *conn) int { return cmp.Compare(a.Unread(), b.Unread()) }))
		}
		for _, c := range s.conns {
			if c.Paused() {
				n.w.after(s.schedulingDelay(clientTask), func() { s.resumeReads(c) })
			}
		}
	}))
}

// resumeReads serves the reads that have waited for memory. If the client is still reading earlier
// output, written does that.
func (s *server) resumeReads(c *conn) {
	if c.alive() && !c.writing {
		s.peer.Resume(&c.Conn)
		s.flush(c)
	}
}

var refusedEvicted = replica.Refusal{Why: "the client was evicted to free memory"}

// evict discards a connection's output. The Replica learns of its end only when its task has run.
func (s *server) evict(c *conn) {
	s.w.cover.Add("client evicted")
	c.End(refusedEvicted)
	c.Discard()
	s.w.after(s.schedulingDelay(clientTask), func() {
		if c.alive() {
			s.hangUp(c)
		}
	})
}
