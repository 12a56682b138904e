package recipe_test

import (
	"context"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"quoll/client"
	"quoll/client/internal/clienttest"
	"quoll/client/recipe"
	transport "quoll/transport/client"
	"quoll/transport/jute"
	"quoll/transport/wire"
)

// These tests replay public bugs of other libraries' recipes. "samuel" is samuel/go-zookeeper.

// atEveryRequest injects a fault at the first request of a contender, then in a new run at the
// second, and so on through its release. Each run must keep the holders apart and leave no znode.
func atEveryRequest(t *testing.T, mayFail bool, fault func(r *request, cancel func())) {
	for name, newLock := range exclusive {
		for layout, opts := range map[string][]recipe.Option{"curator": nil, "kazoo": {recipe.WithKazooLayout()}} {
			if testing.Short() && (layout == "kazoo" || name == "writer" || name == "election") {
				continue // they share the mutex's code
			}
			t.Run(name+"/"+layout, func(t *testing.T) {
				clienttest.Run(t, func(t *testing.T, w *world) {
					for _, contended := range []bool{false, true} {
						step := int64(1)
						for contendOnce(t, w, contended, mayFail, step, fault, func(c *client.Client) acquire { return newLock(c, opts...) }) {
							step++
						}
						require.Greater(t, step, int64(3))
					}
				})
			})
		}
	}
}

// contendOnce is one run of atEveryRequest. It reports whether the fault was injected.
func contendOnce(t *testing.T, w *world, contended, mayFail bool, step int64, fault func(*request, func()), lock func(*client.Client) acquire) bool {
	other, _ := w.Connect()
	defer other.Close(t.Context())
	c, link := w.Connect()
	defer c.Close(t.Context())
	session := c.SessionID()
	_ = other.DeleteAll(t.Context(), "/p") // so that the parents are created too
	var held *recipe.Lease
	if contended {
		held = must(lock(other)(t.Context()))
	}
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	var count atomic.Int64
	link.Intercept(func(r *request) {
		if count.Add(1) == step {
			fault(r, cancel)
		}
	})
	a := begin(ctx, w, lock(c))
	if contended {
		w.Until("the contender waits", func() bool { return a.ended() || len(ephemerals(other, "/")) > 1 })
		w.Settle()
		require.True(t, !a.ended() || a.err != nil, "two holders at step %d", step)
		require.NoError(t, held.Release(t.Context()))
	}
	lease, err := a.result()
	if err == nil {
		require.NoError(t, lease.Context().Err())
		require.EqualValues(t, must(other.Stat(t.Context(), lease.Path())).Czxid, lease.Token())
		err = lease.Release(ctx)
	}
	if err != nil {
		require.True(t, mayFail, "step %d: %v", step, err)
		require.ErrorIs(t, err, context.Canceled)
	}
	w.Settle()
	w.Until(fmt.Sprint("no znode remains after step ", step), func() bool { return len(ephemerals(other, "/")) == 0 })
	require.Equal(t, session, c.SessionID())
	link.Intercept(nil)
	return count.Load() >= step
}

// samuel 229, CURATOR-45: a create whose reply was lost left an orphan that blocked everyone.
func TestLostReplyLeavesNoOrphan(t *testing.T) {
	atEveryRequest(t, false, func(r *request, _ func()) { loseReply(r) })
}

func TestLostRequestIsRepeated(t *testing.T) {
	atEveryRequest(t, false, func(r *request, _ func()) { r.Drop = true })
}

// The orphan is also found through a server that has not applied its create yet.
func TestLostReplyAndLaggingServer(t *testing.T) {
	clienttest.Simulate(t, 1, func(t *testing.T, w *world) {
		c, link := w.Connect()
		must(c.Create(t.Context(), "/p", nil))
		// The link plays the lag: until the client syncs, it lists a znode without the orphan.
		must(c.Create(t.Context(), "/old", nil))
		var lost, synced atomic.Bool
		link.Intercept(func(r *request) {
			switch {
			case r.Op == wire.OpCreate2 && !lost.Swap(true):
				loseReply(r)
			case r.Op == wire.OpSync:
				synced.Store(true)
			case r.Op == wire.OpGetChildren2 && !synced.Load():
				r.Body = (&wire.PathWatchRequest{Path: []byte("/old")}).Append(nil)
			}
		})
		lease := must(begin(t.Context(), w, recipe.NewMutex(c, "/p").Lock).result())
		require.Equal(t, []string{lease.Path()}, ephemerals(c, "/"))
	})
}

