package dns

import (
	"context"
	"log/slog"
	"math/rand/v2"
	"net"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
)

// respond acts as a name server in the given state. Any other state is the address to return.
func respond(ctx context.Context, state string) ([]string, error) {
	state, slow := strings.CutPrefix(state, "slow-")
	if slow {
		time.Sleep(3 * time.Second)
	}
	switch state {
	case "silent":
		<-ctx.Done()
		return nil, ctx.Err()
	case "servfail", "nxdomain":
		return nil, &net.DNSError{Err: state, IsNotFound: state == "nxdomain"}
	}
	return []string{state}, nil
}

func TestHedge(t *testing.T) {
	for _, c := range []struct {
		system, servers, want string
		timeout, took         time.Duration
	}{
		{"a", "b", "a", time.Minute, 0},
		{"nxdomain", "b", "", time.Minute, 0},
		{"silent", "silent servfail b", "b", time.Minute, hedgeDelay},
		{"silent", "silent b", "b", 40 * time.Millisecond, 10 * time.Millisecond},
		{"slow-a", "nxdomain", "a", time.Minute, 3 * time.Second},
		{"silent", "silent recovers", "recovers", time.Minute, hedgeDelay + hedgeInterval},
		{"silent", "silent", "", time.Minute, time.Minute},
	} {
		synctest.Test(t, func(t *testing.T) {
			ctx, cancel := context.WithTimeout(t.Context(), c.timeout)
			defer cancel()
			began, servers := time.Now(), func() []string { return strings.Fields(c.servers) }
			got, err := hedge(ctx, servers, func(ctx context.Context, server string) ([]string, error) {
				if server == "" {
					server = c.system
				} else if server == "recovers" && time.Since(began) < hedgeInterval {
					server = "nxdomain"
				}
				return respond(ctx, server)
			})
			require.Equal(t, c.want, strings.Join(got, ""), c)
			require.Equal(t, c.want == "", err != nil, c)
			require.Equal(t, c.took, time.Since(began), c)
		})
	}
}

func TestNameServersAreFound(t *testing.T) {
	require.NotEmpty(t, nameServers()) // package net has defaults
}

type fakeConn struct {
	net.Conn
	host string
	open *atomic.Int32
}

func (c fakeConn) Close() error { c.open.Add(-1); return nil }

// fakeDial treats each host as a state for respond, and counts the open connections.
func fakeDial(open *atomic.Int32) DialFunc {
	return func(ctx context.Context, address string) (net.Conn, error) {
		host, _, _ := net.SplitHostPort(address)
		if _, err := respond(ctx, host); err != nil {
			return nil, err
		}
		open.Add(1)
		return fakeConn{host: host, open: open}, nil
	}
}

func TestDialAnyKeepsOneConnection(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for _, ips := range []string{"a b", "servfail a", "silent silent a", "slow-b a"} {
			var open atomic.Int32
			conn, err := dialAny(t.Context(), fakeDial(&open), strings.Fields(ips), "1")
			require.NoError(t, err)
			require.Equal(t, "a", conn.(fakeConn).host, ips)
			require.EqualValues(t, 1, open.Load(), ips)
		}
	})
}

func startCache(t *testing.T) (*Cache, *atomic.Value) {
	var state atomic.Value
	state.Store("a")
	c := NewCache(func(ctx context.Context, _ string) ([]string, error) {
		return respond(ctx, state.Load().(string))
	}, slog.New(slog.DiscardHandler))
	c.SetHosts([]string{"member"})
	go c.Run(t.Context())
	for _, host := range []string{"member", "guest"} {
		_, err := c.LookupHost(t.Context(), host)
		require.NoError(t, err)
	}
	return c, &state
}

// Whatever DNS does, a dial promptly reaches the last address that DNS held, and that address is
// valid for TLS unless the name has been deleted since.
func TestCacheFollowsDNSThroughOutages(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, state := startCache(t)
		r, last, valid := rand.New(rand.NewPCG(1, 2)), "a", "a"
		for range 1000 {
			next := []string{"a", "b", "c", "silent", "servfail", "nxdomain"}[r.IntN(6)]
			if len(next) == 1 {
				last, valid = next, next
			} else if next == "nxdomain" {
				valid = ""
			}
			synctest.Wait()
			if state.Swap(next) == "silent" || r.IntN(3) == 0 { // only the background refresh sees it
				time.Sleep(refreshTimeout + 2*refreshInterval)
				continue
			}
			c.SetHosts([]string{"member", next})
			began := time.Now()
			conn, err := c.Dial(t.Context(), fakeDial(new(atomic.Int32)), "member:1")
			require.NoError(t, err)
			require.Equal(t, last, conn.(fakeConn).host)
			addrs, _ := c.LookupHost(t.Context(), "member")
			require.Equal(t, valid, strings.Join(addrs, ""))
			require.LessOrEqual(t, time.Since(began), refreshWait)
		}
	})
}

func TestCacheKeepsOnlyMembers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, state := startCache(t)
		state.Store("servfail")
		c.SetHosts([]string{"guest"})
		for _, host := range []string{"member", "guest"} {
			_, err := c.Dial(t.Context(), fakeDial(new(atomic.Int32)), host+":1")
			require.ErrorContains(t, err, "servfail")
		}
	})
}
