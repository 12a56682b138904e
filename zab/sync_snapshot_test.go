package zab

import (
	"testing"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"

	"quoll/zab/lineage"
)

const (
	testChunk  = 100
	testMargin = 2 * testChunk
)

// restartedLeader leads epoch 2 alone. Its log has the transactions of epoch 1 after horizon and up
// to 100, each a chunk long, and its snapshot has all of them.
func restartedLeader(t *testing.T, horizon Zxid, identity lineage.ID) (*Peer, *Actions) {
	e, err := NewEnsemble(EnsembleConfig{Voters: []ServerID{1}, Observers: []ServerID{2}})
	require.NoError(t, err)
	s := State{
		AcceptedEpoch: 1, CurrentEpoch: 1, Snapshot: MakeZxid(1, 100), Horizon: horizon,
		History: NewHistory(horizon), Membership: []byte{1},
	}
	for z := max(horizon, MakeZxid(1, 0)) + 1; z <= s.Snapshot; z++ {
		s.History.Append(z)
		s.Logged = append(s.Logged, Run{Last: z, Bytes: testChunk})
	}
	p, out := New(Config{
		ID: 1, Ensemble: e, Memberships: fixedMembership{HistoryID: identity, Since: MakeZxid(1, 1), Ensemble: e},
		InitTicks: 10, SyncTicks: 4, PingTicks: 2, CatchUpBytes: testChunk,
	}, s), new(Actions)
	p.Lead(out)
	p.Durable(1, out)
	p.Durable(2, out)
	require.True(t, p.Serving())
	return p, out
}

func TestSnapshotOnlyForAPrefixThatLacksMoreThanTheTree(t *testing.T) {
	at, own, other := MakeZxid(1, 10), []byte("own"), []byte("other")
	token := lineage.Token()
	identity := lineage.New(token, nil, 1)
	for _, c := range []struct {
		name          string
		horizon, last Zxid
		theirs, ours  []byte // the transaction at last, as far as each side has it
		token         bool
		tree          int64
		want          Kind
	}{
		{name: "empty", tree: 100*testChunk - testMargin - 1, want: Snap},
		{name: "empty, within the margin", tree: 100*testChunk - testMargin, want: Diff},
		{name: "prefix", last: at, theirs: own, ours: own, tree: 90*testChunk - testMargin - 1, want: Snap},
		{name: "prefix, within the margin", last: at, theirs: own, ours: own, tree: 90*testChunk - testMargin, want: Diff},
		{name: "no offer", last: at, theirs: own, ours: own, want: Diff},
		{name: "diverged", last: at, theirs: other, ours: own, tree: 1, want: Diff},
		{name: "not compared", last: at, theirs: own, tree: 1, want: Diff},
		{name: "no fingerprint", last: at, ours: own, tree: 1, want: Snap},
		{name: "at the horizon", horizon: at, last: at, theirs: own, tree: 1, want: Snap},
		{name: "token at the horizon", horizon: at, last: at, theirs: own, token: true, tree: 1, want: Diff},
		{name: "ahead", last: MakeZxid(1, 101), theirs: own, tree: 1, want: Trunc},
	} {
		t.Run(c.name, func(t *testing.T) {
			p, out := restartedLeader(t, c.horizon, identity)
			info := &Message{Kind: FollowerInfo, Server: 2, Observer: true, HistoryID: identity, Members: 1}
			if c.token {
				info.HistoryID, info.Unestablished = token, true
			}
			p.LinkUp(1, 2, false, out)
			p.Receive(1, info, out)
			out.Reset()
			m := &Message{Kind: AckEpoch, Zxid: c.last, Sum: sumOf(c.theirs)}
			if c.ours != nil {
				m.Txns = []Txn{{Zxid: c.last, Data: c.ours}}
			}
			p.OfferSnapshot(c.tree)
			p.Receive(1, m, out)
			p.Flush(out)
			require.Equal(t, c.want, out.Send[0].Msg.Kind)
		})
	}
}

func TestChunksBoundTheSizeOfARange(t *testing.T) {
	const largest = 3 * testChunk
	rapid.Check(t, func(t *rapid.T) {
		w := windowAfter(&Config{CatchUpBytes: testChunk}, 0, 0, nil)
		var horizon Zxid
		member := func() Zxid { return Zxid(rapid.Uint64Range(uint64(horizon), uint64(w.last())).Draw(t, "zxid")) }
		t.Repeat(map[string]func(*rapid.T){
			"append": func(t *rapid.T) {
				for _, size := range rapid.SliceOf(rapid.IntRange(0, largest-txnOverhead)).Draw(t, "sizes") {
					w.append(Txn{Zxid: w.last() + 1, Data: make([]byte, size)})
				}
			},
			"truncate": func(*rapid.T) { w.truncate(member()) },
			"purge": func(*rapid.T) {
				horizon = member()
				w.chunks.forget(horizon)
			},
			"": func(t *rapid.T) {
				a, b := member(), member()
				from, to := min(a, b), max(a, b)
				size, bound := int64(sizeOf(w.between(from, to))), w.chunks.bytes(from, to)
				require.LessOrEqual(t, bound, size)
				require.Less(t, size-bound, int64(2*testChunk+largest))
			},
		})
	})
}

func TestSyncAvoidsALostSnapshot(t *testing.T) {
	at := func(counter uint64) Zxid { return MakeZxid(1, counter) }
	for _, c := range []struct {
		name                           string
		horizon, since, lost, fallback Zxid
		want                           Kind
		from                           Zxid // of a snapshot
	}{
		{name: "none is lost", want: Snap, from: at(100)},
		{name: "an old one is lost", lost: at(99), fallback: at(100), want: Snap, from: at(100)},
		{name: "log", lost: at(100), want: Diff},
		{name: "older snapshot", horizon: at(50), since: at(50), lost: at(100), fallback: at(50), want: Snap, from: at(50)},
		{name: "older membership", since: at(51), lost: at(100), fallback: at(50), want: Diff},
		{name: "its log is purged", horizon: at(51), lost: at(100), fallback: at(50), want: Snap, from: at(100)},
	} {
		t.Run(c.name, func(t *testing.T) {
			p, out := restartedLeader(t, c.horizon, 7)
			p.members[0].Since = max(c.since, at(1))
			p.AvoidSnapshot(c.lost, c.fallback)
			p.LinkUp(1, 2, false, out)
			p.Receive(1, &Message{Kind: FollowerInfo, Server: 2, Observer: true, HistoryID: 7, Members: 1}, out)
			out.Reset()
			p.OfferSnapshot(1)
			p.Receive(1, &Message{Kind: AckEpoch}, out)
			p.Flush(out)
			require.Equal(t, c.want, out.Send[0].Msg.Kind)
			if c.want == Snap {
				require.Equal(t, c.from, out.Send[0].Msg.Zxid)
			}
		})
	}
}
