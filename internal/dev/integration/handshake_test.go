package integration

import (
	"bytes"
	"io"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"quoll"
	"quoll/log/vfs"
	"quoll/transport/client"
	"quoll/transport/wire"
	"quoll/tree"
)

func TestHandshakeLengths(t *testing.T) {
	inEnsemble(t, 1, 0, nil, func(e *ensemble) {
		old, now := e.raw(0), e.raw(0)
		r := wire.ConnectRequest{TimeoutMs: 5000, Password: make([]byte, 16)}
		old.send(frame(r.Append(nil)))
		require.Len(t, old.next(), 36, "a client that does not know readOnly gets no byte more")
		r.HasReadOnly, r.ReadOnly = true, true
		now.send(frame(r.Append(nil)))
		response := now.next()
		require.Len(t, response, 37)
		require.Zero(t, response[36], "not an echo: this is no read-only server")

		bare := e.raw(0)
		require.NotZero(t, bare.greet(wire.ConnectRequest{Version: 7, TimeoutMs: 5000}).SessionID, "no password is needed to be new")
		require.Len(t, bare.password, 16)
		require.NotEqual(t, make([]byte, 16), bare.password)
	})
}

func TestSessionTimeoutIsClamped(t *testing.T) {
	limits := func(c *quoll.Config) { c.MinSessionTimeout, c.MaxSessionTimeout = 500*time.Millisecond, 7*time.Second }
	inEnsemble(t, 1, 0, limits, func(e *ensemble) {
		for asked, given := range map[int32]int32{0: 500, -1: 500, 499: 500, 501: 501, 7000: 7000, 7001: 7000, 1<<31 - 1: 7000} {
			c := e.raw(0)
			require.Equal(t, given, c.greet(wire.ConnectRequest{TimeoutMs: asked, HasReadOnly: true}).TimeoutMs, "asked for %d", asked)
			c.timeoutMs = 1 << 30
			require.Equal(t, given, e.resume(0, c).timeoutMs, "a session that goes on gets no longer time-out than it was opened with")
			c.timeoutMs = 600
			require.Equal(t, min(given, 600), e.resume(0, c).timeoutMs, "but a shorter one")
		}
	})
}

// refused demands that the server says "expired" in the only way that clients understand.
func refused(c *rawConn, r wire.ConnectRequest) {
	c.t.Helper()
	resp := c.greet(r)
	require.Zero(c.t, resp.TimeoutMs)
	require.Zero(c.t, resp.SessionID)
	require.Equal(c.t, make([]byte, 16), resp.Password)
	require.Equal(c.t, r.HasReadOnly, resp.HasReadOnly)
	c.ends()
}

func TestHandshakeRefusals(t *testing.T) {
	inEnsemble(t, 1, 0, nil, func(e *ensemble) {
		c := e.session(0)
		zxid := c.call(1, wire.OpCreate, create("/a", "", wire.Persistent)).Zxid
		ours := wire.ConnectRequest{TimeoutMs: 5000, SessionID: c.session, Password: c.password}

		t.Log("a session that is not known, a password that is wrong: expired")
		unknown := ours
		unknown.SessionID++
		refused(e.raw(0), unknown)
		unknown.HasReadOnly = true
		refused(e.raw(0), unknown)
		for _, password := range [][]byte{nil, {}, make([]byte, 16), c.password[:15], append(bytes.Clone(c.password), 0)} {
			wrong := ours
			wrong.Password = password
			refused(e.raw(0), wrong)
		}
		c.rests() // whoever knew the id only has not disturbed it

		t.Log("a client that has seen more than this server: not a word, it must try another")
		for _, seen := range []int64{zxid + 1, 1 << 62} {
			for _, r := range []wire.ConnectRequest{ours, {TimeoutMs: 5000}} {
				r.LastZxidSeen = seen
				ahead := e.raw(0)
				ahead.send(frame(r.Append(nil)))
				ahead.ends()
			}
		}
		c.rests()
		for _, seen := range []int64{zxid, 0, -1} { // nonsense, but not the future
			require.NotZero(t, e.raw(0).greet(wire.ConnectRequest{TimeoutMs: 5000, LastZxidSeen: seen}).SessionID)
		}

		t.Log("what is no ConnectRequest")
		whole := ours.Append(nil)
		for _, n := range []int{1, 4, 27, 28, len(whole) - 1} {
			short := e.raw(0)
			short.send(frame(whole[:n]))
			short.ends("a ConnectRequest of %d bytes", n)
		}

		t.Log("the session goes on elsewhere: the newest connection wins")
		d := e.resume(0, c)
		require.Equal(t, c.session, d.session)
		require.Equal(t, c.password, d.password)
		c.ends()
		d.rests()
	})
}

