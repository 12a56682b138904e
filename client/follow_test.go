package client_test

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"maps"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"quoll"
	"quoll/client"
	"quoll/client/internal/clienttest"
	"quoll/client/recipe"
	transport "quoll/transport/client"
	"quoll/transport/wire"
)

func keeps(changes int) func(*quoll.Config) {
	return func(cfg *quoll.Config) { cfg.WatchHistory = changes }
}

func position(t *testing.T, c *client.Client) client.Position {
	_, _, at, err := c.GetWithPosition(t.Context(), "/")
	require.NoError(t, err)
	return at
}

// changesAfter returns the changes that Follow yields within a second, and its error unless that is
// the timeout.
func changesAfter(t *testing.T, c *client.Client, path string, at client.Position) (all []client.Change, err error) {
	ctx, cancel := context.WithTimeout(t.Context(), time.Second)
	defer cancel()
	for change, failure := range c.Follow(ctx, path, at) {
		if failure == nil {
			all = append(all, change)
		} else if !errors.Is(failure, context.DeadlineExceeded) {
			err = failure
		}
	}
	return all, err
}

func describe(changes []client.Change) (all []string) {
	for _, c := range changes {
		all = append(all, fmt.Sprint(c.Type, " ", c.Path))
	}
	return all
}

// drain returns the events that are waiting.
func drain(events <-chan client.Event) (all []string) {
	for len(events) > 0 {
		e := <-events
		all = append(all, fmt.Sprint(e.Type, " ", e.Path))
	}
	return all
}

// createAll creates n znodes in one transaction, and returns their events.
func createAll(t *testing.T, c *client.Client, prefix string, n int) (events []string) {
	txn := c.Txn()
	for i := range n {
		txn.Create(fmt.Sprint(prefix, i), nil)
		events = append(events, fmt.Sprint("Created ", prefix, i))
	}
	must(txn.Commit(t.Context()))
	return events
}

func TestWatchResumesOnAnotherServer(t *testing.T) {
	clienttest.Simulate(t, 3, func(t *testing.T, w *world) {
		ctx := t.Context()
		c, link := w.Connect()
		writer, _ := w.Connect()
		node, tree := must(c.Watch(ctx, "/a")), must(c.WatchTree(ctx, "/a"))
		for i := range 3 {
			link.Down()
			w.Stop(i)
			require.NoError(t, writer.Sync(ctx))
			must(writer.Create(ctx, "/a/b", nil, client.Parents()))
			must(writer.Create(ctx, "/ab", nil))
			require.NoError(t, writer.Delete(ctx, "/ab", client.AnyVersion))
			require.NoError(t, writer.DeleteAll(ctx, "/a"))
			link.Up()
			require.NoError(t, c.Sync(ctx))
			require.Equal(t, []string{"Created /a", "ChildrenChanged /a", "ChildrenChanged /a", "Deleted /a"}, drain(node))
			require.Equal(t, []string{"Created /a", "Created /a/b", "Deleted /a/b", "Deleted /a"}, drain(tree))
			w.Restart(i)
		}
	})
}

func TestConnectionBreaksInsideATransaction(t *testing.T) {
	clienttest.Simulate(t, 1, func(t *testing.T, w *world) {
		c, link := w.Connect()
		writer, _ := w.Connect()
		tree := must(c.WatchTree(t.Context(), "/"))
		link.CutEvery.Store(25)
		var want []string
		for i := range 10 {
			want = append(want, createAll(t, writer, fmt.Sprint("/n", i, "-"), 7)...)
		}
		w.Until("all events have arrived", func() bool { return len(tree) >= len(want) })
		require.NoError(t, c.Sync(t.Context()))
		require.Equal(t, want, drain(tree))
		require.Greater(t, link.Events.Load(), int64(75), "the connection broke three times")
	})
}

// Each connection carries only a part of the replay.
func TestInterruptedReplay(t *testing.T) {
	clienttest.Simulate(t, 1, func(t *testing.T, w *world) {
		c, link := w.Connect()
		writer, _ := w.Connect()
		tree, quiet := must(c.WatchTree(t.Context(), "/")), must(c.Watch(t.Context(), "/quiet"))
		link.Down()
		link.CutEvery.Store(10)
		var want []string
		for i := range 50 {
			want = append(want, createAll(t, writer, fmt.Sprint("/n", i, "-"), 2)...)
		}
		link.Up()
		require.NoError(t, c.Sync(t.Context()))
		require.Equal(t, want, drain(tree))
		require.Empty(t, quiet)

		createAll(t, writer, "/never-fits", 12)
		w.Until("the client gives up", func() bool { return slices.Contains(drain(tree), "Resync /") })
	})
}

