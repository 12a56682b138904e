package sim

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"quoll/zab"
)

// outage is a scenario with ZooKeeper's sample timing (syncLimit is 10 s), led by A.
type outage struct {
	*scenario
	t      *testing.T
	script []string
}

func newOutage(t *testing.T, options, topology string) *outage {
	o := &outage{scenario: newScenario(nil), t: t}
	o.play("ensemble tick=2000 session=10000 %s\n%s\nstart all\nleader A", options, topology)
	return o
}

func (o *outage) play(format string, args ...any) {
	o.t.Helper()
	for line := range strings.Lines(fmt.Sprintf(format, args...)) {
		line = strings.TrimSpace(line)
		o.script = append(o.script, line)
		require.NoError(o.t, o.do(line), "%s", strings.Join(o.script, "\n"))
	}
}

// reaches requires that ok becomes true within ms milliseconds.
func (o *outage) reaches(ms int64, what string, ok func() bool) {
	o.t.Helper()
	o.within(ms*1000, ok)
	require.True(o.t, ok(), "%s within %d ms\n%s\n%s", what, ms, strings.Join(o.script, "\n"), o.w.state())
}

func (o *outage) epoch() zab.Epoch { return o.w.leader().peer.Zab().Epoch() }

// replaced reports whether all other servers serve under a leader that is not A.
func (o *outage) replaced() bool {
	for _, s := range o.w.servers[1:] {
		if !s.peer.Assured() || s.peer.Zab().Leader() == 1 {
			return false
		}
	}
	return true
}

// connections returns the number of client connections made so far.
func (o *outage) connections() int { return len(o.w.record.Conns) }

// block holds back lanes between A and all other servers, in one or both directions.
func (o *outage) block(from, to bool, lanes ...int) {
	o.script = append(o.script, fmt.Sprintf("# lanes %v blocked: from A %v, to A %v", lanes, from, to))
	for _, s := range o.w.servers[1:] {
		for _, lane := range lanes {
			if from {
				o.w.net.block(lane, 1, s.id)
			}
			if to {
				o.w.net.block(lane, s.id, 1)
			}
		}
	}
}

func TestSilentLeaderIsReplacedWithinASecond(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 1))
	for _, fault := range []func(*outage){
		func(o *outage) { o.play("pause A 20s") },
		func(o *outage) { o.play("isolate A") },
		func(o *outage) { o.block(true, false, both...) },
		func(o *outage) { o.block(false, true, both...) },
		func(o *outage) { o.block(true, true, linkLane) },
		func(o *outage) { o.block(true, false, linkLane) },
		func(o *outage) { o.block(false, true, linkLane) },
	} {
		for voters := 3; voters <= 5; voters++ {
			o := newOutage(t, fmt.Sprintf("voters=%d observers=%d", voters, r.IntN(2)), "latency all all 500us jitter=1ms")
			o.play("load B C inflight=1\nrun %dms", r.IntN(100))
			before := o.connections()
			fault(o)
			o.reaches(1000, "another server leads", o.replaced)
			o.play("run 100ms")
			require.Equal(t, before, o.connections(), "the followers' clients stay connected")
			require.Zero(t, o.w.meter.writes.failed)
		}
	}
}

func TestMinorityCannotDeposeTheLeader(t *testing.T) {
	for _, c := range []struct{ voters, fault string }{
		{"3", "pause B 3s"},
		{"3", "isolate B"},
		{"3", "hold A B"},
		{"3", "hold B A"},
		{"3", "crash C\nhold A B"},
		{"3", "pause B C 3s"},
		{"3", "pause all 3s"},
		{"3", "pause A 550ms"},
		{"5", "partition B C"},
		{"5", "hold A B\nhold A C"},
	} {
		o := newOutage(t, "voters="+c.voters, "")
		epoch := o.epoch()
		o.play("load A rate=10\n%s\nrun 4s\nheal\nrun 1s", c.fault)
		require.Equal(t, epoch, o.epoch(), c.fault)
		require.Empty(t, o.w.servers[1].peer.Zab().Left(), c.fault)
	}
}

func TestSlowNetworkCausesNoElection(t *testing.T) {
	for _, c := range []struct{ topology, load string }{
		{"latency all all 150ms jitter=150ms", "load all rate=3\nrun 60s"},
		{"bandwidth A 4Mbit", "load A inflight=2 size=100000\nrun 5s"},
		{"fsync all 400ms jitter=400ms", "load A rate=5\nrun 10s"},
	} {
		o := newOutage(t, "", "")
		epoch := o.epoch()
		o.play("%s\n%s", c.topology, c.load)
		require.Equal(t, epoch, o.epoch(), c.topology)
	}
}

