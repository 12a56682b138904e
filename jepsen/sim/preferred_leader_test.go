package sim

import (
	"flag"
	"fmt"
	"math"
	"math/rand/v2"
	"testing"

	"github.com/stretchr/testify/require"

	"quoll/zab"
)

var favourites = flag.Uint64("favourites", 12, "number of seeds for TestBrokenFavourite")

// ranked is an outage in which a voter must be stable for 1 s, the second transfer takes 20 s and a
// term two minutes.
type ranked struct{ *outage }

// newRanked starts voters that announce the given ranks, led by A.
func newRanked(t *testing.T, topology string, ranks ...uint8) ranked {
	o := &outage{scenario: newScenario(nil), t: t}
	o.play("ensemble tick=2000 session=10000 voters=%d\n%s", len(ranks), topology)
	for i, s := range o.w.servers {
		s.config.rank, s.config.preferTicks = ranks[i], int(1_000_000/o.w.plan.TickUs)
	}
	o.play("start all\nleader A")
	return ranked{o}
}

func (o ranked) leads(id zab.ServerID) func() bool {
	return func() bool { return o.w.leader() != nil && o.w.leader().id == id && o.w.leader().peer.Serving() }
}

// keeps requires that the leader stays for the given time, without an election.
func (o ranked) keeps(id zab.ServerID, script string) {
	o.t.Helper()
	require.True(o.t, o.leads(id)(), "%q\n%s", o.script, o.w.state())
	epoch := o.epoch()
	o.play("%s", script)
	require.True(o.t, o.leads(id)() && o.epoch() == epoch, "%q\n%s", o.script, o.w.state())
}

// transfersIn runs for the given time, and counts how often a leader has stepped down for a successor.
func (o ranked) transfersIn(seconds int64) (n int) {
	leading := map[zab.ServerID]bool{}
	o.within(seconds*1_000_000, func() bool {
		for _, s := range o.w.servers {
			leads := s.up && s.peer.Leads() && s.peer.Serving()
			if leading[s.id] && !leads && s.up && s.peer.Zab().Left() == zab.Asked {
				n++
			}
			leading[s.id] = leads
		}
		return false
	})
	o.requireNoViolation(true)
	return n
}

func TestStableFavouriteGetsTheLeadership(t *testing.T) {
	for _, topology := range []string{"", "latency all all 50ms jitter=10ms"} {
		o := newRanked(t, topology, 0, 2, 1)
		epoch := o.epoch()
		o.keeps(1, "run 600ms")
		o.play("load all rate=20")
		o.reaches(3000, "the best one leads", o.leads(3))
		require.Equal(t, epoch+1, o.epoch(), "in one step")
		o.play("run 1s")
		before := o.connections()
		o.keeps(3, "run 3s")
		require.Equal(t, before, o.connections())
		require.Zero(t, o.w.meter.writes.failed)
	}
}

func TestSecondRankStandsInForTheFirst(t *testing.T) {
	o := newRanked(t, "", 1, 2, 0, 0, 0)
	o.play("run 100ms\ncrash A")
	o.reaches(50, "the election ignores the ranks", o.leads(5))
	o.reaches(1200, "B leads, although it cannot reach A", o.leads(2))
	o.keeps(2, "start A\nrun 900ms")
	o.reaches(500, "A leads", o.leads(1))
}

// Each server reads its own rank from its own zoo.cfg. One without a rank announces none.
func TestDifferingRanksSettle(t *testing.T) {
	for _, c := range []struct {
		ranks     []uint8
		transfers int
	}{
		{[]uint8{1, 1, 1}, 0}, // each prefers itself
		{[]uint8{2, 2, 0}, 0}, // A and B prefer each other
		{[]uint8{3, 0, 0}, 0}, // A prefers the others, which have no setting
		{[]uint8{0, 1, 1}, 1},
	} {
		require.Equal(t, c.transfers, newRanked(t, "", c.ranks...).transfersIn(25), c.ranks)
	}
}

