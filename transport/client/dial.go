package client

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"slices"
	"strings"
	"time"

	"quoll/internal/dns"
)

// This file chooses a server, opens a connection to it, and paces the attempts.

// Connect opens a connection as a Client would, with TLS if configured. It is for programs that
// speak the protocol themselves.
func (o *Options) Connect(ctx context.Context, server string) (net.Conn, error) {
	conn, err := o.dial(ctx, server)
	if err != nil {
		return nil, err
	}
	return o.secure(ctx, conn, server)
}

func (o *Options) dial(ctx context.Context, addr string) (net.Conn, error) {
	if o.Dial != nil {
		return o.Dial(ctx, addr)
	}
	return dns.Dial(ctx, new(net.Dialer), addr)
}

// secure adds TLS to conn if that is configured, and closes conn on failure. Certificates must name
// the server, whichever of its addresses conn leads to.
func (o *Options) secure(ctx context.Context, conn net.Conn, server string) (net.Conn, error) {
	switch {
	case o.TLS != nil:
		return o.TLS.Connect(ctx, conn, server)
	case o.TLSConfig == nil:
		return conn, nil
	}
	config := o.TLSConfig.Clone()
	if config.ServerName == "" {
		config.ServerName, _, _ = net.SplitHostPort(server)
	}
	secured := tls.Client(conn, config)
	if err := secured.HandshakeContext(ctx); err != nil {
		conn.Close()
		return nil, err
	}
	return secured, nil
}

// addresses resolves a server's name. IPv4 addresses come first, as in ZooKeeper's Java client.
// hosts estimates how many machines they belong to, since one may have an address of each family.
func (c *Client) addresses(ctx context.Context, server string) (addrs []string, hosts int, err error) {
	host, port, err := net.SplitHostPort(server)
	if err != nil || host == "" || (c.opts.Resolve == nil && c.opts.Dial != nil) {
		return []string{server}, 1, nil //nolint:nilerr // the dialer decides what is a valid address
	}
	ips, err := c.resolve(ctx, host)
	if err != nil {
		return nil, 0, err
	}
	if len(ips) == 0 {
		return nil, 0, &net.DNSError{Err: "no addresses", Name: host, IsNotFound: true}
	}
	var v4, v6 []string
	for _, ip := range c.opts.ordered(ips) {
		if strings.Contains(ip, ":") {
			v6 = append(v6, net.JoinHostPort(ip, port))
		} else {
			v4 = append(v4, net.JoinHostPort(ip, port))
		}
	}
	return append(v4, v6...), max(len(v4), len(v6)), nil
}

// ordered returns servers or addresses in the order in which to try them.
func (o *Options) ordered(list []string) []string {
	if o.Shuffle {
		list = slices.Clone(list)
		rand.Shuffle(len(list), func(i, j int) { list[i], list[j] = list[j], list[i] })
	}
	return list
}

// connect tries each address of the next server. It returns the error of the first one, unless a
// later one reached a server. The error wraps a slowLookupError if the lookup timed out.
func (c *Client) connect(ctx context.Context, lookupTimeout time.Duration) error {
	servers := c.servers()
	server := servers[c.next%len(servers)]
	c.next = c.next%len(servers) + 1
	deadline := time.Now().Add(lookupTimeout)
	lookup, cancel := context.WithDeadline(ctx, deadline)
	addrs, hosts, err := c.addresses(lookup, server)
	cancel()
	if err != nil && ctx.Err() == nil && time.Until(deadline) <= 0 {
		err = slowLookupError{err}
	}
	if err != nil {
		return fmt.Errorf("connect to %s: %w", server, err)
	}
	if i := slices.Index(addrs, c.addr); i >= 0 && c.opts.FastFailover { // it has just failed, so try it last
		addrs = slices.Concat(addrs[:i], addrs[i+1:], addrs[i:i+1])
	}
	for _, addr := range addrs {
		failure := c.attempt(ctx, server, addr, c.attemptTimeout(hosts))
		if failure == nil || errors.Is(failure, ErrSessionExpired) {
			return failure
		}
		if err == nil || errors.Is(failure, ErrNotServing) {
			err = failure
		}
	}
	return err
}

// pause waits between two rounds of attempts. It returns false if ctx is done first.
func (c *Client) pause(ctx context.Context) bool {
	d := c.opts.RetryPause
	if limit := c.timing().Pause; limit > 0 {
		c.backoff = min(max(2*c.backoff, d), limit)
		d = c.backoff - rand.N(c.backoff/2+1)
	}
	select {
	case <-time.After(d):
		return true
	case <-ctx.Done():
		return false
	}
}
