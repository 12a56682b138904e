package server

import (
	"log/slog"
	"net/netip"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"quoll/replica"
	"quoll/transport/wire"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"
)

// waiting runs f in a bubble, with a connection of a server that serves and has nothing else. It returns how long f took, and its error.
func waiting(t *testing.T, f func(c *clientConn) error) (took time.Duration, err error) {
	synctest.Test(t, func(*testing.T) {
		c := &clientConn{s: &Server{started: time.Now(), cfg: Config{MaxBuffer: 1000}}}
		c.TimeoutMs = 10_000
		c.s.since.Store(time.Hour.Milliseconds())
		c.s.gate.Init()
		c.s.gate.Set(true)
		c.s.writable.Init(2)
		err = f(c)
		took = time.Since(c.s.started)
	})
	return took, err
}

// How long a client waits before it is sent away, for each thing that it may wait for.
func TestPatience(t *testing.T) {
	for name, want := range map[string]struct {
		took time.Duration
		why  error
		do   func(c *clientConn) error
	}{
		"a leader, without a session": {0, replica.RefusedNoLeader, func(c *clientConn) error {
			c.s.gate.Set(false)
			return c.awaitLeader()
		}},
		"a session": {10 * time.Second, refusedNoAnswer, (*clientConn).awaitSession},
		"a session, while the leader goes": {3 * time.Second, replica.RefusedNoLeader, func(c *clientConn) error {
			time.AfterFunc(2500*time.Millisecond, func() { c.s.gate.Set(false) })
			return c.awaitSession()
		}},
		"room for a write": {10 * time.Second, refusedNoAnswer, func(c *clientConn) error {
			c.s.writable.Add(2)
			_, err := c.handle(wire.AppendRequest(nil, 1, wire.OpSetData, nil))
			return err
		}},
	} {
		took, err := waiting(t, want.do)
		require.Equal(t, want.why, err, name)
		require.Equal(t, want.took, took, name)
	}
}

// A connection gets less memory when all together have too much.
func TestShareOfAConnection(t *testing.T) {
	var s Server
	s.clientBytes.Store(clientBytes)
	require.Equal(t, connPipeBytes, s.share(connPipeBytes, pipeShare))
	s.clientBytes.Add(1)
	require.Equal(t, pipeShare, s.share(connPipeBytes, pipeShare))
}

// A request is timed once, from its own arrival, unless a later one was answered before it.
func TestRequestTimes(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		var r requestTimes
		var sent, done uint64
		for range 20 {
			for range rapid.IntRange(0, 80).Draw(t, "requests") {
				sent++
				r.sent(sent, time.Unix(int64(sent), 0))
			}
			seq := rapid.Uint64Range(done, sent+1).Draw(t, "answered")
			came, ok := r.answered(seq)
			if require.Equal(t, done < seq && seq <= sent, ok); ok {
				require.EqualValues(t, seq, came.Unix())
				done = seq
			}
			_, open := r.open()
			require.EqualValues(t, sent-done, open)
		}
	})
}

// What is ordinary is no warning, neither alone nor in the sum.
func TestLevelOfRefusals(t *testing.T) {
	for level, ordinary := range map[string]bool{"level=INFO": true, "level=WARN": false} {
		var text strings.Builder
		l := refusals{logger: slog.New(slog.NewTextHandler(&text, nil))}
		for range 2 {
			l.log(netip.AddrPort{}, 0, &replica.Refusal{Why: "because", Ordinary: ordinary})
		}
		l.tick(time.Now().Add(refusalPeriod))
		require.Equal(t, 2, strings.Count(text.String(), level))
	}
}
