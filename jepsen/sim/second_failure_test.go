package sim

import (
	"bytes"
	"os"
	"testing"

	"github.com/stretchr/testify/require"

	"quoll/election"
	"quoll/replica"
	"quoll/zab"
)

// restartSilently restarts a server, and keeps the end of its links from the other side.
func (o *outage) restartSilently(s *server) {
	o.crashSilently(s)
	s.boot()
}

func (o *outage) crashSilently(s *server) {
	for _, l := range o.w.net.links {
		for i := range l.ends {
			if e := &l.ends[i]; e.s == s {
				e.shut()
			}
		}
	}
	s.crash(true)
}

// B suspects A, but a quorum of pre-votes without A needs C.
func leaderRestartsSilently(t *testing.T) *brokenMinority {
	o := newOutage(t, "", "")
	o.play("run 1s")
	m, rest := o.breakMinority()
	m.inject(lastingFaultNamed("frozen"), rest[0])
	o.restartSilently(o.w.server(1))
	return m
}

// C freezes, and the first pre-votes of A and B are lost.
func preVoteIsLost(t *testing.T) *brokenMinority {
	o := newOutage(t, "", "")
	o.moveLeader(3)
	m, rest := o.breakMinority()
	m.inject(lastingFaultNamed("frozen"), rest[0])
	o.w.plan.VoteLoss = 1000
	o.play("run 800ms")
	o.w.plan.VoteLoss = 0
	return m
}

// A restarts silently while B is still joining.
func candidateRestartsSilently(t *testing.T) *brokenMinority {
	o := newOutage(t, "", "latency all all 5ms")
	o.moveLeader(2) // in a later round, B takes the first vote of A's new process for a stale one
	o.moveLeader(1)
	o.play("crash B\nclient c1 at A\nc1 create /a\nrun 1s\nstart B")
	b := o.w.server(2)
	o.reaches(1000, "B has promised", func() bool { return b.peer.Zab().Epoch() != 0 })
	m, rest := o.breakMinority()
	m.inject(lastingFaultNamed("frozen"), rest[0])
	o.restartSilently(o.w.server(1))
	return m
}

// A has never run. It helps B to elect C, whose disk hangs, and B needs it to abandon C.
func emptyVoterElectsHungCandidate(t *testing.T) *brokenMinority {
	o := &outage{scenario: newScenario(nil), t: t}
	o.play("ensemble tick=2000\nstart B C\nleader C\nclient c1 at C\nc1 create /a\nrun 1s\ncrash B C")
	o.play("start C\nhang C\nstart A B")
	m, _ := o.breakMinority()
	return m
}

// A loses its election connection to C while it is joining, and C freezes later.
func unannouncedLeaderFreezes(t *testing.T) *brokenMinority {
	o := newOutage(t, "", "")
	o.moveLeader(3)
	o.play("crash A\nclient c1 at C\nc1 create /a\nfsync A 200ms\nstart A")
	a, c := o.w.server(1), o.w.server(3)
	o.reaches(1000, "A is joining", func() bool { return a.peer.Zab().Epoch() != 0 })
	o.w.net.block(meshLane, 3, 1)
	o.play("run 1s\nfsync A 1ms")
	m, _ := o.breakMinority()
	m.inject(lastingFaultNamed("frozen"), c)
	return m
}

// The last notification that A gets from C is its vote for itself. C wins, and freezes later.
func leaderFreezesAfterItsClaimIsLost(t *testing.T) *brokenMinority {
	o := &outage{scenario: newScenario(nil), t: t}
	o.play("ensemble tick=2000\nlatency all all 5ms\nstart all")
	a, c := o.w.server(1), o.w.server(3)
	o.reaches(1000, "A has chosen C", func() bool { return a.peer.Zab().Leader() == 3 })
	o.w.net.direction(3, 1).dropsVotes++
	o.play("run 1s")
	require.True(t, a.peer.Serving())
	m, _ := o.breakMinority()
	m.inject(lastingFaultNamed("frozen"), c)
	return m
}

// A is cut off until C leads. Then it hears C, but a quorum without itself needs B.
func deposedLeaderHearsOneVoter(t *testing.T) *brokenMinority {
	o := newOutage(t, "", "")
	o.play("run 1s")
	o.block(true, true, both...)
	o.reaches(1000, "another server leads", o.replaced)
	m, _ := o.breakMinority()
	o.w.core.Remove(2)
	o.w.core.Add(3)
	for _, d := range []*direction{o.w.net.direction(1, 3), o.w.net.direction(3, 1)} {
		d.lanes = [2]lane{} // what was held back is lost, including the end of the old link
	}
	return m
}

