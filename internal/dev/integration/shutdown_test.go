package integration

import (
	"cmp"
	"context"
	"net"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quoll"
	app "quoll/client"
	"quoll/internal/server"
	"quoll/log/vfs"
	"quoll/transport"
	"quoll/transport/client"
	"quoll/transport/wire"
)

// shutdown stops server i as planned, and returns how long that took.
func (e *ensemble) shutdown(ctx context.Context, i int) time.Duration {
	began := time.Now()
	assert.NoError(e.t, e.servers[i].Shutdown(ctx))
	e.servers[i] = nil
	return time.Since(began)
}

// lateWriter delays its output, so that requests are in flight while virtual time passes.
type lateWriter struct{ net.Conn }

func (c lateWriter) Write(b []byte) (int, error) {
	time.Sleep(5 * time.Millisecond)
	return c.Conn.Write(b)
}

// application connects a quoll/client to the first of the servers.
func (e *ensemble) application(servers string) *app.Client {
	c, err := app.Connect(e.ctx, servers, app.WithTransport(func(o *client.Options) {
		o.Shuffle = false
		o.Dial = func(ctx context.Context, addr string) (net.Conn, error) {
			nc, err := e.net.Host("client").Dial(ctx, addr)
			return lateWriter{nc}, err
		}
	}))
	require.NoError(e.t, err)
	e.t.Cleanup(func() { _ = c.Close(context.Background()) })
	return c
}

func TestRollingRestartIsInvisibleToGoPrograms(t *testing.T) {
	inEnsemble(t, 3, 1, nil, func(e *ensemble) {
		var created atomic.Int32
		var done atomic.Bool
		var writers sync.WaitGroup
		for i := range e.servers {
			c := e.application(host(i) + ",s1,s2")
			for range 3 {
				writers.Go(func() {
					for !done.Load() {
						_, err := c.Create(e.ctx, "/n", nil, app.Sequential())
						assert.NoError(e.t, err)
						created.Add(1)
					}
				})
			}
		}

		for i := range e.servers {
			time.Sleep(103 * time.Millisecond)
			assert.Less(e.t, e.shutdown(e.ctx, i), 50*time.Millisecond)
			e.start(i)
			e.awaitServing()
		}
		done.Store(true)
		writers.Wait()

		e.converge()
		root, err := e.dial(client.Options{}, 0).Exists(e.ctx, "/")
		require.NoError(e.t, err)
		require.Equal(e.t, created.Load(), root.NumChildren-1)
	})
}

func TestCloseDuringADrainEndsTheSession(t *testing.T) {
	for _, after := range []time.Duration{0, 2 * time.Millisecond} { // before and after the goodbye
		inEnsemble(t, 3, 0, nil, func(e *ensemble) {
			stops, stays := e.follower(), e.leader()
			c := e.application(host(stops) + "," + host(stays))
			_, err := c.Create(e.ctx, "/held", nil, app.Ephemeral())
			require.NoError(e.t, err)

			closed := make(chan error, 1)
			time.AfterFunc(after, func() { closed <- c.Close(e.ctx) })
			time.Sleep(time.Millisecond)
			e.shutdown(e.ctx, stops)
			require.NoError(e.t, <-closed)
			_, err = e.dial(client.Options{}, stays).Exists(e.ctx, "/held")
			require.ErrorIs(e.t, err, wire.NoNode)
		})
	}
}

// Close waits for a server that has no quorum yet, but not for servers that are down.
func TestCloseAfterAGoodbyeIsBounded(t *testing.T) {
	for voters, want := range map[int]time.Duration{1: 0, 2: 2 * time.Second} {
		inEnsemble(t, voters, 0, nil, func(e *ensemble) {
			c := e.application("s1,s2"[:3*voters-1])
			require.NoError(e.t, c.Sync(e.ctx))
			e.net.Block("client", "s2") // until it has lost its quorum, or the session could still move there
			defer time.AfterFunc(100*time.Millisecond, func() { e.net.Unblock("client", "s2") }).Stop()

			began := time.Now()
			e.shutdown(e.ctx, 0)
			require.NoError(e.t, c.Close(e.ctx))
			require.InDelta(e.t, want, time.Since(began), float64(20*time.Millisecond))
		})
	}
}

// distantNetwork delays what a server sends on the connections that it dials.
type distantNetwork struct{ transport.Network }

