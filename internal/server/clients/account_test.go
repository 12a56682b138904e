package clients

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"runtime"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"quoll/internal/memory"
	"quoll/transport/jute"
	"quoll/transport/wire"
	"quoll/transport/wire/wiretest"
	"quoll/tree"
)

func (r *rig) connectMany(n int) (all []*client) {
	r.m.limits.MaxClientCnxns = 0
	for range n {
		all = append(all, r.connect())
	}
	return all
}

// multi returns a request of n operations.
func (c *client) multi(op wire.Op, n int, each func(i int) wire.MultiOp) []byte {
	ops := make([]wire.MultiOp, n)
	for i := range ops {
		ops[i] = each(i)
	}
	return c.request(op, wiretest.Multi(ops...))
}

func (c *client) multiGet(path string, n int) []byte {
	return c.multi(wire.OpMultiRead, n, func(int) wire.MultiOp { return wire.MultiOp{Op: wire.OpGetData, Path: []byte(path)} })
}

func (c *client) createEphemerals(format string, n int, acl func(i int) []wire.ACL) {
	c.call(c.multi(wire.OpMulti, n, func(i int) wire.MultiOp {
		return wire.MultiOp{Op: wire.OpCreate, Path: fmt.Appendf(nil, format, i), ACL: acl(i), Flags: wire.Ephemeral}
	}))
}

func openACL(int) []wire.ACL { return wire.OpenACL }

func (c *client) code() wire.Code {
	d := jute.NewDecoder(c.frame())
	var h wire.ReplyHeader
	h.Decode(&d)
	return h.Code
}

// requireReleased disconnects all clients and checks that nothing stays charged to them.
func (r *rig) requireReleased() {
	r.m.table.closeAll()
	r.run(3 * idleTime)
	for u := memory.Connections; u <= memory.Events; u++ {
		require.Zero(r, r.m.mem.pool.Used(u), u.String())
	}
	require.Zero(r, r.m.mem.pool.Used(memory.ReadAhead))
	require.Zero(r, r.m.mem.basicAhead.Load())
	require.Zero(r, r.m.Stats().Watches)
	require.Zero(r, r.shared.Views.table.Live())
}

// fillBudget makes the pool behave as if the tree had reached the data budget, so that it lends next
// to nothing.
func (r *rig) fillBudget() { r.m.mem.pool.Set(memory.Tree, r.m.limits.Memory.Capacity()) }

// reclaimFor lets d pass without expiring sessions.
func (r *rig) reclaimFor(d time.Duration) {
	for range d / reclaimPeriod {
		time.Sleep(reclaimPeriod)
		r.loop.reclaim(time.Now())
		r.settle()
	}
}

func TestHerdSharesEachVersion(t *testing.T) {
	inLimitedRig(t, smallLimit, func(r *rig) {
		herd, c := r.connectMany(40), r.connect()
		c.call(c.create("/a", noise(0, 900_000)))
		c.createEphemerals("/a/%0600d", 1000, openACL)
		for i, reader := range herd {
			if i == 20 {
				c.call(c.set("/a", string(noise(1, 900_000))))
				c.call(c.create("/a/new", nil))
			}
			reader.write(reader.read([]wire.Op{wire.OpGetData, wire.OpGetChildren}[i%2], "/a"))
		}
		require.Less(r, r.m.mem.pool.Used(memory.Responses), int64(4*900_000))
		for i, reader := range herd {
			if _, d := reader.response(); i%2 == 0 {
				require.True(r, bytes.Equal(noise(byte(i/20), 900_000), d.Buffer()))
			} else {
				require.Len(r, wire.DecodeStrings(d), 1000+i/20)
			}
		}
		r.requireReleased()
	})
}

func TestLargeResponsesWaitTheirTurn(t *testing.T) {
	inLimitedRig(t, smallLimit, func(r *rig) {
		r.fillBudget()
		readers, small := r.connectMany(3), r.connect()
		small.call(small.create("/a", noise(1, 10_000)))
		for _, c := range readers {
			c.write(c.multiGet("/a", 1000))
		}
		require.Less(r, r.m.mem.pool.Used(memory.Responses), int64(11e6))
		require.Len(r, small.get("/a"), 10_000)
		small.write(small.multiGet("/a", 2000))
		require.Equal(r, wire.SystemError, small.code(), "it can never fit")
		require.Greater(r, len(readers[0].frame()), 10_000_000)
		r.reclaimFor(sessionTimeout/overdueShare - reclaimPeriod)
		require.True(r, readers[1].connected(), "no client is about to time out")
		r.reclaimFor(reclaimPeriod)
		require.False(r, readers[1].connected(), "it does not read")
		require.Greater(r, len(readers[2].frame()), 10_000_000)
		r.requireReleased()
	})
}