// The same, but C's last notification is not among what was lost.
func deposedLeaderHearsItsSuccessor(t *testing.T) *brokenMinority {
	m := deposedLeaderHearsOneVoter(t)
	d := m.w.net.direction(3, 1)
	d.next = d.last
	m.w.net.transmit(3, 1)
	return m
}

// B has lost its disk and joins E, which freezes. The others elect a successor without B.
func leaderFreezesWhileEmptyServerJoins(t *testing.T) *brokenMinority {
	o := newOutage(t, "voters=5", "latency all all 5ms")
	o.moveLeader(5)
	b, e := o.w.server(2), o.w.server(5)
	o.play("crash B\nwipe B")
	b.config.mustJoin = true
	o.play("start B")
	o.reaches(1000, "B has promised", func() bool { return b.peer.Zab().Epoch() != 0 })
	m, _ := o.breakMinority()
	o.w.core.Add(4)
	m.inject(lastingFaultNamed("frozen"), e)
	for _, s := range o.w.servers[:4] {
		m.block(e, s, meshLane) // so that no server is misled by its claim
	}
	return m
}

// A freezes, and three voters replace it. B has missed their notifications, and gets further ones
// only from the new leader.
func followerMissesAnElection(t *testing.T) *brokenMinority {
	o := newOutage(t, "voters=5", "")
	o.play("run 1s")
	for id := zab.ServerID(3); id <= 5; id++ {
		o.w.net.direction(id, 2).dropsVotes++
	}
	o.play("pause A 30s\nrun 1200ms")
	require.EqualValues(t, 1, o.w.server(2).peer.Zab().Leader())
	m, _ := o.breakMinority()
	o.w.core = zab.Set{}
	for id := zab.ServerID(2); id <= 5; id++ {
		o.w.core.Add(id)
	}
	o.w.net.direction(o.w.leader().id, 2).dropsVotes--
	return m
}

// B's link dies while it serves. C is frozen, so A needs B.
func neededLinkDies(t *testing.T) *brokenMinority {
	o := newOutage(t, "", "")
	o.play("run 1s")
	m, rest := o.breakMinority()
	m.inject(lastingFaultNamed("frozen"), rest[0])
	o.dropLink(2)
	return m
}

// None of these costs syncLimit or initLimit (R37 to R40). The times are simulated.
func TestSecondFailureCostsNoLimit(t *testing.T) {
	for _, c := range []struct {
		name     string
		setUp    stall
		withinMs int64
	}{
		{"leader restarts silently", leaderRestartsSilently, 2500},
		{"lost pre-vote", preVoteIsLost, 1500},
		{"candidate restarts silently", candidateRestartsSilently, 2500},
		{"empty voter", emptyVoterElectsHungCandidate, 2500},
		{"no notification", unannouncedLeaderFreezes, 1500},
		{"lost claim", leaderFreezesAfterItsClaimIsLost, 1500},
		{"deposed leader", deposedLeaderHearsOneVoter, 4500},
		{"deposed leader hears of its successor", deposedLeaderHearsItsSuccessor, 500},
		{"missed election", followerMissesAnElection, 1500},
		{"empty learner", leaderFreezesWhileEmptyServerJoins, 2500},
		{"needed link dies", neededLinkDies, 5000},
	} {
		t.Run(c.name, func(t *testing.T) {
			us, v := c.setUp.measure(t, nil)
			require.Nil(t, v)
			require.Less(t, us/1000, c.withinMs)
		})
	}
}

// The plan's leader has lost its quorum, but reaches some voters. They must not keep leaving the
// election to join it, or the others can elect nobody.
func TestDeposedLeaderMisleadsNoVoter(t *testing.T) {
	text, err := os.ReadFile("testdata/plans/deposed-leader.plan.json")
	require.NoError(t, err)
	plan, err := ReadPlan(bytes.NewReader(text))
	require.NoError(t, err)
	w := newWorld(plan, nil)
	w.resumers.start(w)
	w.begin()
	w.until(plan.FaultUs)
	w.checkQuorumServes(nil)
	require.Nil(t, w.violation)
}

