package check

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/anishathalye/porcupine"
	"github.com/stretchr/testify/require"

	"quoll/jepsen/history"
	"quoll/transport/wire"
	"quoll/zab"
)

var crossChecks = flag.Int("histories", 3000, "number of histories for TestFastPathAgreesWithPorcupine")

// registerRun simulates concurrent clients of a server that has a few znodes.
type registerRun struct {
	clients, paths int
	lost           float64 // share of requests without a reply; half of those take effect
	buggy          float64 // share of requests that the server gets wrong
	values         int     // number of distinct values; 0 makes all unique

	history.Recorder
	rnd    *rand.Rand
	zxid   int64
	states map[string][]history.Result // each znode's states so far, as getData returns them
}

// record runs n operations, in the proportions of the register workload.
func (g registerRun) record(seed uint64, n int) *history.History {
	g.rnd, g.states = rand.New(rand.NewPCG(seed, 0)), map[string][]history.Result{}
	now := int64(0)
	g.Now = func() int64 { now++; return now }
	g.Ops = make([]history.Operation, 0, n)
	type client struct {
		conn, op, phase int
		zxid            int64
		res             history.Result
	}
	clients := make([]client, g.clients)
	connect := func(id int) {
		clients[id] = client{conn: g.Dial(history.Conn{Client: id, Server: 1})}
		g.Join(clients[id].conn, zab.SessionID(len(g.Conns)), 4000)
	}
	for id := range clients {
		connect(id)
	}
	for len(g.Ops) < n {
		id := g.rnd.IntN(g.clients)
		c := &clients[id]
		switch c.phase++; {
		case c.phase == 1:
			c.op = g.Call(history.Operation{Client: id, Conn: c.conn, Session: g.Conns[c.conn].Session, Xid: zab.Xid(len(g.Ops) + 1), Op: g.request()})
		case g.rnd.Float64() < g.lost/2:
			g.Close(c.conn)
			connect(id)
		case c.phase == 2:
			c.res = g.apply(&g.Ops[c.op].Op)
			c.zxid = g.zxid
		default:
			g.Return(c.op, c.zxid, c.res)
			c.phase = 0
		}
	}
	g.End = g.Moment()
	return &g.History
}

func (g *registerRun) request() history.Op {
	op := history.Op{Path: fmt.Sprint("/r", g.rnd.IntN(g.paths)), Version: wire.AnyVersion}
	if g.states[op.Path] == nil {
		g.states[op.Path] = []history.Result{{Code: wire.NoNode}}
	}
	op.Kind = []wire.Op{
		wire.OpSetData, wire.OpSetData, wire.OpSetData, wire.OpSetData, wire.OpCreate, wire.OpCreate, wire.OpDelete,
		wire.OpGetData, wire.OpGetData, wire.OpExists,
	}[g.rnd.IntN(10)]
	if states := g.states[op.Path]; g.rnd.IntN(2) == 0 {
		op.Version = states[len(states)-1].Stat.Version
	}
	if value := len(g.Ops); op.Kind == wire.OpSetData || op.Kind == wire.OpCreate {
		if g.values > 0 {
			value = g.rnd.IntN(g.values)
		}
		op.Data, op.ACL = fmt.Append(nil, value), wire.OpenACL
	}
	return op
}

// apply executes a request. A buggy server acts on an old state, ignores the expected version,
// drops the write, or reports a wrong field.
func (g *registerRun) apply(op *history.Op) (res history.Result) {
	states, bug := g.states[op.Path], -1
	if g.rnd.Float64() < g.buggy {
		bug = g.rnd.IntN(8)
	}
	n := states[len(states)-1]
	if bug == 0 || bug == 1 {
		n = states[max(0, len(states)-2-g.rnd.IntN(3))]
	}
	if op.IsWrite() {
		g.zxid++
	}
	switch z := zab.Zxid(g.zxid); {
	case op.Kind == wire.OpCreate && n.Code == wire.OK:
		return history.Result{Code: wire.NodeExists}
	case op.Kind == wire.OpCreate:
		n, res = history.Result{Data: op.Data, Stat: wire.Stat{Czxid: z, Mzxid: z}}, history.Result{Path: op.Path}
	case !op.IsWrite() || n.Code != wire.OK:
		res = n
	case op.Version != wire.AnyVersion && op.Version != n.Stat.Version && bug != 2:
		return history.Result{Code: wire.BadVersion}
	case op.Kind == wire.OpDelete:
		n = history.Result{Code: wire.NoNode}
	default:
		n.Data, n.Stat.Mzxid, n.Stat.Version = op.Data, z, n.Stat.Version+1
		res.Stat = n.Stat
	}
	if op.IsWrite() && res.Code == wire.OK && bug != 3 {
		g.states[op.Path] = append(states[max(0, len(states)-4):], n)
	}
	switch bug {
	case 4:
		res.Data = fmt.Append(nil, g.rnd.IntN(len(g.Ops)+3))
	case 5:
		res.Stat.Version += int32(g.rnd.IntN(3) - 1)
	case 6:
		res.Stat.Mzxid += zab.Zxid(g.rnd.IntN(5) - 2)
	case 7:
		res.Stat.Czxid += zab.Zxid(g.rnd.IntN(5) - 2)
	}
	return res
}

var strict = Limits{Strict: true, Search: time.Minute}

