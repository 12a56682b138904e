package clients

import (
	"net"
	"runtime"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"quoll/internal/platform"
	"quoll/replica"
	"quoll/transport/wire"
)

// A pause is time that passes without ticks on the rig's server, while those of its leader go on.

// longLease keeps the lease from closing connections, so that only their silence does.
func longLease(c *replica.Config) { c.GraceTicks = 100 }

func TestStarvedFollowerKeepsItsClients(t *testing.T) {
	inFollowerRig(t, func(r *rig) {
		c := r.connect()
		for range 20 {
			r.pause(1100 * time.Millisecond)
			r.run(tick)
			require.Zero(r, r.m.LeaseAge(), "it renews its lease whenever it runs")
			c.ping()
		}
	})
}

// Expiry waits for the report that completes a timeout, so an early one would delay it.
func TestLateTickDoesNotAdvanceTheReport(t *testing.T) {
	for late, want := range map[time.Duration]bool{3 * tick: false, 4 * tick: true} {
		inFollowerRig(t, func(r *rig) {
			r.runToReport()
			r.pause(late)
			r.run(4 * tick)
			require.Equal(r, want, r.m.LeaseAge() == 0, "%v late", late)
		})
	}
}

func TestStarvedFollowerAdmitsClients(t *testing.T) {
	inFollowerRig(t, func(r *rig) {
		r.upstream.stalled = true
		r.runToReport()
		r.pause(1500 * time.Millisecond)
		r.upstream.stalled = false
		r.settle()
		require.Equal(r, 1500*time.Millisecond, r.m.LeaseAge())
		r.connect()
	})
}

func TestPausedFollowerClosesAnIdleConnectionInTime(t *testing.T) {
	const limit = sessionTimeout - 2*tick
	for idle, open := range map[time.Duration]bool{limit - tick: true, limit: false} {
		inFollowerRig(t, func(r *rig) {
			c := r.connect()
			r.runToReport()
			r.pause(idle - tick)
			r.upstream.stalled = true // so that it never learns of the expiry
			r.run(tick)
			require.Equal(r, open, c.connected(), "idle for %v", idle)
			require.True(r, r.upstream.alive(c))
		}, longLease)
	}
}

func TestPausedLeaderKeepsAnIdleConnection(t *testing.T) {
	inLimitedRig(t, 0, func(r *rig) {
		c := r.connect()
		r.runToReport()
		time.Sleep(2 * sessionTimeout)
		r.run(time.Second)
		c.ping()
	}, longLease)
}

// After a pause, the loop may run before the readers do.
func TestInputThatWaitedDuringAPauseIsReported(t *testing.T) {
	if runtime.GOOS != "linux" {
		t.Skip("needs the length of a socket's queue")
	}
	unread := platform.SocketOf(connWithUnreadInput(t))
	for name, test := range map[string]struct {
		wait  func(r *rig, c *client, k *socket)
		heard bool
	}{
		"in the kernel": {func(_ *rig, _ *client, k *socket) { k.raw = unread }, true},
		"in the reader": {func(r *rig, c *client, _ *socket) {
			r.m.gate.Set(false) // holds the reader until the end of the next turn
			c.send(c.request(wire.OpPing, nil))
		}, true},
		"read ahead": {func(r *rig, _ *client, k *socket) {
			k.ahead.queue = &aheadQueue{mem: &r.m.mem}
			k.ahead.charge(1, 0)
		}, true},
		"from a client that does not read": {func(_ *rig, _ *client, k *socket) {
			k.raw = unread
			k.writeStall.Store(1)
		}, false},
		"an incomplete request": {func(_ *rig, c *client, _ *socket) { c.send([]byte{0}) }, false},
	} {
		inFollowerRig(t, func(r *rig) {
			c := r.connect()
			r.runToReport()
			r.pause(sessionTimeout)
			test.wait(r, c, &r.m.table.all()[0].sock)
			r.run(tick)
			require.Equal(r, test.heard, c.connected(), name)
			require.Equal(r, test.heard, slices.Contains(r.loop.active, c.session.SessionID), name)

			r.run(sessionTimeout + time.Second)
			require.False(r, c.connected(), "%s: without a pause, it does not count", name)
		}, longLease)
	}
}

func connWithUnreadInput(t *testing.T) net.Conn {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	defer l.Close()
	far, err := net.Dial("tcp", l.Addr().String())
	require.NoError(t, err)
	defer far.Close()
	near, err := l.Accept()
	require.NoError(t, err)
	t.Cleanup(func() { near.Close() })

	_, err = far.Write([]byte("ab"))
	require.NoError(t, err)
	_, err = near.Read(make([]byte, 1)) // the other byte has arrived with it
	require.NoError(t, err)
	return near
}
