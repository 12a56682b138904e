package documented

import (
	"context"
	"crypto/tls"
	"errors"
	"net"
	"testing"
	"time"

	"quoll"
	"quoll/client"
	"quoll/client/recipe"
	"quoll/kerberos"
	"quoll/quolltest"
	transport "quoll/transport/client"
	"quoll/transport/wire"
)

// This file follows CLIENT.md.

func connect(t *testing.T, servers int) (context.Context, *client.Client, *quolltest.Ensemble) {
	t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	t.Cleanup(cancel)
	e := quolltest.Start(t, servers, func(*quoll.Config) {})
	c, err := client.Connect(ctx, e.ConnectString(), client.WithSessionTimeout(30*time.Second))
	check(t, err)
	t.Cleanup(func() { c.Close(ctx) })
	return ctx, c, e
}

func work(context.Context, int64) error { return nil }

// "Connect". An ACL needs package wire, and a Kerberos login needs package kerberos.
var _ = []client.Option{
	client.WithTLS(&tls.Config{}),
	client.WithDigest("user", "password"),
	client.WithSASL("user", "password"),
	client.WithFollowConfig(),
	client.WithACL(client.ACL{Perms: wire.PermAll, Scheme: "auth"}),
	client.WithTransport(func(o *transport.Options) {
		o.Dial = func(ctx context.Context, address string) (net.Conn, error) {
			return new(net.Dialer).DialContext(ctx, "tcp", address)
		}
		o.Login = func(string) (transport.Login, []byte, error) {
			ticket, err := kerberos.TicketFor("zoo1", "krb5cc", "krb5.conf")
			if err != nil {
				return nil, nil, err
			}
			return kerberos.NewLogin(ticket)
		}
	}),
}

var (
	_ = []client.State{client.Connected, client.Disconnected, client.Expired, client.Closed}
	_ = []client.EventType{client.Resync, client.Progress}
	_ = []wire.Perm{wire.PermRead, wire.PermWrite, wire.PermCreate, wire.PermDelete, wire.PermAdmin}
	_ = []error{
		client.ErrNoNode, client.ErrNodeExists, client.ErrBadVersion, client.ErrNotEmpty, client.ErrNoAuth,
		client.ErrConnectionLoss, client.ErrClosed, client.ErrTooOld, recipe.ErrLost, recipe.ErrLocked,
	}

	_ = []client.Stat{wire.Stat{}}
	_ = []client.ACL{wire.ACL{}}

	// The options that WithTransport exposes, and the error of a write that is safe to retry.
	_ = transport.Options{
		Goodbye:    true,
		Root:       "/app",
		Dial:       transport.DialFunc(nil),
		User:       &transport.User{Name: "user", Password: "password"},
		Identities: []transport.Identity{{Scheme: "digest", Auth: []byte("user:password")}},
		OnEvent:    func(e transport.Event) { _ = e.Path },
	}
	_ = transport.ErrNotSent
)

// The types that "Leases" and "Recipes" name.
var (
	_ func(*recipe.Mutex, context.Context) (*recipe.Lease, error)            = (*recipe.Mutex).Lock
	_ func(*recipe.RWMutex, context.Context) (*recipe.Lease, error)          = (*recipe.RWMutex).RLock
	_ func(*recipe.Semaphore, context.Context) (*recipe.Lease, error)        = (*recipe.Semaphore).Acquire
	_ func(*recipe.Election, context.Context, string) (*recipe.Lease, error) = (*recipe.Election).Campaign
)

// "Read and write".
func TestReadAndWrite(t *testing.T) {
	ctx, c, _ := connect(t, 1)
	if state, _ := c.State(); state != client.Connected || c.SessionTimeout() == 0 {
		t.Fatal(state)
	}
	open := client.Permit(client.ACL{Perms: wire.PermAll, Scheme: "world", ID: "anyone"})
	_, err := c.Create(ctx, "/app/config", []byte("v1"), client.Parents(), open)
	check(t, err)
	old, stat, err := c.Get(ctx, "/app/config")
	check(t, err)
	_, err = c.Txn().
		Set("/app/config", []byte("v2"), stat.Version).
		Create("/app/backup-", old, client.Sequential()).
		Commit(ctx)
	check(t, err)
	check(t, c.Sync(ctx))
}

