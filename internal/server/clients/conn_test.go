package clients

import (
	"log/slog"
	"net/netip"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"

	_ "quoll/internal/dev/proptest"
	"quoll/replica"
	"quoll/transport/metrics"
	"quoll/transport/wire"
)

// waiting runs f in a bubble, on a connection of a Manager that has a leader but no event loop. It
// returns how long f took, and its error.
func waiting(t *testing.T, f func(c *conn) error) (took time.Duration, err error) {
	synctest.Test(t, func(*testing.T) {
		m, _ := New(Options{Limits: Limits{MaxBuffer: 1000}, Shared: NewShared(1), Metrics: new(metrics.Set)})
		c := &conn{m: m}
		c.TimeoutMs = 10_000
		c.m.lease.Load().SinceMs = time.Hour.Milliseconds()
		c.m.gate.Set(true)
		err = f(c)
		took = time.Since(c.m.started)
	})
	return took, err
}

// How long a client waits for each resource before it is rejected.
func TestTimeouts(t *testing.T) {
	for name, want := range map[string]struct {
		took time.Duration
		why  error
		do   func(c *conn) error
	}{
		"a leader, without a session": {0, replica.RefusedNoLeader, func(c *conn) error {
			c.m.gate.Set(false)
			return c.awaitLeader()
		}},
		"a session": {10 * time.Second, refusedNoResponse, (*conn).awaitSession},
		"a session, while the leader goes": {3 * time.Second, replica.RefusedNoLeader, func(c *conn) error {
			time.AfterFunc(2500*time.Millisecond, func() { c.m.gate.Set(false) })
			return c.awaitSession()
		}},
		"room for a write": {10 * time.Second, refusedNoResponse, func(c *conn) error {
			c.m.writable.Add(RequestBytes)
			_, err := c.handle(wire.AppendRequest(nil, 1, wire.OpSetData, nil))
			return err
		}},
	} {
		took, err := waiting(t, want.do)
		require.Equal(t, want.why, err, name)
		require.Equal(t, want.took, took, name)
	}
}

// A request is timed once, from its own arrival, unless a later request completed first.
func TestRequestTimes(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		var r requestTimes
		var sent, done uint64
		for range 20 {
			for range rapid.IntRange(0, 80).Draw(t, "requests") {
				sent++
				r.sent(sent, time.Unix(int64(sent), 0), 10)
			}
			seq := rapid.Uint64Range(done, sent+1).Draw(t, "answered")
			came, ok := r.complete(seq)
			if require.Equal(t, done < seq && seq <= sent, ok); ok {
				require.EqualValues(t, seq, came.Unix())
				done = seq
			}
			_, open := r.open()
			require.EqualValues(t, sent-done, open)
			require.Equal(t, 10*open, r.bytes())
		}
	})
}

// Routine refusals are not warnings, either individually or in the summary.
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

// Neither the line of a refusal nor the summary has the text of replica.TooMuchToRead.
func TestLargeResponsesAreLoggedPlainly(t *testing.T) {
	var text strings.Builder
	l := refusals{logger: slog.New(slog.NewTextHandler(&text, nil))}
	for range 2 {
		l.log(netip.AddrPort{}, 0, &replica.Refusal{Why: replica.TooMuchToRead, Kind: replica.RefusedLargeResponses})
	}
	l.tick(time.Now().Add(refusalPeriod))
	require.Equal(t, 2, strings.Count(text.String(), largeResponses))
	require.NotContains(t, text.String(), replica.TooMuchToRead)
}
