package sim

import (
	"bytes"
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"quoll/jepsen/history"
	"quoll/transport/wire"
	"quoll/zab"
)

// The limits of the lease in an outage, whose G is 2 s and whose T is 10 s, in ms after c.
const (
	silentAfterMs = 2000 + 10_000/3
	closedAfterMs = 2000 + 10_000*2/3
)

// reader connects a client that reads every 200 ms, unless it is waiting for a response.
func (o *outage) reader(at string) *client {
	name := fmt.Sprintf("c%d", len(o.w.clients)+1)
	o.play("client %s at %s", name, at)
	c := o.clients[name].c
	require.True(o.t, c.joined)
	var read func()
	read = func() {
		if c.joined && len(c.open) == 0 {
			c.submitExtra(history.Op{Kind: wire.OpExists, Path: "/"})
		}
		o.w.after(200_000, read)
	}
	read()
	return c
}

// burst has a client write n values of 500 kB at once.
func (o *outage) burst(c *client, n int) {
	data := bytes.Repeat([]byte("x"), 500_000)
	for i := range n {
		c.submitExtra(history.Op{Kind: wire.OpCreate, Path: fmt.Sprintf("/blob%d", i), Data: data, ACL: wire.OpenACL})
	}
}

// longestSilence lets ms pass, and returns the longest time in which c received nothing, in ms.
func (o *outage) longestSilence(c *client, ms int64) (longest int64) {
	o.within(ms*1000, func() bool {
		longest = max(longest, (o.w.now-c.receivedUs)/1000)
		return false
	})
	require.Nil(o.t, o.w.violation)
	return longest
}

func (s *server) has(path string) bool {
	_, ok := s.peer.Tree().Lookup([]byte(path))
	return ok
}

func TestCutOffClientIsDisconnectedJustInTime(t *testing.T) {
	for _, at := range []string{"A", "B", "D"} {
		o := newOutage(t, "observers=1", "latency all all 15ms")
		c := o.reader(at)
		conn, session := c.conn, c.session
		o.play("run 2500ms\nisolate %s\nrun 100ms", at)
		c.partners = []zab.ServerID{3}
		since := conn.s.lease.SinceMs
		o.reaches(10_000, "the connection closes", func() bool { return conn.closed })
		require.InDelta(t, closedAfterMs, o.w.now/1000-since, 10, "closed at %s", at)
		require.InDelta(t, silentAfterMs-100, c.receivedUs/1000-since, 101, "the last response at %s", at)
		o.play("run 12s")
		require.True(t, c.joined)
		require.Equal(t, session, c.session, "the client has moved in time")
	}
}

// A client that is disconnected has a third of its timeout to move, or 2.7 s if that is more, unless
// it would then be disconnected before its server falls silent.
func TestCutOffClientHasTimeToMove(t *testing.T) {
	for timeout, left := range map[int64]int64{3000: 2000, 4000: 2667, 5000: 2700, 8000: 2700, 9000: 3000} {
		o := &outage{scenario: newScenario(nil), t: t}
		o.play("ensemble tick=2000 session=%d\nstart all\nleader A", timeout)
		conn := o.reader("B").conn
		o.play("run 2500ms\nisolate B")
		o.reaches(10_000, "the connection closes", func() bool { return conn.closed })
		earliestExpiry := conn.s.lease.SinceMs + 2000 + timeout
		require.InDelta(t, left, earliestExpiry-conn.s.clock(), 10, "timeout of %d ms", timeout)
	}
}

// A client that waits for a withheld response has too little time left if its server dies unnoticed
// after responding late.
func TestServerThatDiesWhileWithholdingIsNoticedInTime(t *testing.T) {
	o := newOutage(t, "", "")
	o.w.plan.HalfOpen = 1000
	c := o.reader("B")
	s := c.conn.s
	o.play("run 2500ms\nisolate B")
	o.reaches(10_000, "the lease nears its end", func() bool { return s.clock()-s.lease.SinceMs > closedAfterMs-100 })
	o.play("crash B power\nrun 8s")
	require.Positive(t, o.w.checkCounts["C-HOLD"], "the session has expired")
}

// The client has moved to the leader, which then serves it under its lease and dies unnoticed. The
// next leader hears of the session only from the server that has the client's old connection.
func TestHalfOpenConnectionEndsNoSessionEarly(t *testing.T) {
	o := &outage{scenario: newScenario(nil), t: t}
	o.play("ensemble tick=2000 session=4000\nstart all\nleader A")
	o.w.plan.HalfOpen = 1000
	c := o.reader("B")
	old := c.conn
	c.partners = []zab.ServerID{1}
	c.disconnected(old)
	o.play("run 2100ms\nisolate A")
	s := c.conn.s
	o.reaches(1500, "another server leads", o.replaced)
	require.True(t, old.alive())
	o.reaches(10_000, "A stops responding", func() bool { return !s.lease.Keeps(4000, s.clock()) })
	o.play("crash A power\nrun 10s")
	require.Positive(t, o.w.checkCounts["C-HOLD"], "the session has expired")
}

