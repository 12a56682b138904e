// Package dns resolves host names so that a failed name server does not become an outage.
//
// The system's resolver waits five seconds for each silent name server, which is longer than most
// timeouts here. Every lookup in this package is therefore hedged across the name servers. A Cache
// also keeps the addresses of an ensemble's members for when none of them responds.
package dns

import (
	"context"
	"errors"
	"net"
	"net/netip"
	"slices"
	"sync"
	"time"
)

const (
	hedgeDelay    = 50 * time.Millisecond // head start of the system's resolver
	hedgeInterval = time.Second           // timeout of a hedged query, and time between two of them
)

// Resolver is a net.Resolver with hedged lookups.
type Resolver struct{}

// LookupHost is like net.Resolver.LookupHost, but sorts the addresses in the order to dial them.
func (Resolver) LookupHost(ctx context.Context, host string) ([]string, error) {
	if !isName(host) {
		return net.DefaultResolver.LookupHost(ctx, host) // sends no query
	}
	return lookup(ctx, func(ctx context.Context, r *net.Resolver) (addrs []string, err error) {
		ips, err := r.LookupIPAddr(ctx, host)
		for _, ip := range ips {
			addrs = append(addrs, ip.String())
		}
		return addrs, err
	})
}

// LookupNetIP is like net.Resolver.LookupNetIP.
func (Resolver) LookupNetIP(ctx context.Context, network, host string) ([]netip.Addr, error) {
	return lookup(ctx, func(ctx context.Context, r *net.Resolver) ([]netip.Addr, error) {
		return r.LookupNetIP(ctx, network, host)
	})
}

// LookupAddr is like net.Resolver.LookupAddr.
func (Resolver) LookupAddr(ctx context.Context, addr string) ([]string, error) {
	return lookup(ctx, func(ctx context.Context, r *net.Resolver) ([]string, error) { return r.LookupAddr(ctx, addr) })
}

// LookupSRV is like net.Resolver.LookupSRV, but returns no canonical name.
func (Resolver) LookupSRV(ctx context.Context, service, proto, name string) (string, []*net.SRV, error) {
	records, err := lookup(ctx, func(ctx context.Context, r *net.Resolver) ([]*net.SRV, error) {
		_, found, err := r.LookupSRV(ctx, service, proto, name)
		return found, err
	})
	return "", records, err
}

// isName reports whether host needs a lookup.
func isName(host string) bool {
	_, err := netip.ParseAddr(host)
	return host != "" && err != nil
}

func lookup[T any](ctx context.Context, query func(context.Context, *net.Resolver) ([]T, error)) ([]T, error) {
	system := net.DefaultResolver
	if system.Dial != nil { // the program has chosen its own name servers
		return query(ctx, system)
	}
	return hedge(ctx, nameServers, func(ctx context.Context, server string) ([]T, error) {
		r := &net.Resolver{PreferGo: system.PreferGo || server != "", StrictErrors: system.StrictErrors}
		r.Dial = func(ctx context.Context, network, address string) (net.Conn, error) {
			if server != "" {
				address = server
			}
			conn, err := new(net.Dialer).DialContext(ctx, network, address)
			if err == nil {
				context.AfterFunc(ctx, func() { // package net obeys only the deadline
					if errors.Is(ctx.Err(), context.Canceled) {
						conn.Close()
					}
				})
			}
			return conn, err
		}
		return query(ctx, r)
	})
}

// hedge runs query on the system's resolver, which is server "". While that is slow, it also
// queries each of servers, and returns the first records found. Only the system's resolver can fail
// the lookup, because a fallback name server may not know private names.
func hedge[T any](
	ctx context.Context, servers func() []string, query func(ctx context.Context, server string) ([]T, error),
) ([]T, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	found := make(chan []T, 1)
	poll := func(server string) {
		for ctx.Err() == nil {
			attempt, stop := context.WithTimeout(ctx, hedgeInterval)
			if records, _ := query(attempt, server); len(records) > 0 {
				select {
				case found <- records:
				default:
				}
				cancel()
			}
			<-attempt.Done()
			stop()
		}
	}
	delay := hedgeDelay
	if deadline, ok := ctx.Deadline(); ok {
		delay = min(delay, time.Until(deadline)/4)
	}
	defer time.AfterFunc(delay, func() {
		for _, server := range servers() {
			go poll(server)
		}
	}).Stop()
	records, err := query(ctx, "")
	if len(found) > 0 {
		return <-found, nil
	}
	return records, err
}

// nameServers returns the system's name servers. Package net does not export them, so this records
// what a lookup tries to dial. It sends nothing.
func nameServers() (servers []string) {
	var mu sync.Mutex
	r := net.Resolver{PreferGo: true, Dial: func(_ context.Context, _, address string) (net.Conn, error) {
		mu.Lock()
		defer mu.Unlock()
		if !slices.Contains(servers, address) {
			servers = append(servers, address)
		}
		return nil, errors.ErrUnsupported
	}}
	_, _ = r.LookupTXT(context.Background(), "invalid.")
	return servers
}
