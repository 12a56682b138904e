package recipe_test

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"iter"
	"slices"
	"time"

	"quoll/client"
	"quoll/client/recipe"
	transport "quoll/transport/client"
)

// scenarios are the input of TestEveryCallUnderEveryLoss.
func scenarios() []scenario {
	return slices.Concat(sessionScenarios(), writeScenarios(), readScenarios(), leaseScenarios(), recipeScenarios())
}

func sessionScenarios() []scenario {
	return []scenario{{
		calls: "Connect WithACL WithDigest WithFollowConfig WithTransport WithLogger WithSessionTimeout",
		after: model{"/a": "x cdra"}, once: true, want: "/a",
		run: func(x *trial) (any, error) {
			acl := client.WithACL(x.acl()...)
			x.scribble()
			identity := transport.Identity{Scheme: "digest", Auth: x.data("ann:secret")}
			c := must(x.connect(acl, client.WithDigest("bob", "secret"), client.WithFollowConfig(),
				client.WithTransport(func(o *transport.Options) { o.Identities = append(o.Identities, identity) })))
			defer c.Close(x.ctx)
			x.scribble()
			return c.Create(x.ctx, "/a", x.data("x"))
		},
	}, {
		calls: "WithSASL WithTLS", want: "true true", // this server offers neither, and the client must insist
		run: func(x *trial) (any, error) {
			_, sasl := x.connect(client.WithSASL("bob", "secret"))
			_, secure := x.connect(client.WithTLS(&tls.Config{ServerName: "s0"}))
			return fmt.Sprint(sasl != nil, secure != nil), nil
		},
	}, {
		calls: "Client.Close Client.State Client.SessionID Client.SessionTimeout State.String", want: "Closed true 10s",
		run: func(x *trial) (any, error) {
			if err := x.c.Close(x.ctx); err != nil && !errors.Is(err, client.ErrConnectionLoss) {
				return nil, err
			}
			state, _ := x.c.State()
			return fmt.Sprint(state, x.c.SessionID() != 0, x.c.SessionTimeout()), nil
		},
	}}
}

func writeScenarios() []scenario {
	create := func(calls, p, created string, opts ...client.CreateOption) scenario {
		run := func(x *trial) (any, error) {
			name, err := x.c.Create(x.ctx, p, x.data("x"), opts...)
			return uniqueParts.ReplaceAllString(name, "*"), err
		}
		return scenario{calls: calls, after: model{created: "x"}, once: true, want: created, run: run}
	}
	return []scenario{
		create("Client.Create Parents", "/dir/a", "/dir/a", client.Parents()),
		create("Sequential Ephemeral", "/a", "/a*", client.Sequential(), client.Ephemeral()),
		create("Container", "/a", "/a", client.Container()),
		create("TTL", "/a", "/a", client.TTL(time.Hour)),
		{
			calls: "Client.Set", before: model{"/a": "old"}, after: model{"/a": "new"}, once: true, want: "1",
			run: func(x *trial) (any, error) {
				stat, err := x.c.Set(x.ctx, "/a", x.data("new"), client.AnyVersion)
				return stat.Version, err
			},
		},
		{
			calls: "Client.SetACL", before: model{"/a": "x"}, after: model{"/a": "x cdra"}, once: true, want: "1",
			run: func(x *trial) (any, error) {
				stat, err := x.c.SetACL(x.ctx, "/a", x.acl(), client.AnyVersion)
				return stat.Aversion, err
			},
		},
		{
			calls: "Client.Delete", before: model{"/a": "x"}, after: model{}, once: true,
			run: func(x *trial) (any, error) { return "", x.c.Delete(x.ctx, "/a", client.AnyVersion) },
		},
		{
			calls: "Client.DeleteAll", before: model{"/a": "x", "/a/b": "y"}, after: model{}, once: true,
			run: func(x *trial) (any, error) { return "", x.c.DeleteAll(x.ctx, "/a") },
		},
		{
			calls:  "Client.Txn Txn.Check Txn.Create Txn.Set Txn.Delete Txn.Commit Permit",
			before: model{"/a": "old", "/b": "x"}, after: model{"/a": "new", "/c": "made cdra"}, once: true, want: "4",
			run: func(x *trial) (any, error) {
				txn := x.c.Txn().Check("/a", 0).Set("/a", x.data("new"), 0).Delete("/b", 0).
					Create("/c", x.data("made"), client.Permit(x.acl()...))
				x.scribble()
				results, err := txn.Commit(x.ctx)
				return len(results), err
			},
		},
	}
}

