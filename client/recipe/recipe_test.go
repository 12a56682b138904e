package recipe_test

import (
	"bytes"
	"context"
	"fmt"
	"iter"
	"log/slog"
	"maps"
	"math"
	"math/rand/v2"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quoll/client"
	"quoll/client/internal/clienttest"
	"quoll/client/recipe"
	"quoll/transport/wire"
)

func TestOneReleaseWakesOneWaiter(t *testing.T) {
	for name, newLock := range exclusive {
		t.Run(name, func(t *testing.T) {
			clienttest.Simulate(t, 1, func(t *testing.T, w *world) {
				c, _ := w.Connect()
				held := must(newLock(c)(t.Context()))
				var waiters []*waiter
				var links []*clienttest.Link
				for range 8 {
					own, link := w.Connect()
					waiters, links = append(waiters, enqueue(t, w, c, newLock(own))), append(links, link)
				}
				// A semaphore's new holder also passes the mutex on, which the next waiter then holds.
				woken := 1
				if name == "semaphore" {
					woken = 2
				}
				for i, a := range waiters {
					for _, link := range links {
						link.Events.Store(0)
						link.Requests.Store(0)
					}
					require.NoError(t, held.Release(t.Context()))
					held = must(a.result())
					w.Settle()
					for j, link := range links[i:] {
						if j < woken {
							require.EqualValues(t, 1, link.Events.Load())
						} else {
							require.Zero(t, link.Events.Load()+link.Requests.Load())
						}
					}
				}
			})
		})
	}
}

// An uncontended Lock sends the create and the listing together, and Release sends one delete.
func TestUncontendedLockTakesOneRoundTrip(t *testing.T) {
	clienttest.Simulate(t, 1, func(t *testing.T, w *world) {
		c, link := w.Connect()
		must(c.Create(t.Context(), "/p", nil))
		var ops []wire.Op
		listed := make(chan struct{})
		link.Intercept(func(r *request) {
			if ops = append(ops, r.Op); len(ops) == 1 {
				r.OnReply = func() bool { <-listed; return true }
			} else if len(ops) == 2 {
				close(listed)
			}
		})
		require.NoError(t, must(begin(t.Context(), w, recipe.NewMutex(c, "/p").Lock).result()).Release(t.Context()))
		require.Equal(t, []wire.Op{wire.OpCreate2, wire.OpGetChildren2, wire.OpDelete}, ops)
	})
}

// Under random lost replies, outages and timeouts, valid leases stay within the limit, exclusive
// tokens increase, and no znode remains.
func TestRandomFaults(t *testing.T) {
	for _, limit := range []int{1, 3} {
		clienttest.Simulate(t, 1, func(t *testing.T, w *world) {
			var mu sync.Mutex
			holders, token, acquired := map[*recipe.Lease]bool{}, int64(0), 0
			var workers sync.WaitGroup
			for seed := range uint64(6) {
				c, link := w.Connect()
				lock := recipe.NewMutex(c, "/p").Lock
				if limit > 1 {
					lock = recipe.NewSemaphore(c, "/p", limit).Acquire
				}
				var requests atomic.Uint64
				link.Intercept(func(r *request) {
					switch rand.New(rand.NewPCG(seed, requests.Add(1))).IntN(100) {
					case 0, 1, 2, 3:
						loseReply(r)
					case 4:
						link.Down()
						time.AfterFunc(time.Duration(requests.Load()%15)*time.Second, link.Up)
					}
				})
				workers.Go(func() {
					random := rand.New(rand.NewPCG(seed, 0))
					for range 30 {
						ctx, cancel := context.WithTimeout(t.Context(), time.Duration(random.IntN(20000))*time.Millisecond)
						lease, err := lock(ctx)
						if cancel(); err != nil {
							assert.ErrorIs(t, err, context.DeadlineExceeded)
							continue
						}
						mu.Lock()
						holders[lease] = true
						maps.DeleteFunc(holders, func(l *recipe.Lease, _ bool) bool { return l.Context().Err() != nil })
						assert.LessOrEqual(t, len(holders), limit)
						assert.True(t, limit > 1 || lease.Token() > token)
						token, acquired = lease.Token(), acquired+1
						mu.Unlock()
						time.Sleep(time.Duration(random.IntN(1500)) * time.Millisecond)
						lease.Release(t.Context())
					}
					link.Intercept(nil)
				})
			}
			workers.Wait()
			require.Greater(t, acquired, 30)
			c, _ := w.Connect()
			w.Until("no znode remains", func() bool { return len(ephemerals(c, "/")) == 0 })
		})
	}
}