// Over slow links a silence that would end a nearby leader's epoch is tolerated.
func TestTimeoutAdapts(t *testing.T) {
	o := newOutage(t, "", "")
	epoch := o.epoch()
	o.play("latency all all 150ms jitter=100ms\nrun 5s\npause A 900ms\nrun 3s")
	require.Equal(t, epoch, o.epoch())
	o.play("latency all all 1ms\nrun 40s\npause A 20s")
	o.reaches(1000, "another server leads", o.replaced)
}

// One server has fast failover turned off: as leader it announces no
// heartbeats, and as follower it never suspects.
func TestMixedEnsembleWaitsForSyncLimit(t *testing.T) {
	for _, old := range []zab.ServerID{1, 2} {
		o := &outage{scenario: newScenario(nil), t: t}
		o.play("ensemble tick=2000")
		for _, s := range o.w.servers {
			if o.w.plan.SuspectTicks = 70; s.id == old {
				o.w.plan.SuspectTicks = 0
			}
			o.play("start %s", name(int(s.id)))
		}
		o.play("leader A\nrun 3s\npause A 20s\nrun 8s")
		require.False(t, o.replaced())
		o.reaches(2200, "another server leads", o.replaced)
	}
}

// transfer asks, through the server via, for a transfer of leadership.
func (o *outage) transfer(via, to int) {
	o.script = append(o.script, fmt.Sprintf("# transfer to %d through %d", to, via))
	transferLead(nil, &Act{Other: to}, o.w.servers[via-1])
}

// longestWrite returns the longest time, in ms, that a load client has waited for a response.
func (o *outage) longestWrite() (ms int64) {
	for _, writes := range o.w.meter.writes.us {
		ms = max(ms, slices.Max(writes)/1000)
	}
	return ms
}

func TestTransferIsQuickAndKeepsClients(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 1))
	for voters := 2; voters <= 5; voters++ {
		o := newOutage(t, fmt.Sprintf("voters=%d observers=%d", voters, voters%2), "latency all all 100us jitter=1ms\nfsync all 500us jitter=1ms")
		o.play("load all rate=300")
		before := o.connections()
		for range 12 {
			to := 1 + r.IntN(voters)
			o.transfer(1+r.IntN(len(o.w.servers)), to)
			o.play("run 80ms")
			require.Equal(t, zab.ServerID(to), o.w.leader().id, "%s", strings.Join(o.script, "\n"))
		}
		require.Less(t, o.longestWrite(), int64(50))
		require.Equal(t, before, o.connections())
		require.Zero(t, o.w.meter.writes.failed)
	}
}

// A transfer that cannot succeed costs neither an election nor a pause.
func TestTransferIsGivenUp(t *testing.T) {
	for _, c := range []struct {
		fault string
		to    int
		why   string
	}{
		{"", 4, "not a voter"},
		{"", 9, "not a voter"},
		{"crash B\nrun 10ms", 2, "not connected"},
		{"hang B\nrun 50ms", 2, "did not catch up"},
		{"fsync B 500ms\nrun 3s", 2, "server 2 did not respond or has a slow disk"},
		{"pause C 5s", 2, "server 3 did not respond"},
	} {
		o := newOutage(t, "observers=1", "")
		epoch := o.epoch()
		o.play("load A rate=50\n%s", c.fault)
		o.transfer(1, c.to)
		o.play("run 2100ms")
		require.Equal(t, epoch, o.epoch(), c.fault)
		require.Contains(t, o.w.leader().peer.RefusedChange().Why, c.why)
		require.Less(t, o.longestWrite(), int64(10), c.fault)
	}
}

func TestSuccessorDiesDuringTheTransfer(t *testing.T) {
	o := newOutage(t, "", "")
	o.play("load A rate=50")
	o.transfer(1, 2)
	o.reaches(50, "the leader steps down", o.w.servers[0].peer.Looking)
	o.play("crash B")
	o.reaches(600, "another server leads", func() bool { return o.w.leader() != nil })
}

// roam lets all clients reconnect to any server.
func (o *outage) roam() {
	for _, c := range o.w.clients {
		c.partners = o.w.ensemble.Voters()
	}
}

func TestSlowDiskGoesUnnoticed(t *testing.T) {
	for _, fault := range []string{"hang %s\nrun 5s\nunhang %[1]s", "fsync %s 50ms", "fsync %s 7s\nrun 22s"} {
		for _, victim := range []string{"A", "B", "D"} {
			o := newOutage(t, "observers=1", "fsync all 2ms")
			o.play("load all rate=20 size=1000\nrun 100ms")
			epoch, before := o.epoch(), o.connections()
			o.play(fault+"\nrun 1s", victim)
			require.Less(t, o.longestWrite(), int64(10), o.script)
			require.Equal(t, epoch, o.epoch(), o.script)
			require.Equal(t, before, o.connections(), o.script)
		}
	}
}

// newSmallOutage is an outage whose servers' backlog holds about 50 writes of 1 KB.
func newSmallOutage(t *testing.T, options string) *outage {
	o := &outage{scenario: newScenario(nil), t: t}
	o.play("ensemble tick=2000 session=10000 %s", options)
	o.w.plan.TxnBytes = 16 * 60_000
	o.play("fsync all 2ms\nstart all\nleader A")
	return o
}