func TestUnfitFavouriteGetsNoTransfer(t *testing.T) {
	for name, fault := range map[string]func(o ranked, m *brokenMinority, c *server){
		"restarts": func(_ ranked, m *brokenMinority, c *server) { m.every(900_000, func() { c.crash(false) }) },
		"loses links": func(o ranked, m *brokenMinority, c *server) {
			m.every(900_000, func() { breakLinks(&o.w.nemesis, nil, c) })
		},
		"frozen":       func(o ranked, _ *brokenMinority, _ *server) { o.play("pause C 5s") },
		"slow disk":    func(o ranked, _ *brokenMinority, _ *server) { o.play("load A rate=20\nfsync C 500ms") },
		"cut from B":   func(o ranked, m *brokenMinority, c *server) { m.block(c, o.w.servers[1], both...) },
		"deaf to vote": func(o ranked, m *brokenMinority, c *server) { m.block(o.w.servers[0], c, meshLane) },
	} {
		t.Run(name, func(t *testing.T) {
			o := newRanked(t, "", 0, 0, 1)
			m, rest := o.breakMinority()
			fault(o, m, rest[0])
			o.keeps(1, "run 5s")
			m.over = true
			o.w.net.heal(func(zab.ServerID) bool { return true })
			o.play("fsync C 1ms")
			o.reaches(4500, "it leads once it is fit", o.leads(3))
		})
	}
}

func TestFavouriteThatWouldStrandAVoterGetsNoTransfer(t *testing.T) {
	for _, ranks := range [][]uint8{{0, 0, 1}, {0, 0, 1, 0, 0}} {
		o := newRanked(t, "", ranks...)
		o.w.net.direction(2, 3).refused = true
		if len(ranks) == 5 { // E is out of service, and must not make up for B
			new(brokenMinority{w: o.w}).block(o.w.servers[4], o.w.servers[0], linkLane)
		}
		o.keeps(1, "run 25s")
		o.w.net.direction(2, 3).refused = false
		o.w.net.heal(func(zab.ServerID) bool { return true })
		o.keeps(1, "run 900ms")
		o.reaches(4500, "it leads once B can connect", o.leads(3))
	}
}

func TestProbesDoNotDelayATransfer(t *testing.T) {
	for name, change := range map[string]func(o ranked){
		"the other direction is closed": func(o ranked) { o.w.net.direction(3, 2).refused = true },
		"one is lost": func(o ranked) {
			o.play("run 200ms")
			o.w.net.direction(2, 3).refused = true
			o.play("run 300ms")
			o.w.net.direction(2, 3).refused = false
		},
	} {
		o := newRanked(t, "", 0, 0, 1)
		began := o.w.now
		change(o)
		o.reaches(1200-(o.w.now-began)/1000, name, o.leads(3))
	}
}

func TestFavouriteThatCannotWinGetsTwoAttempts(t *testing.T) {
	o := newRanked(t, "", 0, 0, 1)
	m, rest := o.breakMinority()
	favourite := o.w.server(3)
	favourite.probedUs = map[zab.ServerID]int64{}
	for _, s := range o.w.servers { // as if each probe had arrived just before the port closed
		favourite.probedUs[s.id] = math.MaxInt64
	}
	m.inject(lastingFaultNamed("closed peer port"), rest[0])
	require.Equal(t, 1, o.transfersIn(20))
	require.Equal(t, 1, o.transfersIn(10))
	require.Zero(t, o.transfersIn(45))
	require.Contains(t, o.w.leader().peer.Preference(), "two transfers")
	o.play("pause B 3s\nrun 8s")
	require.True(t, o.leads(1)())
	require.Contains(t, o.w.leader().peer.Preference(), "two transfers", "the account outlives the leader")
}

