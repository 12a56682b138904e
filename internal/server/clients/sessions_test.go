package clients

import (
	"io"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"quoll/replica"
	"quoll/transport/wire"
	"quoll/tree"
)

func TestSessionHasOneLiveConnection(t *testing.T) {
	inRig(t, func(r *rig) {
		c := r.connect()
		for range 3 {
			next := r.resume(c.session)
			require.Equal(r, c.session.SessionID, next.session.SessionID)
			require.False(r, c.connected())
			require.Len(r, r.m.Connections(), 1)
			next.ping()
			c = next
		}
		intruder := r.resume(wire.ConnectResponse{SessionID: c.session.SessionID, Password: make([]byte, wire.PasswordSize)})
		require.Zero(r, intruder.session.SessionID)
		require.True(r, c.connected(), "a wrong password evicts nobody")
	})
}

// The old connection's reader has already taken a write from its socket when the session moves.
func TestOldRequestsNeverFollowNewOnes(t *testing.T) {
	inRig(t, func(r *rig) {
		old := r.connect()
		old.call(old.create("/a", nil))
		descheduled := make(chan struct{})
		old.server.afterRead.Store(new(func() { <-descheduled }))
		old.write(old.set("/a", "old"))

		c := r.resume(old.session)
		c.call(c.set("/a", "new"))
		close(descheduled)
		synctest.Wait()
		require.Zero(r, r.m.writable.Used(), "the write must not even reach the loop")
		r.settle()
		require.Equal(r, "new", c.get("/a"))
	})
}

func TestConnectionEndsWithItsSession(t *testing.T) {
	inRig(t, func(r *rig) {
		c, other := r.connect(), r.connect()
		r.loop.Closed(c.session.SessionID)
		r.loop.Flush()
		r.settle()
		require.False(r, c.connected())
		require.True(r, other.connected())
	})
}

// A client must not be able to get a response from a session that has expired.
func TestIdleClientIsDisconnectedBeforeItExpires(t *testing.T) {
	inRig(t, func(r *rig) {
		c, start := r.connect(), time.Now()
		for c.connected() {
			r.run(tick)
			require.True(r, r.alive(c.session.SessionID))
		}
		require.Greater(r, time.Since(start), sessionTimeout*9/10)
		r.run(sessionTimeout)
		require.False(r, r.alive(c.session.SessionID))
	})
}

func TestLastPingOfAClosedConnectionIsReported(t *testing.T) {
	inRig(t, func(r *rig) {
		c := r.connect()
		r.run(sessionTimeout * 3 / 4)
		c.ping()
		c.Close()
		r.settle()
		r.run(sessionTimeout - tick)
		require.True(r, r.alive(c.session.SessionID))
	})
}

func TestLastPingBeforeTheServerEndsAConnectionIsReported(t *testing.T) {
	for name, gone := range map[string]bool{"gone by the next report": true, "still closing": false} {
		t.Run(name, func(t *testing.T) {
			inRig(t, func(r *rig) {
				c := r.connect()
				r.run(sessionTimeout * 3 / 4)
				c.ping()
				held := r.m.table.bySession(c.session.SessionID)
				held.mu.Lock()
				held.End(refusedIdleSession)
				held.mu.Unlock()
				if gone {
					c.Close()
				}
				r.settle()
				r.run(sessionTimeout - tick)
				require.True(r, r.alive(c.session.SessionID))
				r.run(sessionTimeout / 2)
				require.False(r, r.alive(c.session.SessionID))
			})
		})
	}
}

func TestThrottledClientCountsAsAliveOnlyWhileItWaits(t *testing.T) {
	inRig(t, func(r *rig) {
		c := r.connect()
		r.run(sessionTimeout * 3 / 4)
		r.m.writable.Add(RequestBytes)
		c.write(c.create("/a", nil))
		r.run(sessionTimeout - tick)
		require.True(r, c.connected())
		require.True(r, r.alive(c.session.SessionID))
		_, created := r.replica.Tree().Lookup([]byte("/a"))
		require.False(r, created, "the write is still held back")

		r.m.writable.Add(-RequestBytes)
		r.settle()
		c.response()
		r.run(2 * sessionTimeout)
		require.False(r, c.connected())
		require.False(r, r.alive(c.session.SessionID))
	})
}

