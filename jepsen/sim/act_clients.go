package sim

import (
	"bytes"
	"strings"

	"quoll/jepsen/history"
	"quoll/transport/wire"
	"quoll/tree"
)

// Acts of clients that ask for more than they may (N30).

// floods are the bursts of requests that a client can send in addition to its workload.
var floods = []func(w *World) []history.Op{
	many,  // more than its connection holds
	owned, // ephemerals whose names no closeSession could hold
	large, // what fits into a frame and into no txn, and what fits into neither
}

// clientFlood has a client ask for too much, by the variant that Other names.
func clientFlood(n *nemesis, a *Act, _ *server) {
	c := n.w.clients[int(a.N)%len(n.w.clients)]
	for _, op := range floods[a.Other%len(floods)](n.w) {
		if !c.joined {
			return
		}
		c.submitExtra(op)
	}
}

// submitExtra sends an operation that is not the workload's. The workload does not get its result.
func (c *client) submitExtra(op history.Op) {
	n := c.submit(op)
	if c.extra == nil {
		c.extra = map[int]bool{}
	}
	c.extra[n] = true
}

// clientSendAndClose makes the clients in the bit set N send a few requests and disconnect without
// waiting, as exiting programs do. If Other is odd, a closeSession is the last of them.
func clientSendAndClose(n *nemesis, a *Act, _ *server) {
	for i, c := range n.w.clients {
		if a.N>>i&1 == 0 || !c.joined || c.closing() {
			continue
		}
		for range a.Other/2 + 1 {
			c.submitExtra(history.Op{Kind: wire.OpCreate, Path: "/last-", Mode: wire.PersistentSequential, ACL: wire.OpenACL})
		}
		if a.Other%2 == 1 {
			c.submitExtra(history.Op{Kind: wire.OpCloseSession})
		}
		c.hangUp()
	}
}

// clientStall delays a client's write in the network for ForUs. The client abandons the connection,
// resumes its session and syncs. If Other is 1, the write is a closeSession. If it is 2, the client
// first tries the same server again, and that handshake is delayed for half as long.
func clientStall(n *nemesis, a *Act, _ *server) {
	w := n.w
	c := w.clients[int(a.N)%len(w.clients)]
	if !c.joined || c.closing() {
		return
	}
	op := history.Op{Kind: wire.OpCreate, Path: "/late-", Mode: wire.PersistentSequential, ACL: wire.OpenACL}
	if a.Other == 1 {
		op = history.Op{Kind: wire.OpCloseSession}
	}
	old := c.conn
	old.inAt, c.quietUntilUs = max(old.inAt, w.now+a.ForUs), w.now+a.ForUs*5/4
	c.submitExtra(op)
	c.hangUp()
	if a.Other == 2 && old.alive() {
		c.connect(old.s, w.now+a.ForUs/2)
		c.hangUp()
	}
}

// bulkReadBytes is the maximum size of a znode that clientBulkRead reads.
const bulkReadBytes = 3000

// clientBulkRead makes a client pipeline many large reads after a write, as when filling a cache.
func clientBulkRead(n *nemesis, a *Act, _ *server) {
	c := n.w.clients[int(a.N)%len(n.w.clients)]
	path := []string{"/much", "/more"}[a.Other%2]
	if c.joined {
		c.submitExtra(history.Op{Kind: wire.OpCreate, Path: path, ACL: wire.OpenACL})
	}
	for i := range n.w.between(10, 60) {
		if !c.joined {
			return
		}
		op := history.Op{Kind: wire.OpGetData, Path: path, Watch: i%7 == 0}
		if i%int64(a.Other+2) == 0 {
			op = history.Op{Kind: wire.OpSetData, Path: path, Data: bytes.Repeat([]byte{'a' + byte(i%20)}, int(n.w.between(0, bulkReadBytes))), Version: -1}
		}
		c.submitExtra(op)
	}
}

// clientExceedQuota has a client set or change a quota, and write more than that allows.
func clientExceedQuota(n *nemesis, a *Act, _ *server) {
	c := n.w.clients[int(a.N)%len(n.w.clients)]
	create := func(path, data string, mode wire.CreateMode) history.Op {
		return history.Op{Kind: wire.OpCreate, Path: path, Data: []byte(data), Mode: mode, ACL: wire.OpenACL}
	}
	const quota = "/zookeeper/quota/limited"
	raise := "/limited/" + tree.CounterPrefix + itoa(int64(1000*a.Other)) // as a restore does
	limits := "count=-1,bytes=-1=;byteHardLimit=" + itoa(int64(20+a.Other)) + ";countHardLimit=" + itoa(int64(2+a.Other))
	ops := []history.Op{
		{Kind: wire.OpMulti, Ops: []history.Op{create(quota, "", 0), create(quota+"/zookeeper_limits", limits, 0), create(quota+"/zookeeper_stats", "", 0)}},
		{Kind: wire.OpSetData, Path: quota + "/zookeeper_limits", Data: []byte(limits), Version: -1},
		create("/limited", "", 0),
		{Kind: wire.OpMulti, Ops: []history.Op{create(raise, "", 0), {Kind: wire.OpDelete, Path: raise, Version: -1}}},
	}
	for range n.w.between(1, 15) {
		ops = append(ops, []history.Op{
			create("/limited/n-", "12", wire.EphemeralSequential),
			create("/limited/one", "", 0),
			{Kind: wire.OpSetData, Path: "/limited", Data: make([]byte, n.w.between(0, 30)), Version: -1},
			{Kind: wire.OpDelete, Path: "/limited/one", Version: -1},
			{Kind: wire.OpMulti, Ops: []history.Op{create("/limited/n-", "", wire.EphemeralSequential), create("/limited/n-", "", wire.EphemeralSequential)}},
		}[n.w.between(0, 4)])
	}
	for _, op := range ops {
		if !c.joined {
			return
		}
		c.submitExtra(op)
	}
}

func many(w *World) (ops []history.Op) {
	for i := range w.between(100, 400) {
		op := history.Op{Kind: wire.OpExists, Path: "/flood" + strings.Repeat("-", 50)}
		if i%20 == 0 { // later reads wait for it
			op = history.Op{Kind: wire.OpSetData, Path: "/flood", Data: []byte("x"), Version: -1}
		}
		ops = append(ops, op)
	}
	return ops
}

func owned(w *World) (ops []history.Op) {
	name := "/own" + strings.Repeat("e", 1500)
	for range w.between(5, 30) {
		ops = append(ops, history.Op{Kind: wire.OpCreate, Path: name, Mode: wire.EphemeralSequential, ACL: wire.OpenACL})
	}
	return ops
}

func large(w *World) []history.Op {
	op := history.Op{Kind: wire.OpCreate, Path: "/large", ACL: wire.OpenACL}
	op.Data = bytes.Repeat([]byte("x"), w.budget.txn+int(w.between(0, 100)))
	if w.chance(300) {
		op.Data = bytes.Repeat([]byte("x"), w.budget.frame+1)
	}
	return []history.Op{op}
}
