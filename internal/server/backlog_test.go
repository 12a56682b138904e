package server

import (
	"context"
	"fmt"
	"io"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"quoll/config"
	"quoll/log/vfs"
	"quoll/transport/memnet"
	"quoll/transport/wire"
	"quoll/zab"
)

const (
	tickTime       = 2 * time.Second
	reportInterval = tickTime / 2
	expiryBucket   = tickTime / 4
	sessionTimeout = 4500 * time.Millisecond
)

// trio is three whole servers on a fake clock, with one client at a follower.
type trio struct {
	network          *memnet.Network
	leader, follower *Server
	client           io.Writer
}

func hostOf(id zab.ServerID) string { return fmt.Sprintf("10.0.0.%d", id) }

func startTrio(t *testing.T) *trio {
	e := &trio{network: memnet.New()}
	var specs []config.ServerSpec
	for id := zab.ServerID(1); id <= 3; id++ {
		specs = append(specs, config.ServerSpec{ID: id, Host: hostOf(id), LinkPort: 2888, ElectionPort: 3888})
	}
	var servers []*Server
	for _, spec := range specs {
		s, err := Start(t.Context(), Config{
			MyID: spec.ID, Servers: specs, DataDir: "/data", ClientAddress: spec.Host + ":2181",
			FS: vfs.NewMem(), Network: e.network.Host(spec.Host), PreAllocSize: 64 << 10,
			TickTime: tickTime, NoFastFailover: true,
		})
		require.NoError(t, err)
		t.Cleanup(func() { require.NoError(t, s.Shutdown(context.Background())) })
		servers = append(servers, s)
	}
	for _, s := range servers {
		require.NoError(t, s.AwaitServing(t.Context()))
		if s.role.Load().State == zab.Leading {
			e.leader = s
		} else {
			e.follower = s
		}
	}

	// A report that finds the first grant pending halves the next intervals. Wait for the steady schedule.
	time.Sleep(3 * reportInterval)

	conn, err := e.network.Host("10.0.1.1").Dial(t.Context(), e.follower.ClientAddr())
	require.NoError(t, err)
	handshake := wire.ConnectRequest{TimeoutMs: int32(sessionTimeout.Milliseconds())}
	_, err = conn.Write(wire.EndFrame(handshake.Append(wire.BeginFrame(nil)), 0))
	require.NoError(t, err)
	e.client = conn
	time.Sleep(reportInterval + tick/2)
	require.Equal(t, 1, e.sessions())
	return e
}

func (e *trio) sessions() int {
	e.leader.turns.acquire()
	defer e.leader.turns.release()
	return e.leader.replica.Tree().SessionCount()
}

// reportToStalledLeader has the follower report its client at the end of a stall of the leader's
// loop. It returns the time of the report.
func (e *trio) reportToStalledLeader(t *testing.T, stall time.Duration) time.Time {
	report := time.Now().Add(2*reportInterval - e.follower.clients.LeaseAge())
	go func() {
		time.Sleep(time.Until(report) - stall)
		e.leader.turns.acquire()
		time.Sleep(stall + time.Millisecond)
		e.leader.turns.release()
	}()
	time.Sleep(time.Until(report) - time.Millisecond)
	_, err := e.client.Write(wire.AppendRequest(nil, wire.XidPing, wire.OpPing, nil))
	require.NoError(t, err)
	time.Sleep(tick)
	require.Equal(t, time.Since(report), e.follower.clients.LeaseAge(), "the report has renewed the lease")
	return report
}

// A leader's ticks run fast after a stall. What it promises meanwhile must last in real time, and
// no longer than without the stall.
func TestLeaderThatMakesUpTicksExpiresNoSessionEarly(t *testing.T) {
	// The control makes up no tick. With no stall at all, the leader's tick and the report would come at
	// the same instant, in either order.
	const control = time.Millisecond
	for _, stall := range []time.Duration{control, maxDelay - 5*tick, maxDelay} {
		for _, cutOff := range []bool{true, false} {
			t.Run(fmt.Sprintf("stall=%v,cutOff=%v", stall, cutOff), func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					e := startTrio(t)
					report := e.reportToStalledLeader(t, stall)
					earliest := sessionTimeout.Round(reportInterval) // the report that closes the connection
					if cutOff {
						e.network.Partition(hostOf(e.leader.cfg.MyID), hostOf(e.follower.cfg.MyID))
						earliest = tickTime + sessionTimeout
					}

					time.Sleep(time.Until(report) + earliest - time.Millisecond)
					require.Equal(t, 1, e.sessions(), "the session has expired early")
					time.Sleep(expiryBucket + 4*tick)
					require.Zero(t, e.sessions(), "the session expires late")
				})
			})
		}
	}
}