func (n distantNetwork) Dial(ctx context.Context, addr string) (net.Conn, error) {
	nc, err := n.Network.Dial(ctx, addr)
	return lateWriter{nc}, err
}

// The next leader rejects the writes of a session whose move is not in the log.
func TestLeaderStopsWhileASessionMoves(t *testing.T) {
	for delay := time.Duration(0); delay < 30*time.Millisecond; delay += 3 * time.Millisecond {
		inEnsemble(t, 3, 0, func(c *quoll.Config) { c.Network = distantNetwork{c.Network} }, func(e *ensemble) {
			leader := e.leader()
			var breaks atomic.Int32
			c := e.dial(client.Options{OnEvent: func(event client.Event) {
				if event.State == wire.StateDisconnected {
					breaks.Add(1)
				}
			}}, leader, e.follower())
			time.Sleep(time.Second)

			c.Disconnect()
			time.Sleep(delay)
			e.shutdown(e.ctx, leader)
			e.settle()
			_, err := c.SetData(e.ctx, "/", nil, wire.AnyVersion)
			require.NoError(e.t, err)
			require.EqualValues(e.t, 1, breaks.Load(), delay)
		})
	}
}

// The request for a goodbye is the first to be rejected, but the program must learn the reason.
func TestGoodbyeDoesNotHideMissingCredentials(t *testing.T) {
	inEnsemble(t, 1, 0, func(c *quoll.Config) { c.RequireAuth = []string{"digest"} }, func(e *ensemble) {
		_, err := e.application("s1").Create(e.ctx, "/a", nil)
		require.ErrorIs(e.t, err, wire.SessionClosedNoAuth)
	})
}

func TestShutdownWaitsOnlyAsLongAsItMust(t *testing.T) {
	const never = time.Hour
	for name, c := range map[string]struct {
		voters                   int
		behind                   time.Duration // for which a follower's acks are delayed
		down, stubborn           bool          // that follower has stopped; a client never closes
		deadline, abort, elapsed time.Duration
	}{
		"idle":                     {voters: 3},
		"standalone":               {voters: 1},
		"follower catches up":      {voters: 3, behind: 3900 * time.Millisecond, elapsed: 3900 * time.Millisecond},
		"follower stays behind":    {voters: 3, behind: never, elapsed: 4 * time.Second},
		"follower is not needed":   {voters: 5, behind: never},
		"no quorum without leader": {voters: 3, down: true},
		"client never closes":      {voters: 3, stubborn: true, elapsed: 2 * time.Second},
		"both":                     {voters: 3, behind: never, stubborn: true, elapsed: 6 * time.Second},
		"deadline":                 {voters: 3, behind: never, stubborn: true, deadline: 2 * time.Second, elapsed: time.Second},
		"aborted wait":             {voters: 3, behind: never, stubborn: true, abort: time.Second, elapsed: time.Second},
		"aborted drain":            {voters: 3, stubborn: true, abort: time.Second, elapsed: time.Second},
	} {
		t.Run(name, func(t *testing.T) {
			inEnsemble(t, c.voters, 0, func(cfg *quoll.Config) { cfg.SyncLimit = 50 }, func(e *ensemble) {
				leader, follower := 0, 0
				if c.voters > 1 {
					leader, follower = e.leader(), e.follower()
				}
				if c.down {
					e.stop(follower)
				}
				if c.behind > 0 {
					e.net.Block(host(follower), host(leader))
					defer time.AfterFunc(c.behind, func() { e.net.Unblock(host(follower), host(leader)) }).Stop()
				}
				_, err := e.dial(client.Options{SessionTimeout: time.Minute}, leader).Exists(e.ctx, "/")
				require.NoError(e.t, err)
				if c.stubborn {
					e.net.Block("client", host(leader))
				}

				ctx, cancel := context.WithTimeout(e.ctx, cmp.Or(c.deadline, never))
				defer cancel()
				s := e.servers[leader]
				defer time.AfterFunc(cmp.Or(c.abort, never), func() { crash(s) }).Stop()
				require.InDelta(e.t, c.elapsed, e.shutdown(ctx, leader), float64(20*time.Millisecond))
			})
		})
	}
}