// CURATOR-498, CURATOR-696: a client took its old session's znode for its own, and kept leading
// after that session had expired.
func TestNewSessionDoesNotAdoptOldZnode(t *testing.T) {
	for name, newLock := range exclusive {
		t.Run(name, func(t *testing.T) {
			clienttest.Simulate(t, 1, func(t *testing.T, w *world) {
				c, link := w.Connect()
				old := c.SessionID()
				must(newLock(c)(t.Context())).Release(t.Context()) // creates the parents
				stopped := make(chan struct{})
				link.Once(wire.OpCreate2, func(r *request) {
					r.OnReply = func() bool {
						link.Down()
						close(stopped)
						return false
					}
				})
				a := begin(t.Context(), w, newLock(c))
				<-stopped
				// The client gives the session up during the outage. The restarted server does not.
				w.Stop(0)
				time.Sleep(2 * clienttest.Timeout)
				w.Restart(0)
				link.Up()
				w.Until("both sessions have a znode", func() bool { return len(ephemerals(c, "/")) == 2 })
				require.NotEqual(t, old, c.SessionID())
				a.requireWaiting(t)
				lease := must(a.result())
				require.EqualValues(t, c.SessionID(), must(c.Stat(t.Context(), lease.Path())).EphemeralOwner)
				require.Equal(t, []string{lease.Path()}, ephemerals(c, "/"))
			})
		})
	}
}

// samuel 20: a holder that was cut off was never told.
func TestHolderLearnsOfLossFirst(t *testing.T) {
	const timeout = clienttest.Timeout
	for name, c := range map[string]struct {
		cut    func(w *world, link *clienttest.Link, own string)
		margin time.Duration
	}{
		"refused": {func(_ *world, link *clienttest.Link, _ string) { link.Down() }, timeout * 2 / 5},
		"silent":  {func(w *world, _ *clienttest.Link, own string) { w.Net.Partition("app", own) }, timeout * 2 / 5},
		"late replies": {func(w *world, _ *clienttest.Link, own string) {
			w.Net.Block(own, "app")
			time.Sleep(timeout / 6) // one ping gets through
			w.Net.Block("app", own)
			time.Sleep(timeout / 4)
			w.Net.Unblock(own, "app") // and its reply is late
		}, timeout * 2 / 5},
		"server without a leader": {func(w *world, _ *clienttest.Link, own string) {
			for i := range 3 {
				w.Net.Partition(own, fmt.Sprint("s", i))
			}
		}, timeout / 15},
	} {
		t.Run(name, func(t *testing.T) {
			clienttest.Simulate(t, 3, func(t *testing.T, w *world) {
				only := func(i int) client.Option {
					return client.WithTransport(func(o *transport.Options) { o.Servers = w.Addrs()[i : i+1] })
				}
				follower := (w.Leader() + 1) % 3
				holder, link := w.Connect(only(follower))
				other, _ := w.Connect(only(w.Leader()))
				lease := must(recipe.NewMutex(holder, "/p").Lock(t.Context()))
				next := enqueue(t, w, other, recipe.NewMutex(other, "/p").Lock)
				time.Sleep(2 * timeout)
				require.NoError(t, lease.Context().Err(), "pings keep an idle holder's lease")

				lost := make(chan time.Time, 1)
				context.AfterFunc(lease.Context(), func() { lost <- time.Now() })
				c.cut(w, link, fmt.Sprint("s", follower))
				<-next.done
				require.GreaterOrEqual(t, time.Since(<-lost), c.margin)
				require.ErrorIs(t, context.Cause(lease.Context()), recipe.ErrLost)
				require.Greater(t, next.lease.Token(), lease.Token())
			})
		})
	}
}

// CURATOR-18, CURATOR-462: a canceled acquisition leaked its znode.
func TestCancellationLeavesNoZnode(t *testing.T) {
	t.Run("in flight", func(t *testing.T) { atEveryRequest(t, true, func(_ *request, cancel func()) { cancel() }) })
	t.Run("with a lost reply", func(t *testing.T) {
		atEveryRequest(t, true, func(r *request, cancel func()) {
			loseReply(r)
			cancel()
		})
	})
}

// kazoo 649: a reader waited for a later writer, which waited for the reader.
func TestReaderIgnoresLaterWriter(t *testing.T) {
	clienttest.Run(t, func(t *testing.T, w *world) {
		c, _ := w.Connect()
		m := recipe.NewRWMutex(c, "/p")
		first := must(m.Lock(t.Context()))
		reader, writer, late := enqueue(t, w, c, m.RLock), enqueue(t, w, c, m.Lock), enqueue(t, w, c, m.RLock)
		require.NoError(t, first.Release(t.Context()))
		for _, a := range []*waiter{reader, writer} {
			lease := must(a.result())
			late.requireWaiting(t)
			require.NoError(t, lease.Release(t.Context()))
		}
		must(late.result())
	})
}