func TestWatchResyncsOnlyBeyondTheHistory(t *testing.T) {
	clienttest.Simulate(t, 1, func(t *testing.T, w *world) {
		ctx := t.Context()
		c, link := w.Connect()
		writer, _ := w.Connect()
		events := must(c.Watch(ctx, "/quiet"))
		missing := func(changes int) []string {
			link.Down()
			for range changes {
				must(writer.Set(ctx, "/", nil, client.AnyVersion))
			}
			link.Up()
			require.NoError(t, c.Sync(ctx))
			w.Settle()
			return drain(events)
		}
		createAll(t, writer, "/other", 100)
		time.Sleep(clienttest.Timeout / 5) // a ping tells the client that it has missed nothing
		require.Empty(t, missing(16))
		require.Equal(t, []string{"Resync /quiet"}, missing(24))
		require.Empty(t, missing(16), "it resumes from the resync")
	}, keeps(16))
}

// A server without a history ignores the extension, as ZooKeeper does.
func TestServerWithoutHistory(t *testing.T) {
	clienttest.Simulate(t, 1, func(t *testing.T, w *world) {
		c, link := w.Connect()
		events := must(c.Watch(t.Context(), "/a"))
		link.Down()
		link.Up()
		require.Equal(t, client.Resync, (<-events).Type)
		_, err := changesAfter(t, c, "/", position(t, c))
		require.ErrorIs(t, err, errors.ErrUnsupported)
		require.NotErrorIs(t, err, client.ErrTooOld, "reading again would not help")
	}, keeps(-1))
}

func TestFollowFromEveryPosition(t *testing.T) {
	clienttest.Simulate(t, 1, func(t *testing.T, w *world) {
		ctx := t.Context()
		c, _ := w.Connect()
		_, _, start, err := c.GetWithPosition(ctx, "/a")
		require.ErrorIs(t, err, client.ErrNoNode)
		must(c.Create(ctx, "/a", nil))
		want := append([]string{"Created /a"}, createAll(t, c, "/a/", 3)...)
		names, listed, err := c.ChildrenWithPosition(ctx, "/a")
		require.NoError(t, err)
		require.Equal(t, []string{"0", "1", "2"}, names)
		stat := must(c.Set(ctx, "/a/1", nil, 0))
		live := must(c.WatchTree(ctx, "/"))

		all := must(changesAfter(t, c, "/a", start))
		require.Equal(t, append(want, "DataChanged /a/1"), describe(all))
		require.EqualValues(t, stat.Mzxid, all[4].Zxid)
		for i, change := range all[:4] {
			require.Equal(t, all[i+1:], must(changesAfter(t, c, "/a", change.Position)))
		}
		require.Empty(t, must(changesAfter(t, c, "/a", all[4].Position)))
		require.Equal(t, all[4:], must(changesAfter(t, c, "/a", listed)))
		require.Equal(t, all[4:], must(changesAfter(t, c, "/a", client.Position{Zxid: listed.Zxid})))
		require.Empty(t, live, "a replay reaches only the watch that asked for it")

		for _, foreign := range []client.Position{
			{History: start.History + 2, Zxid: start.Zxid},
			{Zxid: int64(stat.Mzxid) + 1},
			{Zxid: 7}, // of an epoch that this history lacks
			{Zxid: -1},
			{Zxid: listed.Zxid, Index: 4},
		} {
			changes, refusal := changesAfter(t, c, "/a", foreign)
			require.ErrorIs(t, refusal, client.ErrTooOld, foreign)
			require.Empty(t, changes)
		}
		_, err = changesAfter(t, c, "/a", client.Position{Zxid: listed.Zxid, Index: -1})
		require.ErrorContains(t, err, "negative index")
	})
}

func TestFollowInAChroot(t *testing.T) {
	clienttest.Simulate(t, 1, func(t *testing.T, w *world) {
		ctx := t.Context()
		outside, _ := w.Connect()
		must(outside.Create(ctx, "/app", nil))
		c, link := w.Connect(client.WithTransport(func(o *transport.Options) { o.Root = "/app" }))
		start, root := position(t, c), must(c.Watch(ctx, "/"))
		link.Down()
		for _, path := range []string{"/app2", "/app/app", "/other"} {
			must(outside.Create(ctx, path, nil))
		}
		require.NoError(t, outside.DeleteAll(ctx, "/app"))
		link.Up()
		require.Equal(t, []string{"Created /app", "Deleted /app", "Deleted /"}, describe(must(changesAfter(t, c, "/", start))))
		require.Equal(t, []string{"ChildrenChanged /", "ChildrenChanged /", "Deleted /"}, drain(root))
	})
}