// When all servers stop, clients have nowhere to go while another client prolongs the drain.
func TestStubbornClientCostsOthersNoSession(t *testing.T) {
	const timeout = 800 * time.Millisecond
	for voters, want := range map[int]time.Duration{1: timeout / 8, 3: 2 * time.Second} {
		inEnsemble(t, voters, 0, func(c *quoll.Config) { c.MinSessionTimeout = timeout }, func(e *ensemble) {
			for i := range e.servers {
				_, err := e.dial(client.Options{SessionTimeout: time.Minute}, i).Exists(e.ctx, "/")
				require.NoError(e.t, err)
				e.net.Block("client", host(i))
			}
			o := client.Options{Servers: []string{"s1:2181"}, SessionTimeout: timeout, Dial: e.net.Host("healthy").Dial}
			c, err := client.Dial(e.ctx, o)
			require.NoError(e.t, err)
			defer c.Abandon()
			_, err = c.Create(e.ctx, "/held", nil, nil, wire.Ephemeral)
			require.NoError(e.t, err)

			var all sync.WaitGroup
			for i := range e.servers {
				all.Go(func() { assert.InDelta(e.t, want, e.shutdown(e.ctx, i), float64(20*time.Millisecond)) })
			}
			all.Wait()
			for i := range e.servers {
				e.net.Unblock("client", host(i))
				e.start(i)
			}
			e.awaitServing()
			_, err = e.dial(client.Options{}, 0).Exists(e.ctx, "/held")
			require.NoError(e.t, err)
		})
	}
}

func TestDrainingServerIsNotReady(t *testing.T) {
	inEnsemble(t, 1, 0, withAdmin, func(e *ensemble) {
		_, err := e.dial(client.Options{SessionTimeout: time.Minute}, 0).Exists(e.ctx, "/")
		require.NoError(e.t, err)
		e.net.Block("client", host(0))

		stopped := make(chan error, 1)
		go func() { stopped <- e.servers[0].Shutdown(e.ctx) }()
		time.Sleep(time.Second)
		_, text := e.get(0, "/readyz")
		require.Equal(e.t, "not ready: the server is stopping\n", text)
		require.Empty(e.t, e.status(0).Mode)
		require.NoError(e.t, <-stopped)
	})
}

func TestIdleEnsembleStopsAtOnce(t *testing.T) {
	inEnsemble(t, 3, 0, nil, func(e *ensemble) {
		for range 2 { // the second leader has proposed nothing
			leader := e.leader()
			require.Less(e.t, e.shutdown(e.ctx, leader), 20*time.Millisecond)
			e.start(leader)
			e.settle()
		}
		var all sync.WaitGroup
		for i := range e.servers {
			all.Go(func() { assert.Less(e.t, e.shutdown(e.ctx, i), 20*time.Millisecond) })
		}
		all.Wait()
	})
}

// Only a real socket discards responses when it is closed with unread input.
func TestDrainOnSockets(t *testing.T) {
	k := newKeys(t)
	for _, secured := range []bool{false, true} {
		cfg := quoll.Config{
			DataDir: "/data", FS: vfs.NewMem(), PreAllocSize: 1 << 20,
			ClientAddress: "127.0.0.1:0", MixedClientPort: true, ClientTLS: k.settings("server"),
		}
		start := func() (*server.Server, *client.Client) {
			s, err := server.Start(t.Context(), cfg)
			require.NoError(t, err)
			t.Cleanup(func() { crash(s) })
			o := client.Options{Servers: []string{s.ClientAddr()}, Goodbye: true, SessionTimeout: time.Minute}
			if secured {
				o.TLS = k.client(t, k.settings("client"))
			}
			c, err := client.Dial(t.Context(), o)
			require.NoError(t, err)
			t.Cleanup(c.Abandon)
			return s, c
		}

		s, c := start()
		var created int32
		var pipeline sync.WaitGroup
		var next func(client.Reply)
		busy := make(chan struct{})
		create := wire.CreateRequest{Path: []byte("/n"), Data: make([]byte, 1000), ACL: wire.OpenACL, Flags: wire.PersistentSequential}
		next = func(r client.Reply) {
			if r.Err != nil {
				assert.ErrorIs(t, r.Err, client.ErrNotSent)
				pipeline.Done()
				return
			}
			if created++; created == 500 {
				close(busy)
			}
			c.Do(wire.OpCreate, create.Append, next)
		}
		for range 100 {
			pipeline.Add(1)
			c.Do(wire.OpCreate, create.Append, next)
		}
		<-busy
		require.NoError(t, s.Shutdown(t.Context()))
		pipeline.Wait()

		_, reader := start()
		root, err := reader.Exists(t.Context(), "/")
		require.NoError(t, err)
		require.Equal(t, created, root.NumChildren-1)
	}
}
