package clients

import (
	"fmt"
	"log/slog"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"quoll/internal/memory"
	"quoll/transport/wire"
	"quoll/transport/wire/wiretest"
)

const leakBytes = 200_000 // long paths only make the tests quick

func (c *client) leakedPath(i int) string {
	return fmt.Sprintf("/%x-%d-%s", c.session.SessionID, i, strings.Repeat("x", leakBytes))
}

func (c *client) watch(path string) wire.Code {
	c.write(c.request(wire.OpExists, wiretest.ReadAndWatch(path)))
	return c.code()
}

// leak sets watches until one is refused, and returns their number.
func (c *client) leak() (n int) {
	for c.watch(c.leakedPath(n)) != wire.QuotaExceeded {
		n++
	}
	return n
}

// replay restores the first n leaked watches, and reports whether the connection has survived.
func (c *client) replay(n int) bool {
	for i := 0; i < n && c.connected(); i++ {
		none := []string{}
		r := wire.SetWatchesRequest{Data: none, Exist: none, Child: none, Persistent: []string{c.leakedPath(i)}, PersistentRecursive: none}
		c.write(c.request(wire.OpSetWatches2, r.Append2))
		if c.connected() {
			c.response()
		}
	}
	return c.connected()
}

// responds reports whether a handshake gets a response.
func (r *rig) responds(session wire.ConnectResponse) bool {
	c := r.dial()
	_, _ = c.Write(handshake(session)) // it may have been closed already
	r.settle()
	c.SetReadDeadline(time.Now().Add(time.Millisecond))
	n, _ := c.Read(make([]byte, 1))
	return n > 0
}

func (r *rig) captureLog() *strings.Builder {
	log := new(strings.Builder)
	r.m.refusals.logger = slog.New(slog.NewTextHandler(log, nil))
	return log
}

func TestLargestHolderIsRefusedFirst(t *testing.T) {
	inLimitedRig(t, smallLimit, func(r *rig) {
		leaker, small := r.connectMany(1)[0], r.connect()
		held := leaker.leak() * leakBytes
		require.Greater(r, held, smallLimit*2/3)
		require.Less(r, held, smallLimit*3/4)
		require.Equal(r, wire.QuotaExceeded, leaker.watch("/short"))
		require.Contains(r, r.m.LargestHolder(), leaker.LocalAddr().String())

		require.Equal(r, wire.NoNode, small.watch("/short"))
		require.True(r, r.resume(small.session).replay(10))
		require.Equal(r, wire.NoNode, r.connect().watch("/short"))
		r.reclaimFor(time.Second)
		require.True(r, leaker.connected(), "nobody needs its memory")
		r.requireReleased()
	})
}

// New sessions stop short of the reserve for resuming ones, and evict nobody.
func TestReserveForResumingSessions(t *testing.T) {
	inLimitedRig(t, smallLimit, func(r *rig) {
		log, leaker, old := r.captureLog(), r.connectMany(1)[0], r.connect()
		leaker.leak()
		others := r.m.mem.pool.AvailableForClients(memory.Newcomer)
		r.m.mem.pool.Add(memory.Connections, others)
		require.False(r, r.responds(wire.ConnectResponse{}))
		require.Contains(r, log.String(), `largest="`+leaker.LocalAddr().String())
		require.True(r, r.responds(old.session))
		r.run(time.Second)
		require.True(r, leaker.connected())

		r.m.mem.pool.Add(memory.Connections, r.m.mem.pool.AvailableForClients(memory.Resuming)+connectionBytes)
		require.False(r, r.responds(old.session))
		r.run(time.Second)
		require.False(r, leaker.connected())
		require.True(r, r.responds(old.session))
		require.False(r, r.responds(leaker.session))
	})
}

func TestTreeTakesMemoryBack(t *testing.T) {
	inLimitedRig(t, smallLimit, func(r *rig) {
		leaker, small := r.connectMany(1)[0], r.connect()
		small.watch("/short")
		leaker.leak()
		r.m.mem.pool.Set(memory.Tree, smallLimit/50)
		r.reclaimFor(time.Second)
		require.True(r, leaker.connected())
		r.m.mem.pool.Set(memory.Tree, smallLimit/10)
		r.reclaimFor(time.Second)
		require.False(r, leaker.connected())
		require.True(r, small.connected())
		require.Less(r, r.m.mem.pool.Used(memory.Watches), int64(1<<20))
	})
}

