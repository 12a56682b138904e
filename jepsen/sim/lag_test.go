package sim

import (
	"testing"

	"github.com/stretchr/testify/require"

	"quoll/zab"
)

// laggingObserver returns an ensemble with sessions of 4 s, whose observer D has a reader.
func laggingObserver(t *testing.T) (*outage, *conn) {
	o := &outage{scenario: newScenario(nil), t: t}
	o.play("ensemble tick=2000 session=4000 observers=1 suspect=0\nstart all\nleader A")
	return o, o.reader("D").conn
}

// tracks reports whether the leader has not expired a session yet.
func (o *outage) tracks(session zab.SessionID) (alive bool) {
	o.w.leader().peer.Expiries(func(id zab.SessionID, _ int64) { alive = alive || id == session })
	return alive
}

// Nothing reaches D on its link. Whenever its client freezes, the session expires within its timeout
// and a tickTime, after the connection has been closed. D's other clients notice nothing.
func TestLaggingServerLetsFrozenClientsExpire(t *testing.T) {
	for _, request := range []string{"exists /lock", "create /a &"} {
		for ms := 1; ms < 2500; ms += 310 {
			o, reader := laggingObserver(t)
			o.play("client holder at D\nholder create /lock ephemeral\nrun 2s\nhold A D\nrun %dms\nholder %s", ms, request)
			holder := o.clients["holder"].c
			conn := holder.conn
			holder.freeze()
			o.reaches(4000+2000, "the session expires", func() bool { return !o.tracks(holder.session) })
			require.True(t, conn.closed, "%s after %d ms", request, ms)
			expiredMs := o.w.now / 1000
			o.play("run 1100ms")
			require.Greater(t, reader.s.lease.SinceMs, expiredMs, "the close is no fence")
			require.False(t, reader.closed)
		}
	}
}

// The response to a handshake is stuck on the link, so D's reports say nothing about that session.
func TestLaggingServerOpensNoExpiredSession(t *testing.T) {
	o, _ := laggingObserver(t)
	o.play("client holder at D\nrun 2s\nhold A D")
	holder := o.clients["holder"].c
	holder.freeze()
	holder.disconnect()
	holder.connect(o.w.server(4), 0)
	o.play("run 8s")
	require.True(t, o.tracks(holder.session))
	o.play("heal\nrun 100ms")
	require.True(t, holder.joined)
	o.reaches(7000, "the session expires", func() bool { return !o.tracks(holder.session) })
}

// A client whose reports cannot reach the leader is not expired by the interim reports before them,
// however many ticks the leader has lost.
func TestLaggingServerKeepsLiveClients(t *testing.T) {
	o, reader := laggingObserver(t)
	o.play("run 2s")
	for range 5 {
		o.play("pause A 1100ms\nrun 1500ms")
	}
	o.play("hold A D\nrun 2s\nhold D A\nrun 6s\nheal\nrun 5s")
	require.False(t, reader.closed)
	require.Zero(t, o.w.checkCounts["C-HOLD"], "no session has expired")
}