// Whatever the witness or the refuter decides, Porcupine decides too, and they leave little to it.
func TestFastPathAgreesWithPorcupine(t *testing.T) {
	count := map[string]int{}
	for seed := range uint64(*crossChecks) {
		r := rand.New(rand.NewPCG(seed, 1))
		g := registerRun{clients: 1 + r.IntN(4), paths: 1, lost: r.Float64() / 2, buggy: float64(r.IntN(3)) / 10, values: 2 * r.IntN(2)}
		for _, p := range newAnalysis(g.record(seed, 2+r.IntN(24)), strict).parts() {
			want := search(p.ops, time.Now().Add(time.Minute))
			require.True(t, want == porcupine.Ok || want == porcupine.Illegal && g.buggy > 0, "seed %d: %s", seed, want)
			witnessed, proof := p.witnessed(), p.refute()
			require.False(t, witnessed && want != porcupine.Ok, "seed %d: a witness for an illegal history", seed)
			require.False(t, proof != nil && want != porcupine.Illegal, "seed %d: a legal history is refuted by %v", seed, indices(proof))
			require.LessOrEqual(t, len(proof), 3)
			require.True(t, witnessed || p.witness() == nil, "seed %d: a witness that is not a linearization", seed)
			if seed%10 == 0 {
				require.Equal(t, want == porcupine.Ok, p.verify(p.searchOrder(time.Now().Add(time.Minute))), "seed %d",
					seed)
			}
			count[fmt.Sprint(want, " ", witnessed || proof != nil)]++
		}
	}
	t.Log(count)
	require.Greater(t, count["Ok true"], 50*count["Ok false"])
	require.Greater(t, count["Illegal true"], max(*crossChecks/10, 10*count["Illegal false"]))
}

// One client without timeouts has exactly one linearization.
func TestVerifyRejectsWrongOrders(t *testing.T) {
	g := registerRun{clients: 1, paths: 1}
	h := g.record(1, 30)
	p := newAnalysis(h, strict).parts()[0]
	p.ops = p.known()
	orders, err := Linearization(h, strict)
	require.NoError(t, err)
	require.Equal(t, map[string][]int{p.path: indices(p.ops)}, orders)
	for i, o := range p.ops[1:] {
		rest := slices.Delete(slices.Clone(p.ops), i+1, i+2)
		require.False(t, p.verify(rest), "missing")
		require.False(t, p.verify(slices.Insert(rest, i, o)), "too early")
		require.False(t, p.verify(slices.Insert(slices.Clone(p.ops), i+1, o)), "twice")
	}
	p.ops[slices.IndexFunc(p.ops, (*access).showsData)].Result.Stat.Version++
	require.False(t, p.verify(p.ops), "wrong result")
	_, err = Linearization(h, strict)
	require.Error(t, err)
}

// What Porcupine rejects is reduced to results that are contradictory, and all needed for that.
func TestMinimize(t *testing.T) {
	far, illegal := time.Now().Add(time.Hour), 0
	for seed := range uint64(200) {
		p := newAnalysis(registerRun{clients: 3, paths: 1, lost: 0.1, buggy: 0.2}.record(seed, 9), strict).parts()
		if len(p) == 0 || search(p[0].ops, far) == porcupine.Ok {
			continue
		}
		illegal++
		proof := p[0].minimize(p[0].firstIllegal(far), far)
		ops := prefix(p[0].ops, proof[len(proof)-1].ret+1)
		without := func(x *access) porcupine.CheckResult {
			return search(forget(ops, func(o *access) bool { return o != x && slices.Contains(proof, o) }), far)
		}
		require.Equal(t, porcupine.Illegal, without(nil), "seed %d", seed)
		for _, x := range proof {
			require.Equal(t, porcupine.Ok, without(x), "seed %d: operation %d is not needed", seed, x.index)
		}
	}
	require.Greater(t, illegal, 20)
}

// makeStale makes the last successful read return what the first one did.
func makeStale(h *history.History) *history.Operation {
	var reads []*history.Operation
	for i := range h.Ops {
		if o := &h.Ops[i]; o.Op.Kind == wire.OpGetData && o.Known() && o.Result.Code == wire.OK && o.Op.Path == "/r0" {
			reads = append(reads, o)
		}
	}
	reads[len(reads)-1].Result = reads[0].Result
	return reads[len(reads)-1]
}

// Long, highly concurrent histories with many indeterminate writes are decided without a search.
func TestLongHistoriesNeedNoSearch(t *testing.T) {
	for seed := range uint64(*crossChecks / 300) {
		h := registerRun{clients: 5 + int(seed%4)*25, paths: 1, lost: 0.05 + 0.2*float64(seed%3)}.record(seed, 3000)
		require.True(t, newAnalysis(h, strict).parts()[0].witnessed(), "seed %d", seed)
		if seed < 3 {
			require.Empty(t, AllWithin(h, strict), "seed %d", seed)
		}
		stale := makeStale(h)
		p := newAnalysis(h, strict).parts()[0]
		require.False(t, p.witnessed(), "seed %d", seed)
		proof := p.refute()
		require.Len(t, proof, 2, "seed %d", seed)
		require.Same(t, stale, proof[1].Operation, "seed %d", seed)
	}
}

// BenchmarkMillion applies all checks to 1,000,000 operations on one znode, by 50 clients, with 5%
// indeterminate results. The goal is 30 s and 2 GB.
func BenchmarkMillion(b *testing.B) {
	h := registerRun{clients: 50, paths: 1, lost: 0.052}.record(1, 1_000_000)
	b.Run("valid", func(b *testing.B) {
		for b.Loop() {
			require.Empty(b, AllWithin(h, strict))
		}
	})
	makeStale(h)
	b.Run("stale", func(b *testing.B) {
		for b.Loop() {
			require.True(b, slices.ContainsFunc(AllWithin(h, strict), func(v Violation) bool { return v.Check == "C-LINW" && !v.Undecided }))
		}
	})
}