func TestReplayObeysACLs(t *testing.T) {
	private := []client.ACL{{Perms: wire.PermAll, Scheme: "auth"}}
	// In a script, + creates, ~ sets, - deletes and = sets the ACL of /a/x. A following o or p makes
	// it open or private.
	for script, want := range map[string]string{
		"+p ~ -":       "",
		"+o ~ -":       "Created DataChanged Deleted",
		"+o =p ~ -":    "Created",
		"+p ~ =o ~":    "DataChanged",
		"+o - +p ~":    "Created Deleted",
		"+p - +o":      "Created",
		"+o =p ~ =o":   "Created",
		"+o ~ =p":      "too old",
		"+p =o ~ =p ~": "too old",
	} {
		t.Run(script, func(t *testing.T) {
			clienttest.Simulate(t, 1, func(t *testing.T, w *world) {
				ctx := t.Context()
				owner, _ := w.Connect(client.WithDigest("owner", "secret"))
				c, link := w.Connect()
				must(owner.Create(ctx, "/a", nil))
				start, tree, parent := position(t, owner), must(c.WatchTree(ctx, "/a")), must(c.Watch(ctx, "/a"))
				link.Down()
				changes := 0
				for step := range strings.FieldsSeq(script) {
					acl := wire.OpenACL
					if strings.HasSuffix(step, "p") {
						acl = private
					}
					changes++
					switch step[0] {
					case '+':
						must(owner.Create(ctx, "/a/x", nil, client.Permit(acl...)))
					case '~':
						must(owner.Set(ctx, "/a/x", nil, client.AnyVersion))
					case '-':
						require.NoError(t, owner.Delete(ctx, "/a/x", client.AnyVersion))
					case '=':
						must(owner.SetACL(ctx, "/a/x", acl, client.AnyVersion))
						changes--
					}
				}
				link.Up()
				seen, err := changesAfter(t, c, "/a", start)
				w.Settle() // a resync follows only when its watch is set again
				if want == "too old" {
					require.ErrorIs(t, err, client.ErrTooOld)
					require.Empty(t, seen)
					require.Equal(t, []string{"Resync /a"}, drain(tree))
				} else {
					require.NoError(t, err)
					require.Equal(t, describe(seen), drain(tree))
					require.Equal(t, want, strings.ReplaceAll(strings.Join(describe(seen), " "), " /a/x", ""))
				}
				require.NotContains(t, drain(parent), "Resync /a", "other watches still resume")
				require.Len(t, must(changesAfter(t, owner, "/a", start)), changes)
			})
		})
	}
}

// A request that has waited for the new connection must not overtake the replay.
func TestReplayPrecedesQueuedReads(t *testing.T) {
	clienttest.Simulate(t, 1, func(t *testing.T, w *world) {
		ctx := t.Context()
		c, link := w.Connect()
		writer, _ := w.Connect()
		events := must(c.Watch(ctx, "/a"))
		session, _, _ := client.Engine(c).State()
		link.Down()
		must(writer.Create(ctx, "/a", nil))
		w.Settle()
		announced := make(chan int, 1)
		read := wire.PathWatchRequest{Path: []byte("/a")}
		session.Do(wire.OpExists, read.Append, func(transport.Reply) { announced <- len(events) })
		link.Up()
		require.Equal(t, 1, <-announced)
	})
}

// The changes exceed the client's buffer, and their replay exceeds the server's.
func TestSlowFollowerLosesNothing(t *testing.T) {
	clienttest.Simulate(t, 1, func(t *testing.T, w *world) {
		ctx := t.Context()
		c, link := w.Connect()
		path := "/" + strings.Repeat("x", 200_000)
		start := position(t, c)
		must(c.Create(ctx, path, nil))
		next, stop := iter.Pull2(c.Follow(ctx, "/", start))
		defer stop()
		first, err, _ := next()
		require.NoError(t, err)
		const changes = 110
		for range changes {
			must(c.Set(ctx, path, nil, client.AnyVersion))
		}
		for i := range int64(changes) {
			change, err, _ := next()
			require.NoError(t, err)
			require.Equal(t, first.Zxid+i+1, change.Zxid)
		}
		require.Greater(t, link.Events.Load(), int64(changes+20), "the last ones were dropped, and replayed")
	})
}

