package replica_test

import (
	"fmt"
	"runtime"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"quoll/replica"
	"quoll/transport/jute"
	"quoll/transport/wire"
	"quoll/transport/wire/wiretest"
	"quoll/zab"
)

// renew has every server renew its lease twice, which takes each capacity to the leader and the
// budget back.
func (w *allocWorld) renew() {
	for range 2 {
		for _, s := range w.servers {
			s.peer.Report(nil, 0, &s.act)
			s.turn()
		}
		for range 10 {
			w.turn()
		}
	}
}

// call sends one request and returns the code of its response.
func (w *allocWorld) call(s *bareServer, c *replica.Conn, op wire.Op, body []byte) wire.Code {
	s.frame(c, append(jute.AppendInt(jute.AppendInt(nil, 1), int32(op)), body...))
	s.turn()
	for range 10 {
		w.turn()
	}
	const codeAt = 4 + 4 + 8
	d := jute.NewDecoder(s.reads(c)[codeAt:])
	return wire.Code(d.Int())
}

func TestBudgetIsTheSmallestCapacity(t *testing.T) {
	for _, test := range []struct {
		capacities [3]int64
		configured int64
		want       replica.DataBudget
	}{
		{},
		{[3]int64{9000, 5000, 7000}, 0, replica.DataBudget{Bytes: 5000, Smallest: 2, Capacity: 5000}},
		{[3]int64{9000, 0, 5000}, 0, replica.DataBudget{Bytes: 5000, Smallest: 3, Capacity: 5000}},
		{[3]int64{5000, 0, 0}, 0, replica.DataBudget{Bytes: 5000, Smallest: 1, Capacity: 5000}},
		{[3]int64{5000, 0, 0}, 50_000, replica.DataBudget{Bytes: 50_000, Smallest: 1, Capacity: 5000}},
		{[3]int64{5000, 0, 0}, -1, replica.DataBudget{Smallest: 1, Capacity: 5000}},
		{[3]int64{}, 5000, replica.DataBudget{Bytes: 5000}},
	} {
		w := newAllocWorld(t, 3, func(c *replica.Config) {
			c.Memory = replica.Memory{Capacity: test.capacities[c.ID-1], Budget: test.configured}
		})
		w.renew()
		for _, s := range w.servers {
			require.Equal(t, test.want, s.peer.Budget())
		}
		want := wire.OK
		if test.want.Bytes == 5000 {
			want = wire.QuotaExceeded
		}
		_, follower := w.leader()
		create := wire.CreateRequest{Path: []byte("/a"), Data: make([]byte, 6000), ACL: wire.OpenACL}
		require.Equal(t, want, w.call(follower, w.client(follower, 1), wire.OpCreate, create.Append(nil)), "%+v", test)
	}
}

func TestWatchesOfOneConnectionAreBounded(t *testing.T) {
	const fit = 10
	w := newAllocWorld(t, 3, func(c *replica.Config) { c.Memory.WatchBytes = fit * (66 + 16) })
	_, s := w.leader()
	c := w.client(s, 1)
	read := func(op wire.Op, path string, watch bool) wire.Code {
		return w.call(s, c, op, jute.AppendBool(jute.AppendString(nil, path), watch))
	}
	for i := range fit {
		require.Equal(t, wire.NoNode, read(wire.OpExists, fmt.Sprint("/n", i), true))
	}
	for _, op := range []wire.Op{wire.OpExists, wire.OpGetData, wire.OpGetChildren, wire.OpGetChildren2} {
		require.Equal(t, wire.QuotaExceeded, read(op, "/", true))
		require.Equal(t, wire.OK, read(op, "/", false))
	}
	root := jute.AppendInt(jute.AppendString(nil, "/"), wire.AddWatchPersistent)
	require.Equal(t, wire.QuotaExceeded, w.call(s, c, wire.OpAddWatch, root))
	require.Equal(t, wire.NoNode, read(wire.OpExists, "/n0", true), "it has that watch already")
	require.Equal(t, wire.OK, w.call(s, w.client(s, 2), wire.OpAddWatch, root), "another connection")
	const anyWatcher = 3
	require.Equal(t, wire.OK, w.call(s, c, wire.OpRemoveWatches, jute.AppendInt(jute.AppendString(nil, "/n0"), anyWatcher)))
	require.Equal(t, wire.OK, w.call(s, c, wire.OpAddWatch, root))

	replay := wire.SetWatchesRequest{Data: []string{}, Child: []string{}}
	for i := range 2 * fit {
		replay.Exist = append(replay.Exist, fmt.Sprint("/n", i))
	}
	c = w.client(s, 3)
	require.Equal(t, wire.OK, w.call(s, c, wire.OpSetWatches, replay.Append(nil)))
	require.True(t, c.Open())
	replay.Exist = []string{"/more"}
	s.frame(c, body(wire.OpSetWatches, replay.Append))
	require.True(t, c.Close, "a replayed watch is never dropped silently")
	require.Zero(t, c.Unread(), "the zxid of a reply would hide what the other watches have missed")
	require.Contains(t, c.Refusal().Why, "watches")
}

func TestStandaloneLeaseOutlastsAStall(t *testing.T) {
	const dayMs = 24 * 3600 * 1000
	for _, standalone := range []bool{false, true} {
		w := newAllocWorld(t, 1, func(c *replica.Config) { c.Standalone = standalone })
		w.renew()
		s := w.servers[0]
		c := w.client(s, 1)
		s.peer.Welcome(c, dayMs)
		require.Equal(t, standalone, c.Open())
		require.Equal(t, standalone, s.peer.Lease().Admits(dayMs))
	}
}