// Readers that have stopped are evicted only once the whole pool is lent.
func TestLastFreeMemoryIsLentBeforeAnEviction(t *testing.T) {
	inLimitedRig(t, smallLimit, func(r *rig) {
		readers := r.connectMany(17)
		readers[0].call(readers[0].create("/a", noise(1, 10_000)))
		for _, c := range readers {
			c.write(c.multiGet("/a", 500))
		}
		require.Positive(r, r.m.mem.pool.Shortage(memory.Responses))
		r.reclaimFor(sessionTimeout / overdueShare)
		require.Greater(r, r.m.mem.pool.Used(memory.Responses), int64(smallLimit*6/10))
		for _, c := range readers {
			require.Greater(r, len(c.frame()), 5_000_000)
		}
		r.requireReleased()
	})
}

// A read that waits for memory has no effect yet, and a later write does not overtake it.
func TestWaitingReadKeepsItsPlace(t *testing.T) {
	inLimitedRig(t, smallLimit, func(r *rig) {
		c, other, all := r.connect(), r.connect(), int64(smallLimit)
		c.call(c.create("/a", noise(1, 50_000)))
		r.m.mem.pool.Add(memory.Responses, all)
		c.write(c.request(wire.OpGetData, wiretest.ReadAndWatch("/a")), c.set("/a", "later"))
		other.call(other.set("/a", "earlier"))
		r.m.mem.pool.Add(memory.Responses, -all)
		r.settle()
		_, d := c.response()
		require.Equal(r, "earlier", string(d.Buffer()))
		xid, _ := c.response()
		require.Equal(r, wire.XidNotification, xid)
		r.requireReleased()
	})
}

func liveHeap() int64 {
	var stats runtime.MemStats
	runtime.GC()
	runtime.GC() // the first only ages the pooled buffers
	runtime.ReadMemStats(&stats)
	return int64(stats.HeapAlloc)
}

// The first part of a response is encoded before its size is known. Thousands of waiting readers
// must not keep those parts, which nothing charges.
func TestWaitingReadHoldsNoOutput(t *testing.T) {
	inLimitedRig(t, smallLimit, func(r *rig) {
		r.fillBudget()
		readers, pool := r.connectMany(100), r.m.mem.pool
		readers[0].call(readers[0].create("/a", noise(1, 30_000)))
		uncharged := func() int64 { return liveHeap() - r.m.mem.buffers() }
		taken := pool.Share(memory.Responses) / 3 // too little to make the pool tight
		pool.Add(memory.Responses, taken)
		before := uncharged()
		for _, c := range readers {
			c.write(c.multiGet("/a", 350))
		}
		require.Greater(r, pool.Shortage(memory.Responses), int64(len(readers)*350*30_000))
		require.Less(r, (uncharged()-before)/int64(len(readers)), int64(waitingBytes))

		pool.Add(memory.Responses, -taken)
		r.settle()
		require.Greater(r, len(readers[0].frame()), 350*30_000)
		r.requireReleased()
	})
}

// Reads between writes cannot wait for memory, so the second write does.
func TestPipelinedReadsDoNotOverdraw(t *testing.T) {
	inLimitedRig(t, smallLimit, func(r *rig) {
		r.fillBudget()
		all := r.connectMany(40)
		all[0].call(all[0].create("/a", noise(1, 10_000)))
		for _, c := range all {
			c.Write(slices.Concat(c.set("/", ""), c.multiGet("/a", 90), c.set("/", "")))
			synctest.Wait()
		}
		r.settle()
		for _, c := range all {
			require.True(r, c.connected())
		}
		require.LessOrEqual(r, r.m.mem.pool.Used(memory.Responses), r.m.mem.pool.Share(memory.Responses))
		r.requireReleased()
	})
}

func TestLargeRequestsWaitTheirTurn(t *testing.T) {
	inLimitedRig(t, smallLimit, func(r *rig) {
		r.fillBudget()
		writers, small := r.connectMany(10), r.connect()
		frame := small.set("/", strings.Repeat("x", 1_000_000))
		for _, c := range writers {
			c.write(frame[:keptBuffer])
		}
		require.LessOrEqual(r, r.m.mem.pool.Used(memory.Requests), r.m.mem.pool.Share(memory.Requests))
		small.call(small.set("/", "small"))
		for _, c := range writers {
			c.call(frame[keptBuffer:])
		}
		r.requireReleased()
	})
}

// A sender keeps its memory as long as its request can arrive within the session timeout.
func TestTricklingSendersGiveWay(t *testing.T) {
	for perTick, evicted := range map[int]bool{1: true, 4000: true, 28_000: false} {
		inLimitedRig(t, smallLimit, func(r *rig) {
			r.fillBudget()
			senders, newcomer := r.connectMany(3), r.connect()
			frame := newcomer.set("/", strings.Repeat("x", 1_000_000))
			for _, c := range senders {
				c.write(frame[:keptBuffer])
			}
			newcomer.write(frame[:keptBuffer])
			require.Positive(r, r.m.mem.pool.Shortage(memory.Requests))
			rest := frame[keptBuffer:]
			for range sessionTimeout * 2 / 3 / tick {
				senders = slices.DeleteFunc(senders, func(c *client) bool { return !c.connected() })
				for _, c := range senders {
					c.write(rest[:perTick])
				}
				rest = rest[perTick:]
				r.reclaimFor(tick)
				r.replica.Tick(&r.act)
				r.loop.Tick(time.Now(), &r.act)
			}
			if evicted {
				require.Len(r, senders, 2, "one sender's memory is enough")
			} else {
				require.Len(r, senders, 3, perTick)
				senders[0].call(rest)
			}
			newcomer.call(frame[keptBuffer:])
			r.requireReleased()
		})
	}
}

