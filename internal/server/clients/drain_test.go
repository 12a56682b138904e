package clients

import (
	"io"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"quoll/transport/wire"
	"quoll/transport/wire/goodbye"
)

// beginDrain starts a drain, and returns the channel that receives its result.
func (r *rig) beginDrain() <-chan int {
	done := make(chan int, 1)
	go func() { done <- r.m.Drain(r.Context()) }()
	r.Cleanup(func() { time.Sleep(2 * drainPoll) }) // the bubble's clock, so that Drain returns
	synctest.Wait()
	return done
}

// send is like write, but runs no turn of the loop.
func (c *client) send(frame []byte) {
	_, err := c.Write(frame)
	require.NoError(c.r, err)
	synctest.Wait()
}

// rest returns what precedes the end of the server's output.
func (c *client) rest() []byte {
	c.SetReadDeadline(time.Now().Add(time.Millisecond))
	b, err := io.ReadAll(c)
	require.NoError(c.r, err)
	return b
}

func (r *rig) exists(path string) bool {
	_, found := r.replica.Tree().Lookup([]byte(path))
	return found
}

func TestDrainRespondsToAcceptedRequestsOnly(t *testing.T) {
	for _, asks := range []bool{false, true} {
		inRig(t, func(r *rig) {
			c, end := r.connect(), []byte{}
			if asks {
				c.call(c.request(wire.OpAuth, (&wire.AuthRequest{Scheme: "digest", Auth: []byte("a:b")}).Append))
				c.call(goodbye.AppendRequest(nil))
				end = goodbye.Append(nil)
			}
			c.send(c.create("/accepted", nil))
			c.send(c.read(wire.OpExists, "/accepted"))
			done := r.beginDrain()
			c.write(c.create("/late", nil))

			c.response()
			c.response()
			require.Equal(r, end, c.rest())
			c.write(c.create("/later", make([]byte, 1<<19))) // more than the network buffers
			r.run(sessionTimeout / 2)
			require.False(r, r.exists("/late") || r.exists("/later"))
			require.True(r, c.connected(), "the client closes first")
			require.Empty(r, done)

			c.Close()
			require.Zero(r, <-done)
			require.True(r, r.alive(c.session.SessionID))
		})
	}
}

func TestNoGoodbyeAfterDrainTimeout(t *testing.T) {
	inRig(t, func(r *rig) {
		c := r.connect()
		c.call(goodbye.AppendRequest(nil))
		c.send(c.create("/slow", nil))
		r.beginDrain()

		time.Sleep(sessionTimeout/8 - time.Millisecond)
		require.True(r, c.connected())
		time.Sleep(2 * time.Millisecond)
		r.settle()
		require.False(r, c.connected())
		require.Empty(r, c.rest())
	})
}

func TestDrainAwaitsTheFirstRequestOfANewConnection(t *testing.T) {
	inRig(t, func(r *rig) {
		old := r.connect()
		r.run(negotiationTime)
		silent, asking := r.connect(), r.dial()
		asking.send(handshake(wire.ConnectResponse{}))
		r.beginDrain()
		require.Empty(r, old.rest())
		time.Sleep(negotiationTime / 2) // a slow commit does not count
		r.settle()
		asking.frame()

		time.Sleep(negotiationTime - 2*time.Millisecond)
		asking.call(goodbye.AppendRequest(nil))
		require.Equal(r, goodbye.Append(nil), asking.rest())
		require.Empty(r, silent.rest())
	})
}

func TestDrainRejectsConnectionsWithoutASession(t *testing.T) {
	inRig(t, func(r *rig) {
		silent, joining := r.dial(), r.dial()
		joining.send(handshake(wire.ConnectResponse{}))
		done := r.beginDrain()
		require.Empty(r, silent.rest())
		require.Zero(r, <-done)
		r.settle()
		require.Empty(r, joining.rest())
		_, err := r.network.Host("127.0.0.2").Dial(r.Context(), "127.0.0.1:2181")
		require.Error(r, err)
	})
}

func TestDrainEndsWithoutALeader(t *testing.T) {
	inRig(t, func(r *rig) {
		r.connect().ping()
		done := r.beginDrain()
		r.m.gate.Set(false)
		time.Sleep(leaderlessTime - 2*drainPoll)
		require.Empty(r, done)
		time.Sleep(4 * drainPoll)
		require.Len(r, done, 1)
	})
}
