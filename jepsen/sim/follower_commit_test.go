package sim

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"quoll/zab"
)

// distant returns an ensemble with 40 ms round trips and 1 ms fsyncs, whose leader has had the time
// to notice the distance.
func distant(t *testing.T, options string) *outage {
	o := newOutage(t, "followercommit=1 "+options, "latency all all 20ms\nfsync all 1ms")
	o.play("run 1500ms")
	return o
}

// roundTrips returns how many round trips of 40 ms the slowest write of a client of server takes.
func (o *outage) roundTrips(server string) int64 {
	o.play("load %s inflight=2\nrun 300ms\nmeasure 500ms", server)
	return o.longestWrite() / 40
}

func (o *outage) followerCommits(id zab.ServerID) int64 {
	return o.w.server(id).peer.Zab().FollowerCommits()
}

func TestFollowerCommitSavesARoundTrip(t *testing.T) {
	for _, c := range []struct {
		options, server string
		want            int64
	}{
		{"voters=3", "B", 1},
		{"voters=2", "B", 1},
		{"voters=4", "B", 2},
		{"voters=5", "B", 2},
		{"voters=5 weights=3:1:1:1:1", "B", 1},
		{"voters=3 weights=1:2:1", "C", 2},
		{"voters=3 observers=1", "D", 2},
	} {
		require.Equal(t, c.want, distant(t, c.options).roundTrips(c.server), c.options)
	}
}

func TestFollowerCommitNeedsBothServers(t *testing.T) {
	for old, want := range map[zab.ServerID]int64{1: 2, 2: 2, 3: 1} {
		o := &outage{scenario: newScenario(nil), t: t}
		o.play("ensemble tick=2000 session=10000 followercommit=1\nlatency all all 20ms")
		o.w.plan.MixedCommit, o.w.plan.Seed = true, uint64(5-old)
		o.play("start all\nleader A\nrun 1500ms")
		require.False(t, o.w.server(old).commitsAtFollower())
		require.Equal(t, want, o.roundTrips("B"), "server %d lacks it", old)
	}
}

func TestLeaderAcksOnlyWhereThatPays(t *testing.T) {
	// Not for the writes of the leader's clients.
	o := distant(t, "")
	o.play("load A rate=50\nrun 1s")
	require.Zero(t, o.followerCommits(2)+o.followerCommits(3))

	for latency, far := range map[string]bool{"240us": false, "260us": true, "10us jitter=600us": false} {
		o = newOutage(t, "followercommit=1", "latency all all "+latency)
		o.play("load B rate=50\nrun 2s")
		require.Equal(t, far, o.followerCommits(2) > 0, latency)
	}

	// A link that was quick has to stay slow for 30 s, and one quick reply is enough to stop.
	o = newOutage(t, "followercommit=1", "latency all all 50us")
	o.play("load B rate=5\nrun 1s\nlatency all all 1ms\nrun 29s")
	require.Zero(t, o.followerCommits(2))
	o.play("run 2s\nlatency all all 50us\nrun 200ms")
	before := o.followerCommits(2)
	require.Positive(t, before)
	o.play("run 1s")
	require.Equal(t, before, o.followerCommits(2))
}

// A client that passes on the news of its write cannot outrun the commit at the other follower.
func TestBothFollowersCommitFirst(t *testing.T) {
	o := distant(t, "")
	o.play("client w at B\nw create /x &\nrun 50ms")
	for id, want := range map[zab.ServerID]bool{1: false, 2: true, 3: true} {
		_, found := o.w.server(id).peer.Tree().Lookup([]byte("/x"))
		require.Equal(t, want, found, "server %d", id)
	}
}

// ahead makes B commit what the statement writes, while the leader waits for B's or C's disk.
func (o *outage) ahead(statement string) {
	o.play("hang C\n%s\nrun 30ms\nhold B A\nrun 50ms", statement)
	require.Greater(o.t, o.w.server(2).peer.Zab().Committed(), o.w.server(1).peer.Zab().Committed())
}

// B opens a session before the leader has applied it. Its client then moves.
func TestNewSessionMovesFromAFollowerThatIsAhead(t *testing.T) {
	for _, to := range []string{"A", "C"} {
		o := distant(t, "")
		o.ahead("client c at B &")
		o.play("c to %s &\nrun 200ms\nunhang C\nrun 200ms\nc create /x\nheal\nconverge", to)
		require.Zero(t, o.w.cover["client learns that its session is over"], to)
	}
}

// A client that has been told of a change reads it on its next server, although the event carries
// no zxid for its handshake.
func TestWatcherMovesFromAFollowerThatIsAhead(t *testing.T) {
	o := distant(t, "")
	o.play("client w at B\nclient c at B\nw create /x\nc get /x watch")
	o.ahead("w set /x new &")
	seen := o.w.server(2).peer.Tree().Applied()
	o.play("c to A &\nrun 200ms")
	require.False(t, slices.ContainsFunc(o.w.server(1).conns, func(c *conn) bool { return c.Open() }))
	o.play("unhang C\nrun 200ms\nc get /x")
	require.GreaterOrEqual(t, o.w.server(1).conns[0].LastZxid, seen)
	o.play("heal\nconverge")
}

// A handshake that waits for the followers' disks renews its session on arrival.
func TestWaitingHandshakeKeepsItsSession(t *testing.T) {
	o := distant(t, "")
	o.play("client w at B\nclient c at A\nc create /held ephemeral\nc away\nrun 9s")
	o.play("hang B C\nw create /x &\nrun 100ms\nc back &\nrun 4s\nunhang B C\nrun 1s")
	_, found := o.w.leader().peer.Tree().Lookup([]byte("/held"))
	require.True(t, found)
}

// A client that has seen the write's zxid is turned away by the leader until that has caught up,
// and a sync there covers the write.
func TestLeaderBehindItsFollower(t *testing.T) {
	o := distant(t, "")
	o.play("client w at B\nclient r at A\nw create /x")
	o.ahead("w set /x new &")
	o.play("r sync &\nr get /x &\nw to A &\nrun 200ms\nunhang C\nrun 500ms\nw get /x\nr wait")
	o.play("heal\nconverge")
}

// A follower takes a snapshot of what only it knows to be committed, and all servers lose power.
func TestSnapshotOfAFollowerThatIsAhead(t *testing.T) {
	for _, survivors := range []string{"A C", "B C", "A B"} {
		o := distant(t, "")
		o.play("client w at B")
		o.ahead("w create /x &")
		o.play("snapshot B\ncrash all power\nunhang C\nheal\nstart %s\nrun 2s", survivors)
		_, found := o.w.leader().peer.Tree().Lookup([]byte("/x"))
		require.True(t, found, survivors)
		o.play("converge")
	}
}
