package replica_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"quoll/replica"
	"quoll/zab"
)

// A full disk releases the clients even if the server last left its role for another reason.
func TestDiskThatFillsDuringAnElectionReleasesClients(t *testing.T) {
	w := newAllocWorld(t, 3, func(c *replica.Config) { c.KeepTicks = 10 })
	_, s := w.leader()
	s.peer.Abdicate(&s.act)
	require.True(t, s.peer.Keeps())
	s.peer.DiskFull(true, &s.act)
	require.False(t, s.peer.Keeps())
}

// The leader expires sessions on the strength of this period, so it must not exceed the time in
// which the follower was listening.
func TestReportCoversNeitherAPauseNorABacklog(t *testing.T) {
	for backlog, want := range map[int]int64{0: 3, 2: 1, 5: 0} {
		var tickMs int64
		w := newAllocWorld(t, 3, func(c *replica.Config) { tickMs = c.TickMs })
		_, s := w.leader()
		s.peer.Report(nil, 0, &s.act)
		s.peer.TickBacklog(backlog)
		for range 10 { // until the grant has arrived
			w.turn()
		}

		for range 3 {
			s.peer.Tick(&s.act)
		}
		s.peer.MonotonicClock(5000)
		s.peer.Report(nil, 5000, &s.act)
		request := s.act.Send[len(s.act.Send)-2].Msg
		interim := s.act.Send[len(s.act.Send)-1].Msg
		require.Equal(t, zab.Revalidate, request.Kind)
		require.EqualValues(t, 3*tickMs, interim.Revalidation.TimeoutMs, "ticks since the previous report")
		require.EqualValues(t, want*tickMs, request.Revalidation.TimeoutMs, "backlog of %d", backlog)
	}
}

// Reports that are still on their way on an older link precede those that the leader has counted since.
func TestInterimReportsCountOnlyOnTheNewestLink(t *testing.T) {
	for _, replaced := range []bool{false, true} {
		w := newAllocWorld(t, 3, func(c *replica.Config) { c.GraceTicks = 10_000 })
		leader, s := w.leader()
		c := w.client(s, 1)
		for range 3 { // the leader learns that a grant has followed the handshake
			s.peer.Report([]zab.SessionID{c.Session}, 0, &s.act)
			leader.peer.Tick(&leader.act)
			for range 10 {
				w.turn()
			}
		}
		s.peer.Report(nil, 0, &s.act)
		report := *s.act.Send[len(s.act.Send)-1].Msg
		s.act.Send = nil
		link := zab.LinkID(report.Revalidation.ID.Boot) // in this world, both are the server's number
		if replaced {
			replica.Relink(leader.peer, link, link+10)
		}

		for range c.TimeoutMs/10 + 40 { // beyond the session's timeout, but within the lease
			leader.peer.Tick(&leader.act)
			report.Revalidation.TimeoutMs = 1000
			leader.peer.Receive(link, &report, &leader.act)
			w.turn()
		}
		alive := false
		leader.peer.Expiries(func(id zab.SessionID, _ int64) { alive = alive || id == c.Session })
		require.Equal(t, replaced, alive)
	}
}

// A leader of v0.11.0 would take each interim report for a new lease, and release locks later.
func TestInterimReportsNeedALeaderThatAcceptsThem(t *testing.T) {
	for _, accepts := range []bool{false, true} {
		w := newAllocWorld(t, 3)
		leader, s := w.leader()
		if !accepts {
			replica.RefuseInterimReports(leader.peer)
		}
		s.peer.Report(nil, 0, &s.act)
		for range 10 { // until the grant has arrived
			w.turn()
		}
		require.Equal(t, 10, s.peer.ReportInterval(10))

		s.peer.Report(nil, 0, &s.act) // its grant stays overdue
		require.Equal(t, accepts, s.peer.ReportInterval(10) == 5)
		s.peer.Tick(&s.act)
		s.act.Send = nil
		s.peer.Report(nil, 0, &s.act)
		require.Equal(t, accepts, len(s.act.Send) == 1 && s.act.Send[0].Msg.AnnouncesInterimReports())
	}
}
