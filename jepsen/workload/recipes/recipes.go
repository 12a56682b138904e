// Package recipes is the workload that runs package client/recipe itself. Its clients contend for a
// mutex, a read-write lock, a semaphore and an election, and record each lease for package check.
//
// In addition to the run's faults, the clients cause their own: they cancel waits at random
// moments, break their connections, and cut themselves off while they hold a lease until their
// session expires. Unlike the generators of package workload they need real time and real
// connections, so the simulator cannot run them. progress.go checks that the recipes also make
// progress.
package recipes

import (
	"context"
	"log/slog"
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"quoll/client"
	"quoll/client/recipe"
	"quoll/jepsen/history"
	transport "quoll/transport/client"
)

// Options configures the workload.
type Options struct {
	Client  transport.Options // servers, credentials and session timeout
	Root    string            // the znode under which the recipes live
	Clients int
	For     time.Duration
	Seed    uint64
}

// Run is a running workload.
type Run struct {
	Options
	began   time.Time
	clients []*contender
	steady  []*contender // one per server; see keep
	wg      sync.WaitGroup

	mu     sync.Mutex
	leases []history.Lease
	stalls []history.Lease // that faults may explain
}

// contender is a client. It contends for all recipes at once.
type contender struct {
	*client.Client
	line
	id int
}

// kind is a recipe and how to acquire it.
type kind struct {
	name         string
	limit        int
	shared       bool
	acquire, try func(context.Context) (*recipe.Lease, error)
}

func (r *Run) kinds(c *client.Client) []kind {
	const limit = 2
	rw, election := recipe.NewRWMutex(c, r.Root+"/rwmutex"), recipe.NewElection(c, r.Root+"/election")
	mutex, semaphore := recipe.NewMutex(c, r.Root+"/mutex"), recipe.NewSemaphore(c, r.Root+"/semaphore", limit)
	campaign := func(ctx context.Context) (*recipe.Lease, error) { return election.Campaign(ctx, "candidate") }
	tryCampaign := func(ctx context.Context) (*recipe.Lease, error) { return election.TryCampaign(ctx, "candidate") }
	return []kind{
		{"mutex", 1, false, mutex.Lock, mutex.TryLock},
		{"rwmutex", 1, false, rw.Lock, rw.TryLock},
		{"rwmutex", 1, true, rw.RLock, rw.TryRLock},
		{"semaphore", limit, false, semaphore.Acquire, semaphore.TryAcquire},
		{"election", 1, false, campaign, tryCampaign},
	}
}

// connect returns a client that starts at the server with its number.
func (r *Run) connect(ctx context.Context, id int, timeout, latency time.Duration) (c *contender, err error) {
	c = &contender{id: id, latency: latency}
	opts, first := r.Client, id%len(r.Client.Servers)
	opts.Servers, opts.Shuffle = slices.Concat(opts.Servers[first:], opts.Servers[:first]), false
	opts.Dial = c.dialer(r.Client)
	opts.TLS = nil
	opts.TLSConfig = nil
	opts.SessionTimeout = timeout
	c.Client, err = client.Connect(ctx, opts.Servers[0], client.WithTransport(func(t *transport.Options) { *t = opts }),
		client.WithLogger(slog.New(slog.DiscardHandler)))
	return c, err
}

// Start connects the clients, which contend until For has elapsed or ctx ends. The caller must call
// Close.
func Start(ctx context.Context, o Options) (*Run, error) {
	r := &Run{Options: o}
	for id := range o.Clients + len(o.Client.Servers) {
		group, timeout := &r.clients, o.Client.SessionTimeout
		if id >= o.Clients {
			group, timeout = &r.steady, defaultTimeout
		}
		c, err := r.connect(ctx, id, timeout, 0)
		if err != nil {
			r.Close(ctx)
			return nil, err
		}
		*group = append(*group, c)
	}
	r.began = time.Now()
	for _, c := range r.steady {
		r.wg.Go(func() { r.keep(ctx, c) })
	}
	for _, c := range r.clients {
		for i, k := range r.kinds(c.Client) {
			r.wg.Go(func() {
				running, cancel := context.WithTimeout(ctx, o.For)
				defer cancel()
				for rnd := rand.New(rand.NewPCG(o.Seed, uint64(c.id<<8|i))); running.Err() == nil; {
					r.contend(running, c, k, rnd)
				}
			})
		}
	}
	return r, nil
}