func TestFavouriteThatFailsAsLeader(t *testing.T) {
	o := newRanked(t, "", 0, 0, 1)
	restart := "crash C\nrun 100ms\nstart C"
	o.reaches(1500, "the first transfer", o.leads(3))
	o.play("run 3s\n%s", restart)
	o.keeps(2, "run 19s")
	o.reaches(2000, "the second transfer", o.leads(3))
	o.play("run 121s\n%s", restart)
	o.reaches(1500, "a whole term has cleared its record", o.leads(3))
	o.play("run 3s\n%s", restart)
	o.reaches(22_000, "the second transfer", o.leads(3))
	o.play("run 110s\n%s", restart)
	o.keeps(2, "run 45s")
}

func TestRequestedLeaderStaysForATerm(t *testing.T) {
	o := newRanked(t, "", 1, 2, 0)
	o.play("client c1 at A")
	o.transfer(1, 3)
	o.reaches(100, "C leads", o.leads(3))
	o.play("run 100ms")
	o.transfer(1, 2) // towards a better rank, but not the best
	o.reaches(100, "B leads", o.leads(2))
	o.keeps(2, "run 119s")
	o.reaches(1500, "A leads again", o.leads(1))

	o.play("run 100ms\nclient c2 at A")
	o.transfer(1, 3)
	o.reaches(100, "C leads", o.leads(3))
	o.play("run 3s\ncrash C")
	o.reaches(21_000, "an election ends the hold, and A gets a second transfer", o.leads(1))

	o = newRanked(t, "", 0, 0, 1)
	o.play("client c1 at A")
	o.transfer(1, 1)
	o.keeps(1, "run 3s")
}

// The bounds are those of an ensemble without ranks.
func TestRankNeverDelaysAFailover(t *testing.T) {
	served := func(o ranked) func() bool {
		epoch := o.epoch()
		return func() bool { return o.w.leader() != nil && o.w.leader().peer.Serving() && o.epoch() > epoch }
	}
	for _, c := range []struct {
		ranks []uint8
		fault string
		ms    int64
	}{
		{[]uint8{1, 2, 3}, "crash A", 50},
		{[]uint8{1, 2, 3}, "pause A 20s", 1000},
		{[]uint8{2, 1, 0, 0, 0}, "crash B\ncrash A", 50},
		{[]uint8{2, 1, 0, 0, 0}, "hang B\nload A rate=50\nrun 100ms\ncrash A", 50},
	} {
		o := newRanked(t, "", c.ranks...)
		replaced := served(o)
		o.play("run 500ms\n%s", c.fault)
		o.reaches(c.ms, "another server leads", replaced)
	}
	// The leader fails during the transfer, while the favourite is behind or gone.
	for _, fault := range []string{"crash A", "crash B\nrun 50ms\ncrash A"} {
		o := newRanked(t, "", 2, 1, 0, 0, 0)
		replaced := served(o)
		o.play("load A rate=200\nrun 900ms")
		m := &brokenMinority{w: o.w}
		m.block(o.w.servers[0], o.w.servers[1], linkLane)
		o.reaches(300, "the transfer begins", func() bool { return o.w.servers[0].peer.Preference() != "" })
		o.play("run 20ms\n%s", fault)
		o.w.net.heal(func(zab.ServerID) bool { return true })
		o.reaches(100, "another server leads", replaced)
	}
}

// Whatever is wrong with the favourites, each gets at most two transfers, and the others keep serving.
func TestBrokenFavourite(t *testing.T) {
	if testing.Short() {
		t.Skip("a campaign")
	}
	for seed := range *favourites {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			r := rand.New(rand.NewPCG(seed, 2))
			ranks := [][]uint8{{0, 0, 1}, {0, 0, 0, 1, 1}, {0, 0, 0, 2, 1}}[r.IntN(3)]
			o := newRanked(t, "latency all all 2ms jitter=1ms", ranks...)
			o.w.rnd = r
			m, rest := o.breakMinority()
			for _, s := range rest {
				m.breakServer(s)
			}
			require.LessOrEqual(t, o.transfersIn(70), 2*len(rest), m.injected)
			o.requireNoViolation(m.serves())
		})
	}
}
