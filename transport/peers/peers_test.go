package peers

import (
	"errors"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"quoll/zab"
)

type clock struct{ time.Time }

func newClock() *clock                { return &clock{time.Unix(1e9, 0)} }
func (c *clock) now() time.Time       { return c.Time }
func (c *clock) pass(d time.Duration) { c.Time = c.Add(d) }

func TestLagWaitsForEchoAndAck(t *testing.T) {
	var m Meter
	c := newClock()
	sent := c.Time
	m.Sent(&zab.Message{Kind: zab.Proposal, Txns: []zab.Txn{{Zxid: 4}, {Zxid: 5}}}, c.now)
	m.Sent(&zab.Message{Kind: zab.Ping, Seq: 1}, c.now)
	c.pass(time.Second)
	answered, confirmed := m.Received(&zab.Message{Kind: zab.PingReply, Seq: 1}, c.now)
	require.Equal(t, sent, answered)
	require.Zero(t, confirmed)
	m.Received(&zab.Message{Kind: zab.Ack, Zxid: 4}, c.now)
	c.pass(2 * time.Second)
	require.Equal(t, 3*time.Second, m.Lag(c.Time), "its disk is behind")
	_, confirmed = m.Received(&zab.Message{Kind: zab.Ack, Zxid: 5}, c.now)
	require.Equal(t, sent, confirmed)

	m.Sent(&zab.Message{Kind: zab.Ping, Seq: 2}, c.now)
	c.pass(time.Millisecond)
	m.Received(&zab.Message{Kind: zab.PingReply, Seq: 2}, c.now)
	c.pass(time.Hour)
	require.Equal(t, time.Millisecond, m.Lag(c.Time), "nothing is outstanding")
}

func TestSyncStreamNeedsNoAckOfItsOwn(t *testing.T) {
	var m Meter
	c := newClock()
	m.Sent(&zab.Message{Kind: zab.Proposal, Txns: []zab.Txn{{Zxid: 5}}}, c.now)
	m.Sent(&zab.Message{Kind: zab.NewLeader}, c.now)
	m.Sent(&zab.Message{Kind: zab.Ping, Seq: 1}, c.now)
	m.Received(&zab.Message{Kind: zab.PingReply, Seq: 1}, c.now)
	c.pass(time.Hour)
	require.Zero(t, m.Lag(c.Time))
}

func TestObserverAcknowledgesNoProposals(t *testing.T) {
	var m Meter
	c := newClock()
	m.Received(&zab.Message{Kind: zab.FollowerInfo, Observer: true}, c.now)
	m.Sent(&zab.Message{Kind: zab.NewLeader}, c.now)
	m.Sent(&zab.Message{Kind: zab.Proposal, Txns: []zab.Txn{{Zxid: 5}}}, c.now)
	m.Sent(&zab.Message{Kind: zab.Ping, Seq: 1}, c.now)
	m.Received(&zab.Message{Kind: zab.PingReply, Seq: 1}, c.now)
	c.pass(time.Hour)
	require.Zero(t, m.Lag(c.Time))
}

func TestLongLagIsMeasuredInBoundedMemory(t *testing.T) {
	const interval, behind = 100 * time.Millisecond, 1000
	var m Meter
	c := newClock()
	for seq := uint64(1); seq < 5*behind; seq++ {
		m.Sent(&zab.Message{Kind: zab.Ping, Seq: seq}, c.now)
		if seq > behind {
			m.Received(&zab.Message{Kind: zab.PingReply, Seq: seq - behind}, c.now)
			require.InEpsilon(t, behind*interval, m.Lag(c.Time), 0.01)
		}
		require.LessOrEqual(t, len(m.marks), maxMarks)
		c.pass(interval)
	}
}

func TestRoundTripIgnoresHiccupsAndFollowsTheRoute(t *testing.T) {
	var table Table
	c := newClock()
	table.SetMembers([]zab.ServerID{1}, c.Time)
	sample := func(times int, d time.Duration) time.Duration {
		for range times {
			c.pass(time.Second)
			table.RecordRoundTrip(1, c.Add(-d), c.Time)
		}
		return table.Status(1).RoundTrip
	}
	require.Equal(t, 30*time.Millisecond, sample(10, 30*time.Millisecond))
	require.Equal(t, 30*time.Millisecond, sample(3, 900*time.Millisecond))
	require.Equal(t, 200*time.Millisecond, sample(8, 200*time.Millisecond))
	require.Equal(t, time.Millisecond, sample(1, time.Millisecond))
}

func TestTableHoldsOnlyMembers(t *testing.T) {
	var table Table
	c := newClock()
	table.SetMembers([]zab.ServerID{1, 2}, c.Time)
	for id := range zab.ServerID(9) {
		table.DialFailed(id, errors.New("refused"), c.Time)
	}
	table.SetMembers([]zab.ServerID{2}, c.Time)
	require.Len(t, table.members, 1)
	require.True(t, table.Status(2).Failing)
}

func TestErrorsFromBeforeTheFirstConnectionAreForgotten(t *testing.T) {
	var table Table
	c, refused := newClock(), errors.New("connection refused")
	table.SetMembers([]zab.ServerID{2}, c.Time)
	table.DialFailed(2, refused, c.Time)
	require.Equal(t, refused, table.Status(2).Err)
	table.Dialed(2)
	require.NoError(t, table.Status(2).Err)

	table.DialFailed(2, refused, c.Time)
	table.Dialed(2)
	require.Equal(t, refused, table.Status(2).Err, "an outage stays on record")
}