// A shorter stall of a needed link causes no election (R40).
func TestLeaderOutwaitsAStalledLink(t *testing.T) {
	o := newOutage(t, "", "")
	epoch := o.epoch()
	o.play("crash C\nload A B rate=10\nrun 1s")
	for range 2 { // the two stalls do not add up
		o.play("hold A B\nhold B A\nrun 4s\nheal\nrun 1s")
	}
	require.Equal(t, epoch, o.epoch())
	committed := o.w.server(2).peer.Zab().Committed()
	o.reaches(1000, "A proposes again", func() bool { return o.w.server(2).peer.Zab().Committed() > committed })
}

// A needs B, whose link has stalled. A copy of A then says that it has no leader (R37).
func TestCopyOfTheLeaderDoesNotDeposeIt(t *testing.T) {
	for _, outdated := range []bool{true, false} {
		o := newOutage(t, "", "")
		o.play("crash C\nload A rate=10\nrun 1s")
		a, b := o.w.server(1).peer.Zab(), o.w.server(2)
		vote := election.Vote{Leader: 1, Epoch: a.Epoch(), Zxid: a.LastDurable()}
		o.play("run 6s\nhold A B\nrun 1s")
		if !outdated { // the control, which B cannot distinguish from a restart
			vote.Zxid = a.LastDurable()
		}
		n := election.Notification{State: election.Looking, Vote: vote, Round: 1, HistoryID: a.EstablishedID()}
		b.post(input{Kind: replica.VoteCame, Server: 1, Vote: n})
		o.play("run 100ms")
		require.Equal(t, outdated, b.peer.Zab().Left() == "")
	}
}

// E is down, and A loses its network to C and D. They need B's pre-vote, so A must not send B the
// writes of its clients (R41).
func TestBusyLeaderWithoutAQuorumIsReplaced(t *testing.T) {
	o := newOutage(t, "voters=5", "")
	o.play("crash E\nload A rate=10\nrun 1s")
	a, m := o.w.server(1), &brokenMinority{w: o.w}
	for _, s := range o.w.servers[2:] {
		m.block(a, s, both...)
		m.block(s, a, both...)
	}
	o.reaches(2000, "another server leads", func() bool { return o.w.leader() != nil && o.w.leader() != a })
}

// Only B still follows A. Once it suspects A, nothing makes A send it a sign of life (R41).
func TestLeaderWithoutAQuorumStaysSilent(t *testing.T) {
	for _, c := range []struct {
		name, before string
		fromB        *zab.Message
	}{
		{"sync", "run 1s", &zab.Message{Kind: zab.Barrier, Seq: 1 << 40}},
		{"reconnection", "run 1s", &zab.Message{Kind: zab.Revalidate, Revalidation: zab.Revalidation{Session: 1}}},
		{"watermarks", "client c1 at A\nrun 2s\nc1 create /a", nil},
		{"expiry", "client c1 at A\nc1 gone\nrun 7s", nil},
	} {
		t.Run(c.name, func(t *testing.T) {
			o := newOutage(t, "voters=5", "")
			o.play("crash E\n%s\nrun 10ms\npause C D 20s\nrun 2s", c.before)
			for _, l := range o.w.net.links {
				if c.fromB != nil && l.ends[0].s.id == 2 {
					in := input{Kind: replica.MessagesCame, Link: l.ends[1].id, Messages: []*zab.Message{c.fromB}}
					o.w.server(1).post(in)
				}
			}
			trusts := func() bool { return !o.w.net.direction(2, 1).last.Suspects }
			o.within(5_000_000, trusts)
			require.False(t, trusts())
			require.True(t, o.w.server(1).peer.Leads())
		})
	}
}

// A's disk hangs, so it cannot reply to C, which keeps reconnecting. If each attempt made A ping
// again, B would grow used to long silences, and never cast the pre-vote that C and D need (R41).
func TestLearnerThatCannotJoinIsNoSignOfAQuorum(t *testing.T) {
	o := newOutage(t, "voters=5", "")
	o.play("crash E\nload A rate=10\nrun 1s\nhang A\nrun 200ms\npause D 20s")
	o.crashSilently(o.w.server(3))
	o.play("run 1s")
	a := o.w.server(1).peer.Zab()
	require.True(t, a.Muted())

	o.play("start C")
	o.within(1_000_000, func() bool { return !a.Muted() })
	require.True(t, a.Muted())
	require.EqualValues(t, 1, o.w.server(3).peer.Zab().Leader(), "C has tried to join")
}