func TestHungDiskLosesItsClients(t *testing.T) {
	for _, c := range []struct {
		why, load    string
		fromMs, toMs int64
	}{
		{"its backlog is full", "rate=40 size=1000", 1000, 2000},
		{"syncLimit", "rate=10 size=1", 9900, 10_500},
	} {
		for i, victim := range []string{"A", "B", "C", "D"} {
			o := newSmallOutage(t, "observers=1")
			s, epoch := o.w.servers[i], o.epoch()
			o.play("load all %s\nrun 100ms", c.load)
			o.roam()
			var sessions []zab.SessionID
			for _, c := range o.w.clients {
				sessions = append(sessions, c.session)
			}
			before := o.connections()
			o.play("hang %s\nrun %dms", victim, c.fromMs)
			require.Equal(t, before, o.connections(), c.why)
			o.reaches(c.toMs-c.fromMs, "the server turns clients away", s.peer.DiskBehind)
			o.reaches(300, "all clients are on healthy servers", func() bool {
				return !slices.ContainsFunc(o.w.clients, func(c *client) bool { return !c.joined || c.conn.s == s })
			})
			o.play("run 1s")
			require.Less(t, o.longestWrite(), int64(200))
			require.False(t, s.peer.Assured())
			require.Equal(t, victim == "A", o.epoch() == epoch+1, "only a leader's disk causes an election")

			o.play("unhang %s", victim)
			o.reaches(100, "the server accepts clients again", s.peer.Assured)
			for i, c := range o.w.clients {
				require.Equal(t, sessions[i], c.session)
			}
		}
	}
}

// A host whose backlog is full stops reading, so it may never learn that the backlog is committed.
func TestUncommittedBacklogCounts(t *testing.T) {
	o := newSmallOutage(t, "")
	o.play("client c1 at A\nhang B\nc1 create /a\nhang C\nc1 create /b x pad=80000 &")
	o.reaches(700, "the server turns clients away", o.w.servers[1].peer.DiskBehind)
	require.False(t, o.w.servers[2].peer.DiskBehind(), "the quorum is no faster than this disk")
}

func TestReconfigDoesNotRelyOnAStalledDisk(t *testing.T) {
	for i, victim := range []string{"A", "B"} {
		o := newOutage(t, "", "")
		o.play("load C rate=50\nhang %s\nrun 1s\nreconfig C voters=AB\nrun 1s", victim)
		require.Contains(t, o.w.leader().peer.RefusedChange().Why, fmt.Sprintf("wait for servers [%d]", i+1))
		o.play("unhang %s\nrun 100ms\nreconfig C voters=AB\nrun 100ms", victim)
		require.Len(t, o.w.members().Voters(), 2)
		require.Less(t, o.longestWrite(), int64(10))
	}
}

func TestDeposedLeaderKeepsItsClients(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 1))
	for i := range 12 {
		o := newOutage(t, fmt.Sprintf("voters=%d", 3+i%3), "latency all all 500us jitter=1ms")
		o.play("load all rate=20\nfsync all %dms\nrun %dms", []int{2, 300}[i%2], r.IntN(1000))
		epoch, before := o.epoch(), o.connections()
		o.play("pause A %dms\nrun 5s", 1400+r.IntN(100))
		require.Greater(t, o.epoch(), epoch, o.script)
		require.Equal(t, before, o.connections(), o.script)
		require.Zero(t, o.w.meter.writes.failed)
	}
}

func TestDisksThatAreNotBehind(t *testing.T) {
	if testing.Short() {
		t.Skip("simulates a minute of writes")
	}
	for _, fault := range []string{
		"hang all\nrun 3s\nunhang all",
		"hang A\nrun 20ms\nhang all\nrun 3s\nunhang all",
		"fsync all 500ms\nrun 10s",
		"fsync all 300ms jitter=400ms\nrun 20s",
		"crash C\nfsync A 500ms\nrun 5s",
		"crash C\nfsync B 500ms\nrun 5s",
		"pause B 3s\nrun 3s",
	} {
		o := newOutage(t, "observers=1", "")
		epoch := o.epoch()
		o.play("load A B D rate=100\nrun 100ms")
		before := o.connections()
		o.play("%s\nrun 1s", fault)
		require.Equal(t, epoch, o.epoch(), fault)
		require.Equal(t, before, o.connections(), fault)
		require.Zero(t, o.w.cover["disk is behind"], fault)
	}
}

// The leader does not wait for a voter that ignores the nomination.
func TestFailingLeaderStepsDownInAnyCase(t *testing.T) {
	o := newSmallOutage(t, "voters=5")
	o.play("load B rate=100 size=1000\npause E 20s\nhang A")
	o.reaches(1000, "another server leads", func() bool { return o.w.leader() != nil && o.w.leader().id != 1 })
}