// The smallest voter is down, and the leader has never heard from it.
func TestLeaderLearnsOfAnAbsentVoterFromAFollower(t *testing.T) {
	ensemble, err := zab.NewEnsemble(zab.EnsembleConfig{Voters: []zab.ServerID{1, 2, 3, 4}})
	require.NoError(t, err)
	w := newAllocWorld(t, 3, func(c *replica.Config) { c.Ensemble, c.Servers = ensemble, nil })
	leader, follower := w.leader()
	earlier := jute.AppendLong(jute.AppendLong(jute.AppendLong([]byte{1}, 5000), 4), 5000)
	grant := &zab.Message{Kind: zab.RevalidateReply, Revalidation: zab.Revalidation{Password: earlier}}
	w.renew()
	follower.peer.Receive(zab.LinkID(follower.peer.Zab().Leader()), grant, &follower.act)
	w.renew()
	require.Equal(t, replica.DataBudget{Bytes: 5000, Smallest: 4, Capacity: 5000}, leader.peer.Budget())
}

// The window of recent transactions is bounded by their lengths. A failed write becomes a tiny
// transaction, which must not keep the buffer for its whole request alive.
func TestFailedWritesDoNotRetainTheirSize(t *testing.T) {
	const size, writes = 100_000, 200
	data := make([]byte, size)
	create := func(path string) []byte {
		return (&wire.CreateRequest{Path: []byte(path), Data: data, ACL: wire.OpenACL}).Append(nil)
	}
	set := wire.SetDataRequest{Path: []byte("/"), Data: data, Version: 7}
	multi := wire.MultiOp{Op: wire.OpCreate, Path: []byte("/a"), Data: data, ACL: wire.OpenACL}
	for _, test := range []struct {
		name string
		op   wire.Op
		body []byte
		want wire.Code
	}{
		{"over budget", wire.OpCreate, create("/a"), wire.QuotaExceeded},
		{"no parent", wire.OpCreate, create("/a/b"), wire.NoNode},
		{"bad version", wire.OpSetData, set.Append(nil), wire.BadVersion},
		{"multi", wire.OpMulti, wire.MultiEnd.Append(multi.Append(nil)), wire.OK}, // its results have the error
	} {
		t.Run(test.name, func(t *testing.T) {
			w := newAllocWorld(t, 3, func(c *replica.Config) { c.Memory.Budget = size / 2 })
			_, follower := w.leader()
			c := w.client(follower, 1)
			before := liveHeap()
			for range writes {
				require.Equal(t, test.want, w.call(follower, c, test.op, test.body))
			}
			require.Less(t, liveHeap()-before, int64(size*writes/10))
			runtime.KeepAlive(w)
		})
	}
}

func liveHeap() int64 {
	runtime.GC()
	var m runtime.MemStats
	runtime.ReadMemStats(&m)
	return int64(m.HeapAlloc)
}

func TestBudgetIgnoresAnUndersizedMinority(t *testing.T) {
	const tiny = 100 // less than an empty tree
	for capacities, want := range map[[3]int64]int64{
		{tiny, 9000, 7000}: 7000, {9000, 7000, tiny}: 7000, {0, tiny, 0}: 0, {tiny, tiny, 9000}: tiny, {9000, tiny, tiny}: tiny,
	} {
		w := newAllocWorld(t, 3, func(c *replica.Config) { c.Memory.Capacity = capacities[c.ID-1] })
		w.renew()
		leader, s := w.leader()
		require.Equal(t, want, s.peer.Budget().Bytes, capacities)
		code := w.call(s, w.client(s, 1), wire.OpCreate, wiretest.Create("/lock", "", wire.Ephemeral)(nil))
		if require.Equal(t, want == tiny, code == wire.QuotaExceeded); want != tiny {
			require.Equal(t, []zab.ServerID{zab.ServerID(slices.Index(capacities[:], tiny) + 1)},
				leader.peer.IgnoredVoters())
		}
	}
}

func TestFullTreeKeepsItsBudget(t *testing.T) {
	w := newAllocWorld(t, 3, func(c *replica.Config) { c.Memory.Capacity = 5000 * int64(c.ID) })
	w.renew()
	s, _ := w.leader()
	c := w.client(s, 1)
	for i := 0; w.call(s, c, wire.OpCreate, wiretest.Create(fmt.Sprint("/zookeeper/quota/", i), "", 0)(nil)) == wire.OK; i++ {
		require.Less(t, i, 100)
		w.renew()
	}
	require.Greater(t, s.peer.Tree().Footprint(), int64(5000))
	require.EqualValues(t, 5000, s.peer.Budget().Bytes)
}

func TestMultiReadLimits(t *testing.T) {
	w := newAllocWorld(t, 3, func(c *replica.Config) { c.Memory.MultiReadOps, c.Memory.MultiReadBytes = 10, 26 })
	s, _ := w.leader()
	c := w.client(s, 1)
	w.call(s, c, wire.OpSetData, wiretest.SetData("/", "12345", -1)(nil))
	for most, o := range map[int]wire.MultiOp{
		10: {Op: wire.OpGetData, Path: []byte("/missing")},
		5:  {Op: wire.OpGetData, Path: []byte("/")},
		2:  {Op: wire.OpGetChildren, Path: []byte("/")}, // "zookeeper" and its length
	} {
		ops := slices.Repeat([]wire.MultiOp{o}, most+1)
		require.Equal(t, wire.OK, w.call(s, c, wire.OpMultiRead, wiretest.Multi(ops[1:]...)(nil)))
		require.Equal(t, wire.BadArguments, w.call(s, c, wire.OpMultiRead, wiretest.Multi(ops...)(nil)))
	}
}