func TestTry(t *testing.T) {
	clienttest.Run(t, func(t *testing.T, w *world) {
		ctx := t.Context()
		c, _ := w.Connect()
		m, s := recipe.NewRWMutex(c, "/p"), recipe.NewSemaphore(c, "/s", 4)
		must(m.TryRLock(ctx))
		must(m.TryRLock(ctx))
		var all []*waiter
		for range 4 { // all succeed although they meet at the semaphore's mutex
			all = append(all, begin(ctx, w, s.TryAcquire))
		}
		for _, a := range all {
			must(a.result())
		}
		for _, try := range []acquire{m.TryLock, recipe.NewMutex(c, "/p").TryLock, s.TryAcquire} {
			_, err := try(ctx)
			require.ErrorIs(t, err, recipe.ErrLocked)
		}
		w.Until("only the holders remain", func() bool { return len(ephemerals(c, "/")) == 6 })
	})
}

func TestLeaseEnds(t *testing.T) {
	clienttest.Simulate(t, 1, func(t *testing.T, w *world) {
		ctx := t.Context()
		c, link := w.Connect()
		m := recipe.NewMutex(c, "/p")

		deleted := must(m.Lock(ctx))
		require.NoError(t, c.Delete(ctx, deleted.Path(), client.AnyVersion))
		<-deleted.Context().Done()
		require.ErrorIs(t, context.Cause(deleted.Context()), recipe.ErrLost)

		// The session survives this outage, but the lease does not. Its znode stays until Release.
		doubted, session := must(m.Lock(ctx)), c.SessionID()
		link.Down()
		<-doubted.Context().Done()
		link.Up()
		next := enqueue(t, w, c, m.Lock)
		require.ErrorIs(t, doubted.Release(ctx), recipe.ErrLost)
		last := must(next.result())
		require.NoError(t, last.Context().Err())
		require.Equal(t, session, c.SessionID())

		link.Once(wire.OpCloseSession, func(*request) { assert.Error(t, last.Context().Err(), "canceled before the lock is free") })
		waiting := enqueue(t, w, c, m.Lock)
		require.NoError(t, c.Close(ctx))
		require.ErrorIs(t, last.Release(ctx), client.ErrClosed)
		_, err := waiting.result()
		require.ErrorIs(t, err, client.ErrClosed)
	})
}

func TestLayouts(t *testing.T) {
	const uuid, hex = `_c_[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}-`, `[0-9a-f]{32}`
	clienttest.Run(t, func(t *testing.T, w *world) {
		ctx := t.Context()
		var log bytes.Buffer
		c, _ := w.Connect(client.WithLogger(slog.New(slog.NewTextHandler(&log, nil))))
		for name, want := range map[string][2]string{
			"mutex":     {uuid + `lock-\d{10}`, hex + `__lock__\d{10}`},
			"writer":    {uuid + `__WRIT__\d{10}`, hex + `__lock__\d{10}`},
			"election":  {uuid + `latch-\d{10}`, hex + `__lock__\d{10}`},
			"semaphore": {`leases/` + uuid + `lease-\d{10}`, hex},
		} {
			for i, opts := range [][]recipe.Option{nil, {recipe.WithKazooLayout()}} {
				lease := must(exclusive[name](c, append(opts, recipe.WithData([]byte("id")))...)(ctx))
				require.Regexp(t, "^/p/"+want[i]+"$", lease.Path())
				data, _, _ := c.Get(ctx, lease.Path())
				require.Equal(t, "id", string(data))
				require.NoError(t, lease.Release(ctx))
				require.NoError(t, c.DeleteAll(ctx, "/p"))
			}
		}
		// This package's contenders wait for each other, whatever their roles.
		reader := must(recipe.NewRWMutex(c, "/p").RLock(ctx))
		_, busy := recipe.NewMutex(c, "/p").TryLock(ctx)
		require.ErrorIs(t, busy, recipe.ErrLocked)
		require.NoError(t, reader.Release(ctx))
		require.Empty(t, log.String())

		// A contender in any layout blocks, and is reported once.
		m := recipe.NewMutex(c, "/p")
		for _, foreign := range []string{"_c_1-lock-", "1__lock__", "1__rlock__", "_c_1-latch-", "_c_1-__READ__", "_c_1-__WRIT__"} {
			p := must(c.Create(ctx, "/p/"+foreign, nil, client.Sequential(), client.Parents()))
			_, err := m.TryLock(ctx)
			require.ErrorIs(t, err, recipe.ErrLocked, foreign)
			require.NoError(t, c.Delete(ctx, p, 0))
		}
		require.Equal(t, 1, strings.Count(log.String(), "different layout"))
		require.Contains(t, log.String(), "1__lock__")
	})
}