// "Watch".
func TestWatchAndFollow(t *testing.T) {
	ctx, c, _ := connect(t, 1)
	_, err := c.Create(ctx, "/jobs", nil)
	check(t, err)
	events, err := c.Watch(ctx, "/jobs")
	check(t, err)
	subtree, err := c.WatchTree(ctx, "/jobs")
	check(t, err)
	_, _, _, err = c.GetWithPosition(ctx, "/jobs")
	check(t, err)
	_, at, err := c.ChildrenWithPosition(ctx, "/jobs")
	check(t, err)

	_, err = c.Create(ctx, "/jobs/a", nil)
	check(t, err)
	if event := <-events; event.Path != "/jobs" {
		t.Errorf("Watch: %v", event)
	}
	if event := <-subtree; event.Path != "/jobs/a" {
		t.Errorf("WatchTree: %v", event)
	}
	for change, err := range c.Follow(ctx, "/jobs", at) {
		check(t, err)
		if change.Path != "/jobs/a" || change.Type == client.Resync || change.Position == at {
			t.Error(change)
		}
		break
	}
	for _, err := range c.FollowWithProgress(ctx, "/jobs", client.Position{Zxid: at.Zxid}) {
		check(t, err)
		break
	}
}

// "Leases", and the recipes that return one.
func TestLocks(t *testing.T) {
	ctx, c, _ := connect(t, 1)
	mutex := recipe.NewMutex(c, "/locks/report")
	check(t, mutex.Run(ctx, work))
	lease, err := mutex.Lock(ctx)
	check(t, err)
	if _, err = mutex.TryLock(ctx); !errors.Is(err, recipe.ErrLocked) {
		t.Error(err)
	}
	_, err = c.Txn().Check(lease.Path(), client.AnyVersion).Commit(ctx)
	check(t, err)
	_, err = recipe.Contenders(ctx, c, "/locks/report")
	check(t, err)
	check(t, errors.Join(work(lease.Context(), lease.Token()), lease.Release(ctx)))

	rw := recipe.NewRWMutex(c, "/rw", recipe.WithKazooLayout())
	lease, err = rw.Lock(ctx)
	check(t, err)
	lease, err = rw.Downgrade(ctx, lease)
	check(t, err)
	check(t, errors.Join(lease.Release(ctx), rw.Run(ctx, work)))

	semaphore := recipe.NewSemaphore(c, "/slots", 3)
	_, err = semaphore.Acquire(ctx)
	check(t, err)
	_, err = semaphore.TryAcquire(ctx)
	check(t, err)
	check(t, semaphore.Run(ctx, work))

	election := recipe.NewElection(c, "/scheduler")
	check(t, election.Run(ctx, "host-1:8080", work))
	_, err = election.Campaign(ctx, "host-1:8080")
	check(t, err)
	leader, err := election.Leader(ctx)
	check(t, err)
	for seen, err := range election.Observe(ctx) {
		check(t, err)
		if seen.ID != leader.ID || seen.Token != leader.Token {
			t.Error(seen, leader)
		}
		break
	}
}

// "Group", "Cache", "Barrier" and "Counter".
func TestOtherRecipes(t *testing.T) {
	ctx, c, _ := connect(t, 1)
	group := recipe.NewGroup(c, "/workers")
	member, err := group.Join(ctx, "a", []byte("address"))
	check(t, err)
	for _, err := range group.Observe(ctx) {
		check(t, err)
		break
	}
	check(t, member.Leave(ctx))

	cache, err := recipe.NewCache(ctx, c, "/flags")
	check(t, err)
	defer cache.Close()
	_, err = c.Create(ctx, "/flags/beta", []byte("on"), client.Parents())
	check(t, err)
	for {
		changed := cache.Changed()
		if flag, ok := cache.Get("/flags/beta"); ok && string(flag.Data) == "on" {
			break
		}
		select {
		case <-changed:
		case <-ctx.Done():
			t.Fatal(ctx.Err())
		}
	}

	barrier := recipe.NewBarrier(c, "/barrier")
	check(t, errors.Join(barrier.Set(ctx), barrier.Remove(ctx), barrier.Wait(ctx)))
	_, err = recipe.NewCounter(c, "/counter").Add(ctx, 1)
	check(t, err)
}

// "Test your application".
func TestQuolltest(t *testing.T) {
	ctx, c, e := connect(t, 3)
	lease, err := recipe.NewMutex(c, "/lock").Lock(ctx)
	check(t, err)
	e.Expire(c.SessionID())
	<-lease.Context().Done()
	if !errors.Is(context.Cause(lease.Context()), recipe.ErrLost) {
		t.Error(context.Cause(lease.Context()))
	}
	leader := e.Leader()
	e.Stop(leader)
	e.Restart(leader)

	link := e.Link()
	linked, err := client.Connect(ctx, link.ConnectString())
	check(t, err)
	defer linked.Close(ctx)
	for _, lose := range []func(...quolltest.LossOption){link.LoseRequest, link.LoseResponse} {
		lose(quolltest.Skip(0), quolltest.Meanwhile(link.Cut))
		if _, err = linked.Create(ctx, "/job-", nil, client.Sequential()); !errors.Is(err, client.ErrConnectionLoss) {
			t.Error(err)
		}
		link.Reconnect()
		check(t, linked.Sync(ctx))
	}
}
