//go:build linux

package crowd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"quoll/client"
)

const (
	mixValues    = 40     // distinct znodes that getData reads
	mixSmall     = 10_000 // bytes of the value that multiRead repeats
	mixPathBytes = 900    // of watches, events and children
)

// Crowd plays a mix on an ensemble. Its methods are the phases, and must be called one at a time.
type Crowd struct {
	Mix
	Servers, SecureServers []string
	Admin                  *client.Client // makes the writes that are not part of the load
	Roam                   bool           // a waiting client whose connection breaks moves on
	OnFailure              func()         // if not nil, is called before a failure is recorded

	clients []*mixClient
	dialing chan struct{} // a semaphore for handshakes
	stored  int           // an estimate of the bytes that Create has added to the tree

	mu       sync.Mutex
	failures []error
}

func mixPath(parent string, i int) string { return fmt.Sprintf("%s/%0*d", parent, mixPathBytes, i) }

// Create creates n znodes with size bytes each. Only the first 400 kB of them are created in order.
func (r *Crowd) Create(ctx context.Context, n, size int, path func(int) string) error {
	const perMulti, perZnode = 400_000, 100 // bytes
	data := make([]byte, size)
	const inFlight = 8
	for i := 0; i < n; {
		var multis sync.WaitGroup
		var errs [inFlight]error
		for m := 0; m < inFlight && i < n; m++ {
			txn := r.Admin.Txn()
			for batch := 0; i < n && batch < perMulti; i++ {
				txn.Create(path(i), data)
				batch += len(path(i)) + size + perZnode
				r.stored += len(path(i)) + size + perZnode
			}
			multis.Go(func() { _, errs[m] = txn.Commit(ctx) })
		}
		multis.Wait()
		if err := cmp.Or(errs[:]...); err != nil {
			return fmt.Errorf("create the znodes up to %.40s: %w", path(i-1), err)
		}
	}
	return nil
}

// Populate creates what the groups read.
func (r *Crowd) Populate(ctx context.Context) error {
	parents := []string{"/values", "/list", "/events", "/fill", "/small", mixPath("/events", 0)}
	err := r.Create(ctx, len(parents), mixSmall, func(i int) string { return parents[i] })
	for _, g := range r.groups {
		if err != nil {
			break
		}
		switch g.job {
		case jobData:
			err = r.Create(ctx, mixValues, g.size, func(i int) string { return fmt.Sprint("/values/", i) })
		case jobChildren:
			err = r.Create(ctx, g.size/(mixPathBytes+120), 0, func(i int) string { return mixPath("/list", i) })
		case jobCount:
			err = r.Create(ctx, 100_000, 0, func(i int) string { return fmt.Sprint("/small/", i) })
		default:
		}
	}
	return err
}

// Fill adds znodes until those that the crowd has created take about this many bytes.
func (r *Crowd) Fill(ctx context.Context, bytes int) error {
	const each = 8 << 10
	return r.Create(ctx, (bytes-r.stored)/(each+100), each-10, func(i int) string { return fmt.Sprint("/fill/", i) })
}

// Connect opens the sessions, with at most so many handshakes at once, and sets their watches. The
// clients are dealt to the given servers in turn.
func (r *Crowd) Connect(handshakes int, servers ...int) {
	r.dialing = make(chan struct{}, handshakes)
	for i := range r.groups {
		g, link := &r.groups[i], new(sharedLink)
		for n := range g.clients {
			c := &mixClient{group: g, run: r, n: n, id: len(r.clients), link: link, server: servers[n%len(servers)]}
			r.clients = append(r.clients, c)
		}
	}
	r.phase((*mixClient).connect)
	r.phase((*mixClient).setWatches)
}

// Work has all clients do their jobs at the same time.
func (r *Crowd) Work(ctx context.Context) {
	var writer sync.WaitGroup
	defer writer.Wait()
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	writer.Go(func() { r.makeEvents(ctx) })
	r.phase((*mixClient).work)
	r.phase((*mixClient).ping)
}

// Wait keeps the sessions alive until ctx is done, and then checks that they are.
func (r *Crowd) Wait(ctx context.Context) {
	r.phase(func(c *mixClient) error {
		for {
			select {
			case <-ctx.Done():
				return c.keepAlive()
			case <-time.After(mixTimeout/4 - time.Since(c.heard)):
			}
			if err := c.keepAlive(); err != nil {
				return err
			}
		}
	})
}

// Disconnect closes the connections, and leaves the sessions to expire.
func (r *Crowd) Disconnect() {
	for _, c := range r.clients {
		c.close()
	}
}

// phase calls step for all remaining clients at once. Those that finish early keep their sessions.
func (r *Crowd) phase(step func(*mixClient) error) {
	var working, pinging sync.WaitGroup
	done := make(chan struct{})
	for _, c := range r.clients {
		if c.failed {
			continue
		}
		working.Add(1)
		pinging.Go(func() {
			c.check(step(c))
			working.Done()
			for !c.failed {
				if time.Since(c.heard) >= mixTimeout/4 {
					c.check(c.keepAlive())
				}
				select {
				case <-done:
					return
				case <-time.After(mixTimeout/4 - time.Since(c.heard)):
				}
			}
		})
	}
	working.Wait()
	close(done)
	pinging.Wait()
}

// fail records that a client was turned away.
func (r *Crowd) fail(err error) {
	if r.OnFailure != nil {
		r.OnFailure()
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.failures = append(r.failures, err)
}

// Failures returns an error for each client that was turned away.
func (r *Crowd) Failures() []error {
	r.mu.Lock()
	defer r.mu.Unlock()
	return slices.Clone(r.failures)
}

// makeEvents changes a znode as often as the watchers of events expect.
func (r *Crowd) makeEvents(ctx context.Context) {
	const perMulti = 500
	for _, g := range r.groups {
		for i := 0; g.job == jobEvents && i <= g.size/mixPathBytes/perMulti; i++ {
			txn, path := r.Admin.Txn(), mixPath("/events", 0)
			for range perMulti {
				txn.Set(path, nil, client.AnyVersion)
			}
			if _, err := txn.Commit(ctx); err != nil {
				if !errors.Is(err, context.Canceled) {
					r.fail(fmt.Errorf("the writer of events: %w", err))
				}
				return
			}
		}
	}
}