// first returns the first item of a sequence.
func first[T any](items iter.Seq2[T, error]) (item T, err error) {
	for item, err = range items {
		break
	}
	return item, err
}

// twice calls read, overwrites what it has returned, and returns the result of a second call.
func twice(x *trial, read func() []byte) (any, error) {
	x.own(read())
	x.scribble()
	return string(read()), nil
}

func readScenarios() []scenario {
	one, two := model{"/a": "x"}, model{"/a": "x", "/a/b": "y"}
	watch := func(calls string, f func(*client.Client, context.Context, string) (<-chan client.Event, error)) scenario {
		return scenario{calls: calls, after: one, want: "true", run: func(x *trial) (any, error) {
			events := must(f(x.c, x.ctx, "/a"))
			x.write(one)
			e := <-events
			return e.Path == "/a" && (e.Type.String() == "Created" || e.Type == client.Resync), nil
		}}
	}
	return []scenario{
		{calls: "Client.Get Client.Sync", before: one, want: "x", run: func(x *trial) (any, error) {
			return twice(x, func() []byte {
				must(0, x.c.Sync(x.ctx))
				data, _, err := x.c.Get(x.ctx, "/a")
				return must(data, err)
			})
		}},
		{calls: "Client.Stat Client.Children", before: two, want: "1 [b]", run: func(x *trial) (any, error) {
			return fmt.Sprint(must(x.c.Stat(x.ctx, "/a")).NumChildren, must(x.c.Children(x.ctx, "/a"))), nil
		}},
		{calls: "Client.ACL", before: one, want: "cdrwa", run: func(x *trial) (any, error) {
			acl, _, err := x.c.ACL(x.ctx, "/a")
			x.acls = append(x.acls, must(acl, err))
			x.scribble()
			acl, _, err = x.c.ACL(x.ctx, "/a")
			return must(acl, err)[0].Perms, nil
		}},
		watch("Client.Watch EventType.String", (*client.Client).Watch),
		watch("Client.WatchTree", (*client.Client).WatchTree),
		{
			calls: "Client.GetWithPosition Client.Follow", before: one, after: two, want: "x Created /a/b",
			run: func(x *trial) (any, error) {
				data, _, at, err := x.c.GetWithPosition(x.ctx, "/a")
				must(x.other.Create(x.ctx, "/a/b", []byte("y")))
				change := must(first(x.c.Follow(x.ctx, "/a", at)))
				return fmt.Sprintf("%s %v %s", data, change.Type, change.Path), err
			},
		},
		{
			calls:  "Client.ChildrenWithPosition Client.FollowWithProgress",
			before: one, after: two, want: "[] Created /a/b",
			run: func(x *trial) (any, error) {
				names, at, err := x.c.ChildrenWithPosition(x.ctx, "/a")
				must(x.other.Create(x.ctx, "/a/b", []byte("y")))
				change := must(first(x.c.FollowWithProgress(x.ctx, "/a", at)))
				return fmt.Sprintf("%v %v %s", names, change.Type, change.Path), err
			},
		},
	}
}

