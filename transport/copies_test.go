package transport_test

import (
	"context"
	"net"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"quoll/transport"
	"quoll/transport/memnet"
)

// restarted starts server 2, which has the primary h1 and the fallback "other" for server 1.
func restarted(t *testing.T, network transport.Network) (two *voter, caughtUp *atomic.Bool) {
	caughtUp = new(atomic.Bool)
	return vote(t, network, 2, func(o *transport.MeshOptions) {
		o.Addresses, o.CaughtUp = twice("h1", "other"), caughtUp.Load
	}), caughtUp
}

// otherCopy starts a server 1 on the host "other".
func otherCopy(t *testing.T, m *memnet.Network) *voter {
	return vote(t, m.Host("other"), 1, func(o *transport.MeshOptions) {
		o.Addresses = []transport.Address{at(1, "other"), at(2, "h2")}
	})
}

// hookedDials passes each address through a function, which may also wait.
type hookedDials struct {
	transport.Network
	hook func(address string) string
}

func (n hookedDials) Dial(ctx context.Context, address string) (net.Conn, error) {
	address = n.hook(address)
	return n.Network.Dial(context.WithoutCancel(ctx), address)
}

func TestNeitherOfTwoCopiesIsUsedUntilTheDoubtEnds(t *testing.T) {
	for _, end := range []string{"caught up", "copy stopped"} {
		synctest.Test(t, func(t *testing.T) {
			m := memnet.New()
			other, one := otherCopy(t, m), vote(t, m.Host("h1"), 1, nil)
			var dials atomic.Int64
			two, caughtUp := restarted(t, hookedDials{m.Host("h2"), func(a string) string { dials.Add(1); return a }})
			elapse(time.Minute)
			require.Zero(t, two.journal.count("election connection up"))
			require.ErrorContains(t, two.Status(1).Err, "runs both at h1:3888 and at other:3888")
			require.InDelta(t, 2*60, dials.Load(), 4, "each address is dialed once a second")
			require.Less(t, two.journal.count("inbound election connection closed"), 3)

			if end == "caught up" {
				caughtUp.Store(true)
			} else {
				other.stop(t)
			}
			elapse(1100 * time.Millisecond)
			require.Equal(t, 1, two.journal.count("election connection up"), end)

			one.stop(t)
			elapse(time.Minute)
			require.Equal(t, 1, two.journal.count("election connection up"), "the fallback is retired")
			require.ErrorContains(t, two.Status(1).Err, "configured address other:3888, restart this server")
		})
	}
}

func TestCopyThatStartsLaterAtThePrimaryIsNotUsed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := memnet.New()
		otherCopy(t, m)
		two, _ := restarted(t, m.Host("h2"))
		elapse(time.Second)
		require.True(t, two.sees(1))

		vote(t, m.Host("h1"), 1, nil)
		elapse(time.Minute)
		require.False(t, two.sees(1))
		require.Equal(t, 1, two.journal.count("election connection up"))
	})
}

// slowLink delays each dial, and then the first message, as the round trips of a login would.
type slowLink struct {
	transport.Network
	delay time.Duration
}

func (n slowLink) Dial(ctx context.Context, address string) (net.Conn, error) {
	time.Sleep(n.delay)
	conn, err := n.Network.Dial(ctx, address)
	if err != nil {
		return nil, err
	}
	return &slowHello{conn, sync.OnceFunc(func() { time.Sleep(n.delay) })}, nil
}

type slowHello struct {
	net.Conn
	wait func()
}

func (c *slowHello) Write(b []byte) (int, error) {
	c.wait()
	return c.Conn.Write(b)
}

// The check holds one connection while it opens another, which may take longer than the idle
// timeout of three seconds.
func TestSlowLinkChangesNoVerdict(t *testing.T) {
	for _, delay := range []time.Duration{1400 * time.Millisecond, 1900 * time.Millisecond} {
		for fallback, copied := range map[string]bool{"other": true, "h1": false} {
			synctest.Test(t, func(t *testing.T) {
				m := memnet.New()
				otherCopy(t, m)
				vote(t, m.Host("h1"), 1, nil)
				resolver := hookedDials{m.Host("h2"), strings.NewReplacer("other", fallback).Replace}
				two, _ := restarted(t, slowLink{resolver, delay})
				elapse(time.Minute)
				if copied {
					require.Zero(t, two.journal.count("election connection up"))
					require.ErrorContains(t, two.Status(1).Err, "runs both")
				} else {
					require.True(t, two.sees(1), "with a delay of %v: %v", delay, two.Status(1).Err)
				}
			})
		}
	}
}

func TestTwoAddressesOfOneServerAreNotCopies(t *testing.T) {
	for _, known := range [][]transport.Address{addresses(2), addresses(1)} { // server 2 is a member, or a guest
		synctest.Test(t, func(t *testing.T) {
			m := memnet.New()
			one := vote(t, m.Host("h1"), 1, func(o *transport.MeshOptions) { o.Addresses = known })
			two, _ := restarted(t, hookedDials{m.Host("h2"), strings.NewReplacer("other", "h1").Replace})
			elapse(50 * time.Millisecond)
			require.True(t, one.sees(2) && two.sees(1))
			require.NoError(t, two.Status(1).Err)
		})
	}
}

func TestUnreachableFallbackDelaysOnlyTheFirstDial(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := memnet.New()
		m.Partition("h2", "other")
		one := vote(t, m.Host("h1"), 1, nil)
		two, _ := restarted(t, m.Host("h2"))
		elapse(1950 * time.Millisecond)
		require.False(t, two.sees(1))
		elapse(100 * time.Millisecond)
		require.True(t, two.sees(1))

		one.stop(t)
		one = vote(t, m.Host("h1"), 1, nil)
		elapse(100 * time.Millisecond)
		require.True(t, one.sees(2) && two.sees(1))
	})
}
