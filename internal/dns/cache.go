package dns

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"net"
	"sync"
	"time"
)

const (
	refreshInterval = 5 * time.Second
	refreshTimeout  = 10 * time.Second
	// refreshWait is how long a lookup may take before the last good addresses are used instead.
	refreshWait = 25 * time.Millisecond
	// deletedDialTimeout keeps the address of a deleted pod from delaying the dial to its successor.
	deletedDialTimeout = 500 * time.Millisecond
)

// Cache keeps the last good addresses of an ensemble's members. Every use starts a lookup and waits
// briefly for it, so addresses are current while DNS works. It is safe for concurrent use.
type Cache struct {
	lookup  func(ctx context.Context, host string) ([]string, error)
	logger  *slog.Logger
	ctx     context.Context // ends with Run
	cancel  context.CancelFunc
	lookups sync.WaitGroup

	mu      sync.Mutex
	entries map[string]*entry
}

// entry is the state of one host.
type entry struct {
	addrs   []string      // from the last successful lookup
	deleted error         // not nil if DNS has since reported that the name does not exist
	err     error         // of the last lookup
	started time.Time     // of the last lookup; zero if the host was never used
	done    chan struct{} // closed when the lookup in flight ends; nil if there is none
}

// NewCache returns a cache of the results of lookup.
func NewCache(lookup func(ctx context.Context, host string) ([]string, error), logger *slog.Logger) *Cache {
	c := &Cache{lookup: lookup, logger: logger}
	c.ctx, c.cancel = context.WithCancel(context.Background())
	return c
}

// SetHosts replaces the hosts to cache. It never waits for a lookup.
func (c *Cache) SetHosts(hosts []string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	entries := map[string]*entry{}
	for _, host := range hosts {
		if isName(host) {
			entries[host] = cmp.Or(c.entries[host], &entry{})
		}
	}
	c.entries = entries
}

// Run refreshes the hosts that have been used. When ctx ends, it stops all lookups and returns.
func (c *Cache) Run(ctx context.Context) {
	for {
		select {
		case <-ctx.Done():
			c.mu.Lock()
			c.cancel()
			c.mu.Unlock()
			c.lookups.Wait()
			return
		case <-time.After(refreshInterval):
		}
		c.mu.Lock()
		for host, e := range c.entries {
			if !e.started.IsZero() {
				c.refresh(host, e)
			}
		}
		c.mu.Unlock()
	}
}

// refresh starts a lookup, unless one is in flight. The caller holds mu.
func (c *Cache) refresh(host string, e *entry) {
	if e.done != nil {
		return
	}
	e.started, e.done = time.Now(), make(chan struct{})
	c.lookups.Go(func() {
		ctx, cancel := context.WithTimeout(c.ctx, refreshTimeout)
		defer cancel()
		addrs, err := c.lookup(ctx, host)
		c.mu.Lock()
		before := *e
		if err == nil {
			e.addrs, e.deleted = addrs, nil
		} else if failure, ok := errors.AsType[*net.DNSError](err); ok && failure.IsNotFound {
			e.deleted = err
		}
		e.err, e.done = err, nil
		c.mu.Unlock()
		close(before.done)
		if err != nil && before.err == nil && before.addrs != nil && c.ctx.Err() == nil {
			c.logger.Warn("cannot resolve a server's host name; keeping its last addresses",
				"host", host, "addresses", before.addrs, "err", err)
		}
	})
}

// resolve returns the last good addresses of host, and an error unless they are still valid.
func (c *Cache) resolve(ctx context.Context, host string) ([]string, error) {
	c.mu.Lock()
	e := c.entries[host]
	if e == nil || c.ctx.Err() != nil {
		c.mu.Unlock()
		return c.lookup(ctx, host)
	}
	c.refresh(host, e)
	done := e.done
	var slow <-chan time.Time
	if e.addrs != nil {
		slow = time.After(refreshWait - time.Since(e.started))
	}
	c.mu.Unlock()
	select {
	case <-done:
	case <-slow:
	case <-ctx.Done():
		return nil, &net.DNSError{Err: "no response", Name: host, UnwrapErr: ctx.Err(), IsTimeout: true}
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if e.addrs == nil {
		return nil, e.err
	}
	return e.addrs, e.deleted
}

// LookupHost returns the addresses from which a certificate for host may be presented. A member's
// addresses outlast a DNS outage, but not a response that replaces them or denies the name. The
// caller must not modify them.
func (c *Cache) LookupHost(ctx context.Context, host string) ([]string, error) {
	addrs, err := c.resolve(ctx, host)
	if err != nil {
		return nil, err
	}
	return addrs, nil
}

// Dial connects to one of the last good addresses of a host:port. It tries them even if the name no
// longer exists, since the handshake that follows identifies the peer.
func (c *Cache) Dial(ctx context.Context, dial DialFunc, address string) (net.Conn, error) {
	host, port, _ := net.SplitHostPort(address)
	if !isName(host) {
		return dial(ctx, address)
	}
	addrs, err := c.resolve(ctx, host)
	if err == nil {
		return dialAny(ctx, dial, addrs, port)
	}
	ctx, cancel := context.WithTimeout(ctx, deletedDialTimeout)
	defer cancel()
	if conn, failure := dialAny(ctx, dial, addrs, port); failure == nil {
		return conn, nil
	}
	return nil, err
}
