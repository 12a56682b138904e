package sim

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"quoll/zab"
)

var minorities = flag.Uint64("minorities", 60, "number of seeds for TestHealthyQuorumServesInTime")

// breakMinority makes the servers with the lowest IDs the core, and returns the others.
func (o *outage) breakMinority() (m *brokenMinority, rest []*server) {
	w := o.w
	quorum := len(w.servers)/2 + 1
	w.core = zab.Set{}
	for _, s := range w.servers[:quorum] {
		w.core.Add(s.id)
	}
	for _, s := range w.servers {
		s.faults.keepDown = 0 // unlike in a scenario, a process that crashes is restarted
	}
	return &brokenMinority{w: w}, w.servers[quorum:]
}

// breakAnyFor breaks any number of servers for a while, so that what follows begins with failed
// attempts and unequal histories.
func (o *outage) breakAnyFor(us int64) {
	w := o.w
	m := &brokenMinority{w: w}
	for _, s := range m.someServers() {
		m.breakServer(s)
	}
	w.leader().requestReconfig("leader=250")
	w.until(w.now + us)
	m.over = true
	w.net.heal(func(zab.ServerID) bool { return true })
	for _, s := range w.servers {
		s.recoverMachine()
	}
}

// moveLeader transfers the leadership, and lets the ensemble settle.
func (o *outage) moveLeader(to int) {
	o.play("client operator%d at A\nrun 1s", to) // the request needs a session
	o.transfer(1, to)
	o.play("run 1s")
	require.EqualValues(o.t, to, o.w.leader().id)
}

func lastingFaultNamed(name string) lastingFault {
	return lastingFaults[slices.IndexFunc(lastingFaults, func(f lastingFault) bool { return f.name == name })]
}

func (o *outage) requireNoViolation(ok bool) {
	o.t.Helper()
	if v := o.w.violation; v != nil {
		o.t.Fatalf("%s\n%s", strings.Join(o.script, "\n"), v.Describe())
	}
	require.True(o.t, ok)
}

// Here initLimit is 20 s and syncLimit 10 s, and no wait for either is excused.
func TestHealthyQuorumServesInTime(t *testing.T) {
	if testing.Short() {
		t.Skip("runs a campaign")
	}
	var longest int64
	// In these, a server that reaches one voter makes it desert the others' candidate in every round.
	seeds := []uint64{839, 1086, 1528, 1926, 2450}
	for seed := range *minorities {
		seeds = append(seeds, seed)
	}
	for _, seed := range seeds {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			r := rand.New(rand.NewPCG(seed, 1))
			voters := []int{3, 5, 5, 7}[r.IntN(4)]
			latency := []string{"200us jitter=1ms", "20ms jitter=10ms"}[r.IntN(2)]
			o := newOutage(t, fmt.Sprintf("voters=%d", voters), "latency all all "+latency)
			o.w.rnd = r
			o.transfer(1, 1+r.IntN(voters))
			o.play("run 1s")
			if r.IntN(2) == 0 {
				o.breakAnyFor(r.Int64N(4_000_000))
			}
			m, rest := o.breakMinority()
			for _, s := range rest {
				m.breakServer(s)
			}
			o.requireNoViolation(m.keepsServing(1_000_000) && m.survivesElection())
			longest = max(longest, m.longestUs)
		})
	}
	t.Logf("longest time without service: %d ms", longest/1000)
}

func TestEveryBrokenCandidateStandsBack(t *testing.T) {
	for _, fault := range []string{"closed peer port", "hung disk"} {
		for voters := 3; voters <= 7; voters += 2 {
			o := newOutage(t, fmt.Sprintf("voters=%d", voters), "")
			o.play("run 100ms")
			m, rest := o.breakMinority()
			for _, s := range rest {
				m.inject(lastingFaultNamed(fault), s)
			}
			o.requireNoViolation(m.survivesElection())
			require.True(t, o.w.core.Has(o.w.leader().id))
			require.Less(t, m.longestUs, int64(len(rest))*1_200_000, "about a second for each")
		}
	}
}

func TestBootstrapBesideAClosedPeerPort(t *testing.T) {
	o := &outage{scenario: newScenario(nil), t: t}
	o.play("ensemble tick=2000")
	m, rest := o.breakMinority()
	m.inject(lastingFaultNamed("closed peer port"), rest[0])
	for _, s := range o.w.servers {
		s.config.mustJoin = true // so it waits for absent voters without end
	}
	o.play("start all")
	o.requireNoViolation(m.serves())
	require.Less(t, m.longestUs, int64(1_500_000))
}