// Whether a znode is replaced in one transaction or in several makes no difference to a replay.
func TestReplayOfAReplacedZnode(t *testing.T) {
	private := []client.ACL{{Perms: wire.PermAll, Scheme: "auth"}}
	// In a script, o and p create /a open or private, ~ sets it, - deletes it, and c creates and
	// deletes a child. It exists and is open at first. A final = makes it private afterwards.
	for _, script := range []string{"~-p", "~-p~", "-o-p", "-o~-p", "c-p", "-oc-pc", "~-p=", "~-o=", "-o~-o~=", "-p-o", "~-o"} {
		var results [2][]string
		for i, together := range []bool{false, true} {
			clienttest.Simulate(t, 1, func(t *testing.T, w *world) {
				ctx := t.Context()
				owner, _ := w.Connect(client.WithDigest("owner", "secret"))
				c, link := w.Connect()
				must(owner.Create(ctx, "/a", nil))
				node, tree := must(c.Watch(ctx, "/a")), must(c.WatchTree(ctx, "/"))
				link.Down()
				txn := owner.Txn()
				for n, step := range script {
					switch step {
					case 'o':
						txn.Create("/a", nil)
					case 'p':
						txn.Create("/a", nil, client.Permit(private...))
					case '~':
						txn.Set("/a", nil, client.AnyVersion)
					case '-':
						txn.Delete("/a", client.AnyVersion)
					case 'c':
						txn.Create("/a/c", nil)
						txn.Delete("/a/c", client.AnyVersion)
					}
					if !together || n == len(script)-1 {
						must(txn.Commit(ctx))
						txn = owner.Txn()
					}
				}
				if strings.HasSuffix(script, "=") {
					must(owner.SetACL(ctx, "/a", private, client.AnyVersion))
				}
				link.Up()
				require.NoError(t, c.Sync(ctx))
				w.Settle()
				results[i] = append(drain(node), drain(tree)...)
			})
		}
		require.NotEmpty(t, results[0], script)
		require.Equal(t, results[0], results[1], script)
	}
}

// Many watches take many requests, and each makes the server read the missed changes.
func TestManyWatchesResyncInsteadOfRescanning(t *testing.T) {
	clienttest.Simulate(t, 1, func(t *testing.T, w *world) {
		ctx := t.Context()
		c, link := w.Connect()
		writer, _ := w.Connect()
		must(writer.Create(ctx, longPath, nil, client.Parents()))
		must(writer.Create(ctx, "/cached", nil))
		createAll(t, writer, "/cached/", 500)
		cache := must(recipe.NewCache(ctx, c, "/cached"))
		defer cache.Close()
		var watches []<-chan client.Event
		for i := range 40 { // 4 to a request
			watches = append(watches, must(c.Watch(ctx, fmt.Sprint(longPath, i))))
		}
		resyncs := func(transactions int) (n int) {
			link.Down()
			change(t, writer, longPath, transactions, 100)
			stat := must(writer.Set(ctx, "/cached/0", nil, client.AnyVersion))
			before := link.Requests.Load()
			link.Up()
			w.Until("the cache is current", func() bool {
				z, _ := cache.Get("/cached/0")
				return z.Stat == stat
			})
			w.Settle()
			require.Less(t, link.Requests.Load()-before, int64(200), "the cache has reloaded")
			for _, events := range watches {
				n += len(drain(events))
			}
			return n
		}
		require.Zero(t, resyncs(4))
		require.Equal(t, 36, resyncs(50), "only the first request gets its pass")
		require.Zero(t, resyncs(4))
	})
}

// A new session may be in another history with the same zxids, as after all disks were rolled back.
func TestNewSessionResyncsWatchesButNotFollow(t *testing.T) {
	clienttest.Simulate(t, 1, func(t *testing.T, w *world) {
		ctx := t.Context()
		c, link := w.Connect()
		owner, _ := w.Connect(client.WithDigest("owner", "secret"))
		private := []client.ACL{{Perms: wire.PermAll, Scheme: "auth"}}
		start := position(t, c)
		must(owner.Create(ctx, "/a/revoked", nil, client.Parents()))
		must(owner.Create(ctx, "/a/granted", nil, client.Permit(private...)))
		node, tree := must(c.Watch(ctx, "/a")), must(c.WatchTree(ctx, "/a"))
		cache := must(recipe.NewCache(ctx, c, "/a"))
		defer cache.Close()
		next, stop := iter.Pull2(c.Follow(ctx, "/b", start))
		defer stop()
		follows := func(path string) {
			change, err, _ := next()
			require.NoError(t, err)
			require.Equal(t, path, change.Path)
		}
		follows(must(owner.Create(ctx, "/b", nil)))
		must(owner.SetACL(ctx, "/a/revoked", private, client.AnyVersion))
		must(owner.SetACL(ctx, "/a/granted", wire.OpenACL, client.AnyVersion))
		outage := func(d time.Duration, path string) []string {
			link.Down()
			must(owner.Create(ctx, path, nil))
			time.Sleep(d)
			link.Up()
			follows(path)
			w.Settle()
			return append(drain(node), drain(tree)...)
		}
		require.Empty(t, outage(time.Second, "/b/1"))
		require.Contains(t, cache.All(), "/a/revoked", "a reconnect reloads nothing")
		require.Equal(t, []string{"Resync /a", "Resync /a"}, outage(2*clienttest.Timeout, "/b/2"))
		require.Equal(t, []string{"/a", "/a/granted"}, slices.Sorted(maps.Keys(cache.All())))
		require.Empty(t, outage(time.Second, "/b/3"), "they resume from the resync")
	})
}