func TestSilentConnectionIsClosed(t *testing.T) {
	inEnsemble(t, 1, 0, nil, func(e *ensemble) {
		start := time.Now()
		c := e.raw(0)
		c.send([]byte{0, 0})
		c.ends()
		require.Equal(t, 10*time.Second, time.Since(start))
	})
}

func TestConnectionLimits(t *testing.T) {
	limits := func(c *quoll.Config) { c.MaxClientCnxns = 3; fromLoopback(c) }
	inEnsemble(t, 1, 0, limits, func(e *ensemble) {
		var all []*rawConn
		for range 3 {
			all = append(all, e.session(0))
		}
		e.raw(0).ends("a fourth from the same address is taken and closed")
		all[0].nc.Close()
		e.await("the place to be free", func() bool { return e.status(0).Connections == 2 })
		e.session(0).rests()
		require.EqualValues(t, 1, e.status(0).Dropped)
	})
}

func TestHandshakeWithoutAQuorum(t *testing.T) {
	inEnsemble(t, 3, 0, nil, func(e *ensemble) {
		left := e.follower()
		there := e.session(left)
		joining := e.raw(left)
		for i := range e.servers {
			if i != left {
				e.net.Partition(host(left), host(i))
			}
		}
		t.Log("the server does not know yet that it is alone: the handshake waits, until it does and for an election's time")
		start := time.Now()
		r := wire.ConnectRequest{TimeoutMs: 40_000}
		joining.send(frame(r.Append(nil)))
		e.await("the server to be alone", func() bool { return !e.status(left).Serving })
		alone := time.Since(start)
		joining.ends()
		require.LessOrEqual(t, time.Since(start), alone+time.Second)

		t.Log("not serving: a new connection is closed without a word")
		c := e.raw(left)
		c.send(frame(r.Append(nil)))
		c.ends()
		t.Log("one that has a session is let go long before that is over, and goes on with it elsewhere")
		there.ends()
		require.LessOrEqual(t, time.Since(start), alone+time.Second)
		e.resume(e.leader(), there).rests()
		for i := range e.servers {
			if i != left {
				e.net.Heal(host(left), host(i))
			}
		}
		e.awaitServing()
		e.session(left).rests()
	})
}

// A session that is served elsewhere may still be read on the old connection. Its first write ends
// that, without a word: any would be taken for the session's (R27, ZOOKEEPER-710).
func TestMovedSession(t *testing.T) {
	inEnsemble(t, 3, 0, nil, func(e *ensemble) {
		for from := range e.servers {
			to := (from + 1) % len(e.servers)
			old := e.session(from)
			old.requireOK(1, wire.OpCreate, create("/e-", "", wire.EphemeralSequential))
			e.converge()
			now := e.resume(to, old)
			require.Equal(t, old.session, now.session)
			now.requireOK(1, wire.OpSetData, setData("/", "now", -1))
			old.requireOK(2, wire.OpGetData, plain("/"))
			old.send(request(3, wire.OpGetData, plain("/")), request(4, wire.OpSetData, setData("/", "old", -1)), request(5, wire.OpGetData, plain("/")))
			require.EqualValues(t, 3, old.reply().Xid)
			old.ends("moved from %d to %d", from, to)
			data, _ := dataOf(t, now.requireOK(2, wire.OpGetData, plain("/")))
			require.Equal(t, "now", data)
			require.Len(t, stringsOf(t, now.requireOK(3, wire.OpGetEphemerals, onPath("/"))), 1)
			back := e.resume(from, now)
			back.requireOK(1, wire.OpSetData, setData("/", "back", -1))
			now.send(request(4, wire.OpMulti, multi(wire.MultiOp{Op: wire.OpCheck, Path: []byte("/"), Version: -1})))
			now.ends("moved back")
			back.requireOK(2, wire.OpCloseSession, nil)
			back.ends()
		}
	})
}