func TestWithheldEventArrivesAfterTheRenewal(t *testing.T) {
	o := newOutage(t, "", "")
	o.play("client w at A\nclient c at B\nc exists /a watch")
	c := o.clients["c"].c
	o.block(false, true, meshLane)
	o.w.net.block(linkLane, 2, 1) // B still receives transactions, but cannot renew its lease
	s := c.conn.s
	o.reaches(10_000, "B stops responding", func() bool { return s.clock()-s.lease.SinceMs > silentAfterMs })
	o.play("run 10ms")
	last := c.receivedUs
	o.play("w create /a\nrun 1s")
	require.True(t, s.has("/a"))
	require.Equal(t, last, c.receivedUs)
	o.play("heal\nrun 100ms")
	require.True(t, c.watches.Empty(), "the watch has fired")
	require.Equal(t, 2, o.connections())
}

func TestShortOutageDisconnectsNobody(t *testing.T) {
	// After 5 s without a network, TCP takes up to 6.3 s to retransmit.
	for _, ms := range []int{5000, 6300, 7500} {
		o := newOutage(t, "observers=1", "latency all all 1ms")
		conns := []*conn{o.reader("A").conn, o.reader("B").conn, o.reader("C").conn, o.reader("D").conn}
		o.play("run 2900ms\nisolate A B C D\nrun %dms\nheal\nrun 3s", ms)
		for _, c := range conns {
			require.False(t, c.closed, "server %d after %d ms", c.s.id, ms)
		}
	}
}

func TestRenewalsOvertakeBulkData(t *testing.T) {
	for _, c := range []struct{ name, topology, reader, writer string }{
		{"the grant", "bandwidth A D 2Mbit", "D", "A"},
		{"the request", "bandwidth A D 4Mbit", "D", "D"},
		{"the confirmation", "bandwidth A B 2Mbit\nbandwidth A C 2Mbit", "D", "A"},
		{"the leader's own", "bandwidth A B 2Mbit\nbandwidth A C 2Mbit", "A", "A"},
	} {
		o := newOutage(t, "observers=1 suspect=0", c.topology) // a simulated message shows no progress on its way
		o.play("client w at %s", c.writer)
		reader := o.reader(c.reader)
		conn := reader.conn
		o.play("run 2s")
		o.burst(o.clients["w"].c, 4)
		require.Less(t, o.longestSilence(reader, 15_000), int64(250), c.name)
		require.False(t, conn.closed, c.name)
		require.True(t, o.w.server(4).has("/blob3"), c.name)
	}
}

// Without express renewals the responses pause, but withholding still saves the connection.
func TestBurstWithLostRenewalsDisconnectsNobody(t *testing.T) {
	o := newOutage(t, "observers=1", "bandwidth A D 2Mbit")
	o.w.net.direction(1, 4).dropsVotes++
	o.play("client w at A")
	reader := o.reader("D")
	conn := reader.conn
	o.play("run 2800ms")
	o.burst(o.clients["w"].c, 3)
	require.Greater(t, o.longestSilence(reader, 10_000), int64(500))
	require.False(t, conn.closed)
}

func TestExpressGrantNeverOvertakesTheCloseOfASession(t *testing.T) {
	for _, c := range []struct {
		name, script string
		fenced       bool
	}{
		{"closed through another server", "client c2 at B session=c1\nc2 close", true},
		{"closed after several moves", "client c2 at B session=c1\nc2 to C\nc2 to A\nc2 close", true},
		{"another session", "client c2 at B\nc2 close", false},
	} {
		o := newOutage(t, "observers=1", "")
		conn := o.reader("D").conn
		o.play("run 2s\nhold A D\n%s", c.script)
		closedMs := o.w.now / 1000
		o.play("run 9s")
		require.Equal(t, c.fenced, conn.s.lease.SinceMs < closedMs, c.name)
		require.Equal(t, c.fenced, conn.closed, c.name)
	}
}

// The close of an expired session is stuck on the link. That costs the server's other clients nothing,
// because its connection has been closed, even if it was waiting for a response.
func TestExpressGrantOvertakesTheExpiryOfADisconnectedSession(t *testing.T) {
	for _, waits := range []bool{false, true} {
		o := &outage{scenario: newScenario(nil), t: t}
		o.play("ensemble tick=2000 session=4000 observers=1 suspect=0\nstart all\nleader A")
		conn := o.reader("D").conn
		o.play("client dead at D")
		dead := o.clients["dead"].c
		deadConn := dead.conn
		if waits {
			o.play("hang all\ndead create /a &\nrun 10ms")
		}
		dead.silent = true
		dead.conn, dead.joined = nil, false // it neither sends nor closes
		o.reaches(7000, "the session expires", func() bool { return !o.tracks(dead.session) })
		require.True(t, deadConn.closed)
		o.play("hold A D\nunhang all")
		expiredMs := o.w.now / 1000
		o.play("run 9s")
		require.Greater(t, conn.s.lease.SinceMs, expiredMs)
		require.False(t, conn.closed)
	}
}