// leaseScenarios acquire and release. The result is the model while the lease is held.
func leaseScenarios() (all []scenario) {
	type (
		locks struct {
			mutex     *recipe.Mutex
			rw        *recipe.RWMutex
			semaphore *recipe.Semaphore
			election  *recipe.Election
		}
		runner = func(context.Context, recipe.Work) error
	)
	add := func(calls, curator, kazoo string, pick func(locks) runner) {
		for znode, layout := range map[string][]recipe.Option{curator: nil, kazoo: {recipe.WithKazooLayout()}} {
			run := func(x *trial) (held any, err error) {
				o := append([]recipe.Option{recipe.WithData(x.data("id"))}, layout...)
				x.scribble()
				l := locks{
					recipe.NewMutex(x.c, "/p", o...), recipe.NewRWMutex(x.c, "/p", o...),
					recipe.NewSemaphore(x.c, "/p", 1, o...), recipe.NewElection(x.c, "/p", o...),
				}
				err = pick(l)(x.ctx, func(context.Context, int64) error {
					x.w.Settle() // a semaphore may still be leaving its gate
					x.w.Until("only the lease has a znode", func() bool { return len(ephemerals(x.other, "/")) == 1 })
					held = x.read(model{}, "/")
					return nil
				})
				return held, err
			}
			all = append(all, scenario{calls: calls, run: run, want: fmt.Sprint(model{"/p/" + znode: "id"})})
		}
	}
	using := func(f acquire) runner {
		return func(ctx context.Context, work recipe.Work) error {
			lease := must(f(ctx))
			if lease.Path() == "" || lease.Token() == 0 || !lease.Deadline().After(time.Now()) {
				return errors.New("the lease is not valid")
			}
			return errors.Join(work(lease.Context(), lease.Token()), lease.Release(ctx))
		}
	}
	const writer, reader = "*__lock__*", "*__rlock__*"
	add("WithData WithKazooLayout NewMutex Mutex.Run", "*lock-*", writer, func(l locks) runner { return l.mutex.Run })
	add("Mutex.Lock Lease.Path Lease.Token Lease.Deadline Lease.Context Lease.Release", "*lock-*", writer,
		func(l locks) runner { return using(l.mutex.Lock) })
	add("Mutex.TryLock", "*lock-*", writer, func(l locks) runner { return using(l.mutex.TryLock) })
	add("NewRWMutex RWMutex.Run RWMutex.Lock", "*__WRIT__*", writer, func(l locks) runner { return l.rw.Run })
	add("RWMutex.TryLock", "*__WRIT__*", writer, func(l locks) runner { return using(l.rw.TryLock) })
	add("RWMutex.RunShared RWMutex.RLock", "*__READ__*", reader, func(l locks) runner { return l.rw.RunShared })
	add("RWMutex.TryRLock", "*__READ__*", reader, func(l locks) runner { return using(l.rw.TryRLock) })
	add("RWMutex.Downgrade", "*__READ__*", reader, func(l locks) runner {
		return using(func(ctx context.Context) (*recipe.Lease, error) {
			return l.rw.Downgrade(ctx, must(l.rw.Lock(ctx)))
		})
	})
	add("NewSemaphore Semaphore.Run Semaphore.Acquire", "leases/*lease-*", "*",
		func(l locks) runner { return l.semaphore.Run })
	add("Semaphore.TryAcquire", "leases/*lease-*", "*", func(l locks) runner { return using(l.semaphore.TryAcquire) })
	add("NewElection Election.Run Election.Campaign", "*latch-*", writer, func(l locks) runner {
		return func(ctx context.Context, work recipe.Work) error { return l.election.Run(ctx, "id", work) }
	})
	add("Election.TryCampaign", "*latch-*", writer, func(l locks) runner {
		return using(func(ctx context.Context) (*recipe.Lease, error) { return l.election.TryCampaign(ctx, "id") })
	})
	return all
}