func TestOnlyEvictionsOvertakeRequests(t *testing.T) {
	for evicted, watchesLeft := range map[bool]int{false: 1, true: 0} {
		inLimitedRig(t, smallLimit, func(r *rig) {
			r.connect().watch("/a")
			for range cap(r.m.readers) {
				r.m.readers <- struct{}{}
				defer func() { <-r.m.readers }()
			}
			if evicted {
				r.m.mem.leaving.Add(1)
			}
			go r.m.removeWatches(r.m.table.all()[0].ID, evicted)
			r.settle()
			require.Equal(r, watchesLeft, r.m.Stats().Watches)
		})
	}
}

func TestSessionThatDoesNotFitExpires(t *testing.T) {
	inLimitedRig(t, smallLimit, func(r *rig) {
		r.fillBudget()
		large := r.resume(r.connectMany(1)[0].session)
		require.False(r, large.replay(smallLimit/leakBytes))
		began := time.Now()
		for r.alive(large.session.SessionID) {
			require.False(r, r.responds(large.session))
			require.Less(r, time.Since(began), 2*sessionTimeout)
			r.run(tick)
		}
		require.GreaterOrEqual(r, time.Since(began), sessionTimeout)
		r.run(2 * time.Second)
		require.Zero(r, r.resume(large.session).session.TimeoutMs, "the client learns that it has expired")
		require.Empty(r, r.m.mem.admission.barred)
	})
}

func TestBarredSessionReturnsWhenThereIsRoom(t *testing.T) {
	inLimitedRig(t, smallLimit, func(r *rig) {
		const watches = smallLimit / 3 / leakBytes
		r.fillBudget()
		large := r.resume(r.connectMany(1)[0].session)
		require.False(r, large.replay(watches))
		require.False(r, r.responds(large.session))
		r.m.mem.pool.Set(memory.Tree, 0)
		require.True(r, r.resume(large.session).replay(watches))
	})
}

// What is remembered of replayed watches on missing znodes must not take the memory of sessions.
func TestMissingWatchesAreRememberedOnlyInSpareMemory(t *testing.T) {
	const threshold, watches, watchBytes = smallLimit / 16, 300, 100
	replay := wire.SetWatchesRequest{Data: []string{}, Child: []string{}}
	for i := range watches {
		replay.Exist = append(replay.Exist, fmt.Sprintf("/%035d", i))
	}
	for used, want := range map[int64]int{threshold - 1: watches * watchBytes, threshold: 4 << 10} {
		inLimitedRig(t, smallLimit, func(r *rig) {
			c, pool := r.connect(), r.m.mem.pool
			pool.Set(memory.Connections, used)
			c.call(c.request(wire.OpSetWatches, replay.Append))
			require.InDelta(r, want, pool.Used(memory.Connections)-used, chargeUnit)

			c.write(c.create(replay.Exist[watches-1], nil))
			xid, _ := c.response()
			require.Equal(r, wire.XidNotification, xid, "the watch itself is set")
		})
	}
}

// Without spare memory, only another replay can report a creation that preceded the authentication.
func TestDeniedCreationEndsAConnectionThatAuthenticates(t *testing.T) {
	const watches = 300
	replay := wire.SetWatchesRequest{Data: []string{}, Child: []string{}}
	for i := range watches {
		replay.Exist = append(replay.Exist, fmt.Sprintf("/%035d", i))
	}
	for _, creations := range []int{1, 100} { // a single event, and a burst
		inLimitedRig(t, smallLimit, func(r *rig) {
			c, owner := r.connect(), r.connect()
			r.m.mem.pool.Set(memory.Connections, smallLimit/16)
			c.call(c.request(wire.OpSetWatches, replay.Append))

			owner.call(owner.request(wire.OpAuth, wiretest.Auth("digest", "u:p")))
			owner.call(owner.multi(wire.OpMulti, creations, func(i int) wire.MultiOp {
				acl := []wire.ACL{{Perms: wire.PermAll, Scheme: "auth"}}
				return wire.MultiOp{Op: wire.OpCreate, Path: []byte(replay.Exist[watches-1-i]), ACL: acl}
			}))
			c.ping()
			c.call(c.request(wire.OpAuth, wiretest.Auth("digest", "u:p")))
			r.settle()
			require.False(r, c.connected())
		})
	}
}