// The leader's quorum includes a hung disk, and the servers that could replace it are out of its
// reach. It answers every ping and commits nothing.
func TestLeaderThatCommitsNothingIsReplaced(t *testing.T) {
	o := newOutage(t, "voters=5", "")
	o.moveLeader(5)
	m, rest := o.breakMinority()
	for _, s := range o.w.servers[:2] {
		m.block(s, rest[1], both...)
		m.block(rest[1], s, both...)
	}
	o.play("run 1s\nhang D")
	o.requireNoViolation(m.serves())
	require.True(t, o.w.core.Has(o.w.leader().id))
}

// Only B can lead, because A is down and C's history is older. It has failed for a minute.
func TestStandingBackEndsWhenNoOtherCanWin(t *testing.T) {
	o := newOutage(t, "", "")
	o.play("client c1 at A\ncrash C\nc1 create /a\nrun 100ms\ncrash A")
	o.w.net.direction(3, 2).refused = true
	o.play("start C\nrun 60s")
	require.Nil(t, o.w.leader())
	require.Less(t, o.w.servers[1].peer.Zab().Incarnation(), uint64(30), "the attempts back off")
	o.w.net.direction(3, 2).refused = false
	o.reaches(1500, "B leads", func() bool { return o.w.leader() == o.w.servers[1] })
}

// The failed attempts have raised the timeout to initLimit by the time that A returns.
func TestReturningVoterEndsTheBackoff(t *testing.T) {
	for _, wait := range []string{"40s", "47s", "54s"} {
		o := newOutage(t, "", "")
		o.play("client c1 at A\ncrash B\nc1 create /a\nrun 100ms\ncrash A")
		m, rest := o.breakMinority()
		m.inject(lastingFaultNamed("closed peer port"), rest[0])
		o.play("start B\nrun %s\nstart A", wait)
		o.requireNoViolation(m.serves())
	}
}

// An attempt is given up only for one that can do better. Slowness that all share delays the
// election by little more than the three fsyncs and the round trips that it needs anyway, unless it
// is extreme.
func TestUniformSlownessStillElects(t *testing.T) {
	for _, c := range []struct {
		voters   int
		slowness string
		withinMs int64
	}{
		{3, "fsync all 900ms", 2800},
		{3, "fsync all 3s", 11_500},
		{5, "fsync all 3s", 12_500},
		{3, "fsync all 7s", 40_000},
		{3, "latency all all 300ms", 4000},
		{5, "latency all all 300ms jitter=100ms", 5000},
		{3, "latency all all 1s", 25_000},
		{3, "crash C\nfsync A 3s", 7000},
		{3, "crash C\nfsync B 3s", 7000},
	} {
		o := newOutage(t, fmt.Sprintf("voters=%d", c.voters), "")
		epoch := o.epoch()
		if strings.Contains(c.slowness, "fsync") {
			o.play("run 200ms") // the first watermarks create their file, which takes an fsync of its own
		}
		o.play("%s\nrun 100ms\ncrash A\nstart A", c.slowness)
		o.reaches(c.withinMs, "a server leads", func() bool { return o.w.leader() != nil && o.epoch() > epoch })
	}
}

// C cannot join, and each attempt fails at once.
func TestRejoiningBacksOff(t *testing.T) {
	o := newOutage(t, "", "")
	c, epoch := o.w.servers[2], o.epoch()
	m := &brokenMinority{w: o.w}
	o.play("latency all all 1ms")
	m.every(1000, func() { breakLinks(&o.w.nemesis, nil, c) })
	before := c.peer.Zab().Incarnation()
	o.play("run 10s")
	require.Less(t, (c.peer.Zab().Incarnation()-before)/2, uint64(15))
	m.over = true
	o.reaches(2200, "C follows", c.peer.Assured)
	require.Equal(t, epoch, o.epoch())
}

// Leaders that crash after a few seconds of service each are not held against anybody.
func TestRepeatedFailoversStayFast(t *testing.T) {
	o := newOutage(t, "", "")
	for range 12 {
		o.play("run 2200ms")
		leader, epoch := name(int(o.w.leader().id)), o.epoch()
		o.play("crash %s", leader)
		o.reaches(50, "another server leads", func() bool { return o.w.leader() != nil && o.epoch() > epoch })
		o.play("start %s", leader)
	}
}