func recipeScenarios() []scenario {
	const seven, nine = "\x00\x00\x00\x07", "\x00\x00\x00\x09"
	const two = "\x00\x00\x00\x00\x00\x00\x00\x02"
	set, members := model{"/dir/b": ""}, model{"/p/a": "x"}
	add := func(x *trial) (any, error) { return recipe.NewCounter(x.c, "/dir/n").Add(x.ctx, 2) }
	return []scenario{
		{calls: "NewBarrier Barrier.Set", after: set, once: true, run: func(x *trial) (any, error) {
			return "", recipe.NewBarrier(x.c, "/dir/b").Set(x.ctx)
		}},
		{calls: "Barrier.Remove", before: set, after: model{}, once: true, run: func(x *trial) (any, error) {
			return "", recipe.NewBarrier(x.c, "/dir/b").Remove(x.ctx)
		}},
		{calls: "Barrier.Wait", before: set, after: model{}, want: "map[]", run: func(x *trial) (any, error) {
			time.AfterFunc(time.Second, func() { x.write(nil) })
			err := recipe.NewBarrier(x.c, "/dir/b").Wait(x.ctx)
			return x.read(model{}, "/"), err
		}},
		{
			calls:  "NewCounter Counter.Add",
			before: model{"/dir/n": seven}, after: model{"/dir/n": nine}, once: true, want: "9", run: add,
		},
		{calls: "Counter.Add", after: model{"/dir/n": two}, once: true, want: "2", run: add},
		{calls: "Counter.Get", before: model{"/n": seven}, want: "7", run: func(x *trial) (any, error) {
			return recipe.NewCounter(x.c, "/n").Get(x.ctx)
		}},
		{
			calls: "Election.Leader Election.Observe Contenders",
			after: model{"/p/*latch-*": "id"}, want: "id id id true",
			run: func(x *trial) (any, error) {
				must(recipe.NewElection(x.other, "/p").Campaign(x.ctx, "id"))
				e, all := recipe.NewElection(x.c, "/p"), must(recipe.Contenders(x.ctx, x.c, "/p"))
				leader, observed := must(e.Leader(x.ctx)), must(first(e.Observe(x.ctx)))
				return fmt.Sprintf("%s %s %s %t", leader.ID, observed.ID, all[0].Data, all[0].Holds), nil
			},
		},
		{calls: "NewGroup Group.Join Member.Leave", want: fmt.Sprint(members), run: func(x *trial) (any, error) {
			member := must(recipe.NewGroup(x.c, "/p").Join(x.ctx, "a", x.data("x")))
			x.scribble()
			must(0, x.other.Delete(x.ctx, "/p/a", client.AnyVersion))
			x.w.Until("the member has rejoined", func() bool { return len(ephemerals(x.other, "/")) > 0 })
			return x.read(model{}, "/"), member.Leave(x.ctx)
		}},
		{calls: "Group.Members", before: members, want: "x", run: func(x *trial) (any, error) {
			return twice(x, func() []byte { return must(recipe.NewGroup(x.c, "/p").Members(x.ctx))["a"] })
		}},
		{
			calls: "Group.Observe", before: members, after: model{"/p/a": "x", "/p/b": "y"}, want: "map[a:x b:y]",
			run: func(x *trial) (any, error) {
				for seen, err := range recipe.NewGroup(x.c, "/p").Observe(x.ctx) {
					if err != nil || len(seen) > 1 {
						return fmt.Sprintf("%s", seen), err
					}
					x.own(seen["a"])
					x.scribble()
					seen["b"] = []byte("y") // this must not hide the change
					must(x.other.Create(x.ctx, "/p/b", []byte("y")))
				}
				return nil, nil
			},
		},
		{
			calls:  "NewCache Cache.Get Cache.All Cache.Changed Cache.Close",
			before: members, after: model{"/p/a": "y"}, want: "y",
			run: func(x *trial) (any, error) {
				cache := must(recipe.NewCache(x.ctx, x.c, "/p"))
				defer cache.Close()
				changed := cache.Changed()
				must(x.other.Set(x.ctx, "/p/a", []byte("y"), 0))
				<-changed
				x.w.Until("the cache has the change", func() bool { return cache.All()["/p/a"].Stat.Version == 1 })
				x.own(cache.All()["/p/a"].Data)
				return twice(x, func() []byte { z, _ := cache.Get("/p/a"); return z.Data })
			},
		},
	}
}