func TestBadArguments(t *testing.T) {
	clienttest.Run(t, func(t *testing.T, w *world) {
		ctx := t.Context()
		c, _ := w.Connect()
		must(recipe.NewSemaphore(c, "/s", 2, recipe.WithKazooLayout()).Acquire(ctx))
		must(c.Create(ctx, "/closed", nil, client.Permit(client.ACL{Perms: wire.PermCreate | wire.PermDelete, Scheme: "world", ID: "anyone"})))
		for want, f := range map[string]acquire{
			"invalid path":      recipe.NewMutex(c, "p").Lock,
			`path "s/"`:         recipe.NewSemaphore(c, "s/", 1).Acquire,
			"at least 1":        recipe.NewSemaphore(c, "/s", 0).Acquire,
			`limit "2", not 3`:  recipe.NewSemaphore(c, "/s", 3, recipe.WithKazooLayout()).Acquire,
			"limit is 1000000":  recipe.NewMutex(c, "/p", recipe.WithData(make([]byte, 1<<20))).Lock,
			"/closed: not auth": recipe.NewMutex(c, "/closed").Lock,
		} {
			_, err := f(ctx)
			require.ErrorContains(t, err, want)
		}
		w.Until("no znode remains", func() bool { return c.Delete(ctx, "/closed", 0) == nil })
		_, err := recipe.NewGroup(c, "/g").Join(ctx, "../x", nil)
		require.ErrorContains(t, err, "without slashes")
	})
}

func TestObserveLeader(t *testing.T) {
	clienttest.Run(t, func(t *testing.T, w *world) {
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		c, _ := w.Connect()
		e := recipe.NewElection(c, "/p")
		_, err := e.Leader(ctx)
		require.ErrorIs(t, err, recipe.ErrNoLeader)
		next, stop := iter.Pull2(e.Observe(ctx))
		defer stop()
		expect := func(want recipe.Leader, wantErr error) {
			leader, failure, _ := next()
			require.ErrorIs(t, failure, wantErr)
			require.Equal(t, want, leader)
		}
		expect(recipe.Leader{}, nil)
		first := must(e.Campaign(ctx, "a"))
		expect(recipe.Leader{ID: "a", Token: first.Token()}, nil)
		second := enqueue(t, w, c, func(ctx context.Context) (*recipe.Lease, error) { return e.Campaign(ctx, "b") })
		require.NoError(t, first.Release(ctx))
		expect(recipe.Leader{ID: "b", Token: must(second.result()).Token()}, nil)
		cancel()
		expect(recipe.Leader{}, context.Canceled)
	})
}

func TestGroup(t *testing.T) {
	clienttest.Simulate(t, 1, func(t *testing.T, w *world) {
		ctx := t.Context()
		other, _ := w.Connect()
		c, link := w.Connect()
		g := recipe.NewGroup(c, "/g")
		expect := func(want string) {
			w.Until(want, func() bool { return fmt.Sprintf("%s", must(recipe.NewGroup(other, "/g").Members(ctx))) == want })
		}
		expect("map[]")
		party := must(recipe.NewGroup(c, "/g", recipe.WithKazooLayout()).Join(ctx, "k", nil))
		link.Once(wire.OpCreate2, loseReply)
		member := must(g.Join(ctx, "a", []byte("1")))
		expect("map[a:1 k:]")
		w.Expire(c.SessionID())
		expect("map[a:1 k:]")
		require.NoError(t, other.DeleteAll(ctx, "/g"))
		expect("map[a:1 k:]")
		require.NoError(t, party.Leave(ctx))

		// A second member with the same ID waits. The first does not delete its successor's znode
		// when it repeats a delete.
		second := begin(ctx, w, func(ctx context.Context) (*recipe.Lease, error) {
			_, err := recipe.NewGroup(other, "/g").Join(ctx, "a", []byte("2"))
			return nil, err
		})
		second.requireWaiting(t)
		link.Once(wire.OpDelete, func(r *request) { r.OnReply = func() bool { <-second.done; return false } })
		require.NoError(t, member.Leave(ctx))
		require.EqualValues(t, 5, must(other.Stat(ctx, "/g")).Cversion, "two members joined and left, and one joined")
		expect("map[a:2]")
	})
}