// CURATOR-621: a waiting writer acquired the lock while the previous one still held a read lock.
func TestDowngradeExcludesWaitingWriter(t *testing.T) {
	clienttest.Run(t, func(t *testing.T, w *world) {
		c, link := w.Connect()
		m := recipe.NewRWMutex(c, "/p")
		write := must(m.Lock(t.Context()))
		reader, writer := enqueue(t, w, c, m.RLock), enqueue(t, w, c, m.Lock)
		link.Once(wire.OpCreate2, loseReply)
		read := must(m.Downgrade(t.Context(), write))
		require.Error(t, write.Context().Err())
		require.NoError(t, must(reader.result()).Release(t.Context()))
		writer.requireWaiting(t)
		_, err := m.Downgrade(t.Context(), read)
		require.ErrorContains(t, err, "not a write lease")
		require.NoError(t, read.Release(t.Context()))
		require.Greater(t, must(writer.result()).Token(), read.Token())

		require.NoError(t, c.Delete(t.Context(), writer.lease.Path(), client.AnyVersion))
		_, err = m.Downgrade(t.Context(), writer.lease)
		require.ErrorIs(t, err, recipe.ErrLost)
		w.Until("no znode remains", func() bool { return len(ephemerals(c, "/")) == 0 })
	})
}

// CURATOR-644, CURATOR-645, CURATOR-724: a latch livelocked after a reconnect, missed the deletion
// of its predecessor, and never recreated its parent.
func TestCandidateRecovers(t *testing.T) {
	clienttest.Run(t, func(t *testing.T, w *world) {
		ctx := t.Context()
		other, _ := w.Connect()
		c, link := w.Connect()
		campaign := exclusive["election"]

		leader := must(campaign(other)(ctx))
		a := enqueue(t, w, other, campaign(c))
		before := ephemerals(other, "/")
		watched := link.Once(wire.OpGetData, func(*request) {})
		link.Down()
		link.Up()
		<-watched
		require.Equal(t, before, ephemerals(other, "/"), "it keeps its place")

		link.Down()
		require.NoError(t, other.DeleteAll(ctx, "/p"))
		link.Up()
		require.NoError(t, must(a.result()).Release(ctx))
		require.ErrorIs(t, leader.Release(ctx), recipe.ErrLost)

		leader = must(campaign(other)(ctx))
		link.Once(wire.OpGetData, func(*request) { leader.Release(ctx) })
		must(begin(ctx, w, campaign(c)).result())
	})
}

// kazoo 170: waits did not survive a server restart.
func TestWaitsSurviveRestart(t *testing.T) {
	clienttest.Simulate(t, 1, func(t *testing.T, w *world) {
		ctx := t.Context()
		other, _ := w.Connect()
		c, link := w.Connect()
		for name, newLock := range exclusive {
			held := must(newLock(other)(ctx))
			a := enqueue(t, w, other, newLock(c))
			w.Restart(0)
			time.Sleep(clienttest.Timeout)
			require.NoError(t, held.Release(ctx), "%s: a brief outage does not cost the lease", name)
			require.NoError(t, must(a.result()).Release(ctx))
			require.NoError(t, other.DeleteAll(ctx, "/p"))
		}

		barrier := recipe.NewBarrier(other, "/barrier")
		require.NoError(t, barrier.Set(ctx))
		a := begin(ctx, w, func(ctx context.Context) (*recipe.Lease, error) {
			return nil, recipe.NewBarrier(c, "/barrier").Wait(ctx)
		})
		w.Restart(0)
		w.Expire(c.SessionID())
		time.Sleep(time.Second)
		a.requireWaiting(t)
		link.Down() // it misses the removal
		require.NoError(t, barrier.Remove(ctx))
		require.NoError(t, barrier.Set(ctx))
		link.Up()
		must(a.result())
	})
}

// go-zookeeper commit 21b4929: contenders were misordered once the sequence counter overflowed.
func TestSequenceOverflow(t *testing.T) {
	clienttest.Run(t, func(t *testing.T, w *world) {
		c, link := w.Connect()
		lockAt := func(sequence int32) (*recipe.Lease, error) {
			link.Once(wire.OpCreate2, func(r *request) { // name the znode as a server at this count would
				var create wire.CreateRequest
				d := jute.NewDecoder(r.Body)
				create.Decode(&d)
				create.Path, create.Flags = fmt.Appendf(nil, "%s%010d", create.Path, sequence), wire.Ephemeral
				r.Body = create.Append(nil)
			})
			return recipe.NewMutex(c, "/p").TryLock(t.Context())
		}
		must(c.Create(t.Context(), "/p", nil))
		held := must(lockAt(1<<31 - 3))
		_, err := lockAt(1<<31 - 2)
		require.ErrorIs(t, err, recipe.ErrLocked)
		for _, sequence := range []int32{1<<31 - 1, -1 << 31, -5} {
			_, err = lockAt(sequence)
			require.ErrorContains(t, err, "run out of sequence numbers")
		}
		w.Until("only the holder remains", func() bool { return strings.Join(ephemerals(c, "/"), " ") == held.Path() })
	})
}