// contend tries once to acquire a lease, and holds it for a moment.
func (r *Run) contend(ctx context.Context, c *contender, k kind, rnd *rand.Rand) {
	upTo := func(d time.Duration) time.Duration { return time.Duration(rnd.Int64N(int64(d))) }
	time.Sleep(upTo(100 * time.Millisecond))
	waiting, acquire := ctx, k.acquire
	switch rnd.IntN(50) {
	case 0:
		defer time.AfterFunc(upTo(2*time.Millisecond), c.hangUp).Stop() // most likely with a request in flight
	case 1, 2, 3, 4, 5:
		var cancel context.CancelFunc
		waiting, cancel = context.WithTimeout(ctx, upTo(5*time.Millisecond))
		defer cancel()
	case 6, 7, 8, 9, 10:
		acquire = func(ctx context.Context) (*recipe.Lease, error) { return r.try(ctx, c, k) }
	}
	lease, err := acquire(waiting)
	if err != nil {
		return
	}
	duration := upTo(20 * time.Millisecond)
	if rnd.IntN(300) == 0 {
		duration = 2 * r.Client.SessionTimeout
		c.cut(duration)
	}
	r.hold(ctx, c, k, lease, duration)
}

// hold keeps a lease until duration has elapsed or it is lost, and then releases and records it.
func (r *Run) hold(ctx context.Context, c *contender, k kind, lease *recipe.Lease, duration time.Duration) {
	l := history.Lease{Recipe: k.name, Limit: k.limit, Shared: k.shared, Client: c.id, Token: lease.Token(), From: r.now()}
	session := c.SessionID()
	for ctx.Err() == nil {
		// Check the lease a little after reading the clock, so that a stall of this process does not
		// look like a context that was canceled too late.
		now := r.now()
		time.Sleep(2 * time.Millisecond)
		if lease.Context().Err() != nil {
			break
		}
		l.Until = now
		if now-l.From >= duration.Microseconds() {
			break
		}
	}
	now := r.now()
	err := lease.Release(ctx)
	state, _ := c.State()
	l.Lost = err != nil || state != client.Connected || c.SessionID() != session
	if !l.Lost {
		l.Until = now
	}
	r.record(l)
}

func (r *Run) now() int64 { return time.Since(r.began).Microseconds() }

func (r *Run) record(l history.Lease) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.leases = append(r.leases, l)
}

// Drain waits for the clients to finish, and then has each acquire every recipe once more. Call it
// when the faults are healed. The sessions are still open, so a leaked znode blocks the recipe,
// which is recorded as a failure when ctx ends. Finally it runs the probes for progress.
func (r *Run) Drain(ctx context.Context) {
	r.wg.Wait()
	for _, c := range r.clients {
		c.cut(0)
	}
	for _, c := range r.clients {
		for _, k := range r.kinds(c.Client) {
			lease, err := k.acquire(ctx)
			if err != nil {
				r.record(history.Lease{Recipe: k.name, Client: c.id, From: r.now(), Failure: err.Error()})
				return
			}
			r.hold(ctx, c, k, lease, 0)
		}
	}
	r.probe(ctx)
}

// Leases returns the leases that have ended so far.
func (r *Run) Leases() []history.Lease {
	r.mu.Lock()
	defer r.mu.Unlock()
	return slices.Clone(r.leases)
}

// Close waits for the clients to finish and closes their sessions.
func (r *Run) Close(ctx context.Context) {
	r.wg.Wait()
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), r.Client.SessionTimeout)
	defer cancel()
	for _, c := range slices.Concat(r.clients, r.steady) {
		_ = c.Close(ctx) // otherwise the session expires
	}
}