// The cache converges after random changes, including those made while it is disconnected.
func TestCacheConverges(t *testing.T) {
	clienttest.Run(t, func(t *testing.T, w *world) {
		ctx := t.Context()
		other, _ := w.Connect()
		c, link := w.Connect()
		cache := must(recipe.NewCache(ctx, c, "/t"))
		defer cache.Close()
		random, model := rand.New(rand.NewPCG(1, 2)), map[string]string{}
		for round := range 40 {
			if round%8 == 7 {
				link.Down()
			}
			for range 10 {
				p, data := "/t", fmt.Sprint(random.Int())
				for range random.IntN(4) {
					p += fmt.Sprint("/", random.IntN(2))
				}
				if random.IntN(8) == 0 {
					_ = other.DeleteAll(ctx, p) // it may not exist
					maps.DeleteFunc(model, func(q, _ string) bool { return strings.HasPrefix(q, p) })
				} else if _, err := other.Create(ctx, p, []byte(data)); err == nil {
					model[p] = data
				} else if _, err = other.Set(ctx, p, []byte(data), client.AnyVersion); err == nil {
					model[p] = data
				}
			}
			link.Up()
			w.Until(fmt.Sprint("round ", round, " converges"), func() bool {
				return maps.EqualFunc(cache.All(), model, func(z recipe.Znode, data string) bool { return string(z.Data) == data })
			})
		}

		must(c.Create(ctx, "/closed", nil, client.Permit(client.ACL{Perms: wire.PermWrite, Scheme: "world", ID: "anyone"})))
		_, err := recipe.NewCache(ctx, c, "/closed")
		require.ErrorIs(t, err, client.ErrNoAuth)
	})
}

func TestCounter(t *testing.T) {
	clienttest.Run(t, func(t *testing.T, w *world) {
		ctx := t.Context()
		c, link := w.Connect()
		counter := recipe.NewCounter(c, "/a/n")
		require.Zero(t, must(counter.Get(ctx)))
		var adders sync.WaitGroup
		for range 10 {
			adders.Go(func() { must(counter.Add(ctx, 2)) })
		}
		adders.Wait()
		link.Once(wire.OpSetData, loseReply)
		_, err := counter.Add(ctx, -1)
		require.ErrorIs(t, err, client.ErrConnectionLoss)
		require.EqualValues(t, 19, must(counter.Get(ctx)))

		kazoo := recipe.NewCounter(c, "/a/n", recipe.WithKazooLayout())
		for _, step := range []struct {
			counter            *recipe.Counter
			delta              int64
			before, after, err string
		}{
			{counter, 1, "", "\x00\x00\x00\x00\x00\x00\x00\x01", ""},
			{counter, 2, "\xff\xff\xff\xff", "\x00\x00\x00\x01", ""},
			{kazoo, -50, "8", "-42", ""},
			{counter, 1, "\x7f\xff\xff\xff", "\x7f\xff\xff\xff", "overflows"},
			{kazoo, math.MaxInt64, "1", "1", "overflows"},
			{counter, 1, "12", "12", "not a number"},
			{counter, 10, "1000", "1000", "not a number"},
			{counter, 10, "100\n", "100\n", "not a number"},
			{counter, 10, "10000000", "10000000", "not a number"},
			{kazoo, 10, "100\n", "110", ""},
			{counter, 1, "100/", "100/", "could not be read back"},
			{counter, 11, "100/", "100:", ""},
		} {
			must(c.Set(ctx, "/a/n", []byte(step.before), client.AnyVersion))
			if _, err = step.counter.Add(ctx, step.delta); step.err != "" {
				require.ErrorContains(t, err, step.err)
			}
			data, _, _ := c.Get(ctx, "/a/n")
			require.Equal(t, step.after, string(data))
		}
	})
}