// While the process is paused, time passes without ticks. The lease runs on that time, because
// other servers may have moved on. Sessions do not.
func TestPauseEndsTheLeaseButNoSession(t *testing.T) {
	inRig(t, func(r *rig) {
		c, asking := r.connect(), r.connect()
		r.run(tick)
		time.Sleep(time.Hour)

		late := r.dial()
		late.write(handshake(wire.ConnectResponse{}))
		require.False(r, late.connected())
		require.Equal(r, 2, r.replica.Tree().SessionCount())
		asking.write(asking.read(wire.OpGetData, "/"))
		asking.SetReadDeadline(time.Time{})
		_, err := asking.Read(make([]byte, 1))
		require.ErrorIs(r, err, io.EOF, "no response without a lease")
		r.run(tick)
		require.False(r, c.connected())

		r.run(time.Second)
		require.Equal(r, c.session.SessionID, r.resume(c.session).session.SessionID)
	})
}

// The process is paused between a handshake and its commit, and the loop wakes before any timer.
func TestHandshakeIsNotConfirmedAfterTheLease(t *testing.T) {
	inRig(t, func(r *rig) {
		c := r.dial()
		_, err := c.Write(handshake(wire.ConnectResponse{}))
		require.NoError(r, err)
		synctest.Wait()
		r.m.started = r.m.started.Add(-time.Hour)
		r.settle()
		require.Equal(r, 1, r.replica.Tree().SessionCount())
		require.False(r, c.connected())
		response, _ := io.ReadAll(c)
		require.Empty(r, response)
	})
}

func TestClientsAreDisconnectedBeforeASnapshotIsInstalled(t *testing.T) {
	inRig(t, func(r *rig) {
		old, received := r.replica.Tree(), tree.New(tree.Options{})
		var atClose []*tree.Tree
		for _, c := range []*client{r.connect(), r.dial()} {
			c.server.onClose.Store(new(func() { atClose = append(atClose, r.replica.Tree()) }))
		}
		r.loop.Install(received)
		require.Same(r, received, r.replica.Tree())
		require.Len(r, atClose, 2)
		for _, seen := range atClose {
			require.Same(r, old, seen)
		}
	})
}

func TestClosedConnectionFreesItsSlot(t *testing.T) {
	inRig(t, func(r *rig) {
		var c *client
		for range r.m.limits.MaxClientCnxns {
			c = r.connect()
		}
		require.False(r, r.dial().connected())
		c.Close()
		r.settle()
		r.connect().ping()
	})
}

// A read-only session has no leader to expire it, so the server closes it when it is idle.
func TestIdleReaderIsClosed(t *testing.T) {
	inRig(t, func(r *rig) {
		client := r.connect()
		c := r.m.table.bySession(client.session.SessionID)
		c.mu.Lock()
		c.ReadOnly = true
		c.mu.Unlock()
		r.loop.closeIdleReaders()
		require.True(r, client.connected())
		for range 2 * sessionTimeout / tick {
			r.replica.Tick(&r.act)
			r.loop.closeIdleReaders()
		}
		synctest.Wait()
		require.False(r, client.connected())
	})
}

// A later write completes a pending sync, although the loop has not responded to it.
func TestWriteCompletesSync(t *testing.T) {
	inRig(t, func(r *rig) {
		c := r.connect()
		_, err := c.Write(c.read(wire.OpSync, "/"))
		require.NoError(r, err)
		synctest.Wait()
		r.loop.Before(replica.Ticket{Conn: r.m.table.bySession(c.session.SessionID).ID, Seq: 100})
		r.loop.Flush()
		xid, _ := c.response()
		require.Equal(r, c.xid, xid)
	})
}