// Each watcher gets exactly the events that it may read, ahead of its next response.
func TestEventBurstIsEncodedOnce(t *testing.T) {
	inLimitedRig(t, smallLimit, func(r *rig) {
		const n, format = 3000, "/%0200d"
		watchers, owner := r.connectMany(20), r.connect()
		for _, c := range []*client{owner, watchers[0]} {
			c.call(c.request(wire.OpAuth, wiretest.Auth("digest", "u:p")))
		}
		for _, c := range watchers {
			c.call(c.request(wire.OpAddWatch, (&wire.AddWatchRequest{Path: []byte("/"), Mode: wire.AddWatchPersistentRecursive}).Append))
		}
		owner.createEphemerals(format, n, func(i int) []wire.ACL {
			if i%10 == 0 {
				return []wire.ACL{{Perms: 31, Scheme: "auth"}}
			}
			return wire.OpenACL
		})
		require.Less(r, r.m.Stats().Memory, int64(2<<20))
		for w, c := range watchers {
			c.write(c.read(wire.OpExists, "/"))
			for i := range n {
				if w == 0 || i%10 != 0 {
					require.Equal(r, fmt.Sprintf(format, i), string(c.frame()[eventHeader-wire.LengthSize:]))
				}
			}
			xid, _ := c.response()
			require.Equal(r, c.xid, xid)
		}
		r.requireReleased()
	})
}

// Whatever the opcode, and however identities, ACLs and results expand, a request allocates no more
// than a multiple of its own size, plus one transaction or one response. Garbage counts too.
func TestRequestAllocationIsBounded(t *testing.T) {
	inLimitedRig(t, smallLimit, func(r *rig) {
		r.fillBudget()
		random, owner := rand.New(rand.NewPCG(1, 2)), r.connectMany(1)[0]
		owner.call(owner.create("/x", noise(1, 30_000)))
		owner.call(owner.create("/large", noise(1, 900_000)))
		owner.createEphemerals("/x/%0600d", 1000, openACL)
		for op := wire.Op(-20); op < 1000; op++ {
			if !op.Known() {
				continue
			}
			for _, n := range []int{1, 2 + random.IntN(60), 100 + random.IntN(1000), 10_000} {
				c := r.connect()
				c.call(c.request(wire.OpAuth, wiretest.Auth("digest", strings.Repeat("u", 60_000)+":p")))
				frame, limit := expanding(c, op, n, random), r.m.mem.pool.Largest(memory.Responses)
				if op.IsWrite() {
					limit = 10 * tree.DefaultMaxTxnBytes // a growing buffer, the log's copy and the tree's
				}
				var before, after runtime.MemStats
				runtime.ReadMemStats(&before)
				c.write(frame)
				runtime.ReadMemStats(&after)
				require.Less(r, int64(after.TotalAlloc-before.TotalAlloc), 64*int64(len(frame))+limit, "%v of %d", op,
					n)
				c.Close()
			}
		}
		r.requireReleased()
	})
}

// expanding returns a request with n parts, each of which expands as much as op allows.
func expanding(c *client, op wire.Op, n int, random *rand.Rand) []byte {
	acl, paths := make([]wire.ACL, n), make([]string, n)
	for i := range n {
		acl[i], paths[i] = wire.ACL{Perms: wire.Perm(i), Scheme: "auth"}, fmt.Sprint("/", random.Uint32())
	}
	watches := wire.SetWatchesRequest{Data: paths, Exist: paths, Child: paths, Persistent: paths, PersistentRecursive: paths}
	body := wiretest.Bodies()[op]
	switch op {
	case wire.OpCreate, wire.OpCreate2:
		body = wiretest.CreateACL(paths[0], "", 0, acl)
	case wire.OpCreateContainer:
		body = wiretest.CreateACL(paths[0], "", 4, acl)
	case wire.OpSetACL:
		c.call(c.create(paths[0], nil))
		body = (&wire.SetACLRequest{Path: []byte(paths[0]), ACL: acl, Version: -1}).Append
	case wire.OpSetWatches, wire.OpSetWatches2:
		body = watches.Append2
	case wire.OpGetData, wire.OpGetChildren, wire.OpGetChildren2:
		body = wiretest.ReadAndWatch([]string{"/x", "/large"}[n%2])
	case wire.OpMulti:
		return c.multi(op, n, func(i int) wire.MultiOp {
			return wire.MultiOp{Op: wire.OpCreate, Path: []byte(paths[i]), ACL: acl[i : i+1]}
		})
	case wire.OpMultiRead:
		return c.multi(op, n, func(int) wire.MultiOp {
			return wire.MultiOp{Op: []wire.Op{wire.OpGetData, wire.OpGetChildren}[random.IntN(2)], Path: []byte([]string{"/x", "/large"}[random.IntN(2)])}
		})
	default:
	}
	return c.request(op, body)
}