// A leader whose own disk is slower than those of the others has not applied yet what they have. A
// session that it does not know for this reason is not expired.
func TestSessionMovesWhileTheLeaderIsBehind(t *testing.T) {
	var full [4]atomic.Bool
	wrap := func(c *quoll.Config) { c.FS = vfs.NewFault(c.FS, vfs.FullWhile(full[c.MyID].Load)) }
	for _, repaired := range []bool{false, true} {
		inEnsemble(t, 3, 0, wrap, func(e *ensemble) {
			leader := e.leader()
			a, b := (leader+1)%3, (leader+2)%3
			for _, to := range []int{b, leader} {
				full[leader+1].Store(true)
				c := e.session(a)
				c.requireOK(1, wire.OpCreate, create("/e-", "", wire.EphemeralSequential))
				d := e.raw(to)
				d.send(frame((&wire.ConnectRequest{TimeoutMs: 5000, SessionID: c.session, Password: c.password}).Append(nil)))
				synctest.Wait()
				if repaired || to == leader {
					full[leader+1].Store(false)
				}
				answer, err := d.read()
				full[leader+1].Store(false)
				if err == nil {
					require.Equal(t, c.session, d.took(answer).SessionID)
					// A sync waits until the move is logged. If the server has hung up, the read says so.
					_, _ = d.nc.Write(request(1, wire.OpSync, onPath("/")))
					if _, err = d.read(); err != nil {
						e.awaitServing()
						require.NotEqual(t, leader, e.leader(), "only a new leader can miss the move")
					}
				}
				if err != nil { // the leader gave up first, so the client must connect again
					require.ErrorIs(t, err, io.EOF)
					e.awaitServing()
					d = e.resume(to, c)
					require.Equal(t, c.session, d.session)
				}
				d.requireOK(2, wire.OpCloseSession, nil)
				e.awaitServing()
				if e.leader() != leader { // it gave up, with its disk full for so long
					break
				}
			}
		})
	}
}

// A connection without a session is kept for HandshakeTimeout.
func TestHandshakeTimeout(t *testing.T) {
	short := func(c *quoll.Config) { c.HandshakeTimeout = 1500 * time.Millisecond }
	inEnsemble(t, 1, 0, short, func(e *ensemble) {
		began, silent, served := time.Now(), e.raw(0), e.session(0)
		silent.ends()
		require.Equal(t, 1500*time.Millisecond, time.Since(began).Truncate(10*time.Millisecond))
		time.Sleep(time.Second) // in the bubble
		served.call(1, wire.OpCreate, create("/a", "", wire.Persistent))
	})
}

// Without a lower limit, the least that a client gets is one millisecond.
func TestNoMinSessionTimeout(t *testing.T) {
	inEnsemble(t, 1, 0, func(c *quoll.Config) { c.MinSessionTimeout = -1 }, func(e *ensemble) {
		for asked, given := range map[int32]int32{100: 100, 0: 1, -1: 1} {
			require.Equal(t, given, e.raw(0).greet(wire.ConnectRequest{TimeoutMs: asked}).TimeoutMs)
		}
	})
}

// The membership has the version that ZooKeeper gives it, and the time at which the server read it.
func TestStatOfMembership(t *testing.T) {
	inEnsemble(t, 3, 0, nil, func(e *ensemble) {
		_, stat, err := e.dial(client.Options{}, 0).Data(e.ctx, "/zookeeper/config")
		require.NoError(t, err)
		require.EqualValues(t, -1, stat.Version)
		require.Less(t, time.Since(time.UnixMilli(stat.Mtime)), time.Hour)
	})
}

// Of a server that stands alone, clients see no membership: nothing was ever written there, whatever they ask.
func TestStatOfNoMembership(t *testing.T) {
	inEnsemble(t, 1, 0, withSuper, func(e *ensemble) {
		const path = "/zookeeper/config"
		c := e.session(0)
		data, stat := dataOf(t, c.requireOK(1, wire.OpGetData, plain(path)))
		require.Empty(t, data)
		require.Equal(t, wire.Stat{Aversion: -1}, stat)

		watches := wire.SetWatchesRequest{Data: []string{path}, Exist: []string{}, Child: []string{}}
		c.requireOK(wire.XidSetWatches, wire.OpSetWatches, watches.Append) // no event comes first
	})
}

// The reply to a setACL shows of the membership what a read shows.
func TestStatOfMembershipInSetACL(t *testing.T) {
	for _, size := range []int{1, 3} {
		inEnsemble(t, size, 0, withSuper, func(e *ensemble) {
			c := e.session(0)
			c.requireOK(wire.XidAuth, wire.OpAuth, auth("digest", "super:test"))
			r := wire.SetACLRequest{Path: []byte("/zookeeper/config"), ACL: wire.OpenACL, Version: -1}
			told := c.requireOK(1, wire.OpSetACL, r.Append)
			require.Equal(t, c.requireOK(2, wire.OpExists, plain("/zookeeper/config")), told)
		})
	}
}

func withSuper(c *quoll.Config) { c.SuperDigest = tree.GenerateDigest("", "super:test") }

// While there is a leader, a client waits for its session as long as its time-out.
func TestHandshakeWaitsForSlowDisks(t *testing.T) {
	syncs := new(slowSyncs)
	adjust := func(c *quoll.Config) { c.SyncLimit, c.FS = 300, &slowDisk{FS: c.FS, syncs: syncs, id: c.MyID} }
	inEnsemble(t, 3, 0, adjust, func(e *ensemble) {
		e.settle()
		syncs.hold()
		time.AfterFunc(4*time.Second, syncs.release)
		e.session(e.follower()).requireOK(1, wire.OpGetData, plain("/"))
	})
}