// The session of a client outlives reports that are stuck on the link, even if abandoned handshakes
// have made the leader look for the client elsewhere.
func TestExpressRenewalProtectsUnreportedSessions(t *testing.T) {
	for _, handshakes := range []string{"", "client c2 at B session=c1\nc2 to C\nc2 gone"} {
		o := &outage{scenario: newScenario(nil), t: t}
		o.play("ensemble tick=2000 session=4000 observers=1\nstart all\nleader A")
		c := o.reader("D")
		conn := c.conn
		o.play("run 2s\nhold D A\n%s\nrun 9s\nheal\nrun 5s", handshakes)
		require.False(t, conn.closed)
		require.Zero(t, o.w.checkCounts["C-HOLD"], "no session has expired")
	}
}

// A leader that reaches only a minority grants nothing, although its election connections work.
func TestExpressRenewalNeedsAQuorum(t *testing.T) {
	o := newOutage(t, "voters=5 suspect=0", "")
	conns := []*conn{o.reader("A").conn, o.reader("B").conn}
	o.play("run 2s\npartition A B\nrun %dms", closedAfterMs+10)
	require.True(t, conns[0].closed && conns[1].closed)
}

// A request is granted only after the session has expired, while its server is suspended. Which of
// that grant and a tick the server handles first must not matter.
func TestLateGrantRevivesNoConnection(t *testing.T) {
	o := newOutage(t, "", "")
	conn := o.reader("B").conn
	s := conn.s
	o.play("run 2s\nisolate B")
	o.reaches(10_000, "the lease nears its end", func() bool { return s.clock()-s.lease.SinceMs > closedAfterMs-100 })
	o.play("heal\npause B 1s")
	o.reaches(2000, "B handles the grant", func() bool { return s.clock()-s.lease.SinceMs < 3000 })
	require.True(t, conn.closed)
}

func TestDistantServersAdmitSessions(t *testing.T) {
	o := &outage{scenario: newScenario(nil), t: t}
	o.play("ensemble tick=500 session=10000 observers=1\nlatency all all 100ms\nstart all\nleader A\nrun 2s")
	refuses := func() bool {
		for _, s := range o.w.servers {
			if !s.gate || !s.lease.Admits(s.clock()) {
				return true
			}
		}
		return false
	}
	o.within(5_000_000, refuses)
	require.False(t, refuses())

	s := o.w.server(2)
	o.play("isolate B")
	o.reaches(2000, "a server that is cut off refuses", refuses)
	require.InDelta(t, 460, s.lease.RenewalMs, 60, "two round trips, and the wait for a ping")
	require.InDelta(t, 500+2*s.lease.RenewalMs, s.clock()-s.lease.SinceMs, 20, "G and two renewals")
}

// A follower's acks wait behind its own requests, so the commits that stall are not the leader's fault.
func TestCongestedFollowerDoesNotSuspectItsLeader(t *testing.T) {
	for _, c := range []struct {
		size     int
		suspects bool
	}{{60 << 10, true}, {68 << 10, false}} {
		o := newOutage(t, "voters=5", "")
		o.play("client a at A\nclient b at B\nhang D E\nhold B A")
		o.clients["b"].c.submitExtra(history.Op{Kind: wire.OpCreate, Path: "/b", Data: make([]byte, c.size), ACL: wire.OpenACL})
		o.play("run 1100ms\na create /a &\nrun 4s")
		require.Equal(t, c.suspects, o.w.net.direction(2, 3).last.Suspects, "%d bytes in flight", c.size)
	}
}

// A new link takes several round trips, so a distant learner waits longer for an elected leader.
func TestJoinTimeoutGrowsWithTheRoundTrip(t *testing.T) {
	for _, c := range []struct {
		latency string
		ms      int64
	}{{"1ms", 1050}, {"150ms", 3 * 600}} {
		o := newOutage(t, "", "latency all all "+c.latency)
		o.play("run 3s")
		b := o.w.server(2)
		o.w.net.direction(2, 1).refused = true
		o.play("break A B")
		o.reaches(2000, "B leaves", func() bool { return !b.peer.Serving() })
		o.reaches(2000, "B dials", func() bool { return b.dialing != nil })
		began := o.w.now
		o.reaches(5000, "B suspects", func() bool { return o.w.net.direction(2, 3).last.Suspects })
		require.InDelta(t, c.ms, (o.w.now-began)/1000, 100, c.latency)
	}
}

// A server that reaches its leader every 1.2 s disconnects nobody, however few ticks it gets.
func TestStarvedServerKeepsItsClients(t *testing.T) {
	o := newOutage(t, "", "")
	conn := o.reader("B").conn
	for range 20 {
		o.play("pause B 1100ms\nrun 1200ms")
	}
	require.False(t, conn.closed)
}