func TestFollowWithProgress(t *testing.T) {
	clienttest.Simulate(t, 1, func(t *testing.T, w *world) {
		ctx := t.Context()
		c, link := w.Connect()
		writer, _ := w.Connect()
		start := position(t, c)
		items := make(chan client.Change, 1000)
		go func() {
			for change := range c.FollowWithProgress(ctx, "/a", start) {
				items <- change
			}
		}()
		taken := func() (all []client.Change) {
			time.Sleep(clienttest.Timeout / 3)
			for len(items) > 0 {
				all = append(all, <-items)
			}
			return all
		}
		require.Empty(t, taken(), "the position has not moved")

		createAll(t, writer, "/other", 100)
		progress := taken()
		require.Equal(t, []string{"Progress /a"}, describe(progress))
		require.Equal(t, position(t, writer), progress[0].Position)
		require.Empty(t, must(changesAfter(t, c, "/a", progress[0].Position)))
		_, err := changesAfter(t, c, "/a", start)
		require.ErrorIs(t, err, client.ErrTooOld)

		link.Down()
		must(writer.Create(ctx, "/a", nil))
		require.Empty(t, taken(), "a disconnected client makes no progress")
		link.Up()
		require.Equal(t, []string{"Created /a", "Progress /a"}, describe(taken()))
	}, keeps(16))
}

// Replies pass between the pages of a replay, and are far ahead of its events.
func TestProgressNeverPassesAChange(t *testing.T) {
	clienttest.Simulate(t, 1, func(t *testing.T, w *world) {
		c, link := w.Connect()
		must(c.Create(t.Context(), longPath, nil, client.Parents()))
		start := position(t, c)
		change(t, c, longPath, 50, 10)
		link.Rate.Store(slowRate)
		n := 0
		for got, err := range c.FollowWithProgress(t.Context(), "/a", start) {
			require.NoError(t, err)
			if got.Type != client.Progress {
				n++
				continue
			}
			require.EqualValues(t, 10*(got.Zxid-start.Zxid), n)
			if n == 500 {
				break
			}
		}
	})
}

// Streams at the same position share their scans, but not the fate of one that is further behind.
func TestFollowersResumeTogether(t *testing.T) {
	clienttest.Simulate(t, 1, func(t *testing.T, w *world) {
		ctx := t.Context()
		c, link := w.Connect()
		writer, _ := w.Connect()
		old := position(t, writer)
		createAll(t, writer, "/other", 100)
		start := position(t, writer)
		const streams = 50
		results := make(chan string, 2*streams)
		follow := func(path string, after client.Position) {
			for change, err := range c.Follow(ctx, path, after) {
				results <- fmt.Sprint(change.Path, " ", errors.Is(err, client.ErrTooOld))
				break
			}
		}
		for i := range streams {
			go follow(fmt.Sprint("/a", i), start)
		}
		w.Settle()
		dropped := link.Once(wire.OpSetWatches2, func(r *clienttest.Request) {
			r.Drop = true
			link.Down()
		})
		go follow("/old", old)
		<-dropped
		want := []string{" true"}
		for _, event := range createAll(t, writer, "/a", streams) {
			want = append(want, strings.TrimPrefix(event, "Created ")+" false")
		}
		var replays atomic.Int64
		link.Intercept(func(r *clienttest.Request) {
			if r.Op == wire.OpSetWatches2 {
				replays.Add(1)
			}
		})
		link.Up()
		var got []string
		for range want {
			got = append(got, <-results)
		}
		require.ElementsMatch(t, want, got)
		require.EqualValues(t, 2, replays.Load())
	}, keeps(64))
}
