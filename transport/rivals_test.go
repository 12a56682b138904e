package transport_test

import (
	"context"
	"fmt"
	"net"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"quoll/transport/memnet"
	"quoll/zab"
)

const rivalsError = "two hosts run with the same ID"

func rivalsOf(v *voter, id zab.ServerID) *[2]string {
	status := v.Status(id)
	return status.Rivals.Hosts(time.Now())
}

func TestTwoHostsWithOneIDAreReported(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := memnet.New()
		vote(t, m.Host("h1"), 1, nil)
		two := vote(t, m.Host("h2"), 2, nil)
		elapse(time.Minute)
		require.Nil(t, rivalsOf(two, 1))

		other := otherCopy(t, m)
		elapse(7 * time.Second)
		for range 1500 {
			require.Equal(t, &[2]string{"h1", "other"}, rivalsOf(two, 1))
			elapse(100 * time.Millisecond)
		}
		require.Equal(t, 3, two.journal.count(rivalsError), "once a minute")

		other.stop(t)
		elapse(4 * time.Second)
		require.Nil(t, rivalsOf(two, 1))
		require.True(t, two.sees(1))
	})
}

// rotating is a host whose connections come from several addresses in turn.
type rotating struct {
	*memnet.Host
	network *memnet.Network
	sources int64
	dials   atomic.Int64
}

func source(i int64) string { return fmt.Sprint("source", i) }

func (r *rotating) Dial(ctx context.Context, address string) (net.Conn, error) {
	if address != at(2, "h2").Election {
		return r.Host.Dial(ctx, address)
	}
	return r.network.Host(source(r.dials.Add(1)%r.sources)).Dial(ctx, address)
}

// Two sources stand for two routes, IPv4 and IPv6, or the smallest pool of NAT addresses.
func TestOneHostWithSeveralAddressesIsNotReported(t *testing.T) {
	for name, disturb := range map[string]func(t *testing.T, m *memnet.Network, h1 *rotating, two *voter){
		"connections are reset": func(t *testing.T, m *memnet.Network, h1 *rotating, _ *voter) {
			vote(t, h1, 1, nil)
			for range 100 {
				elapse(300 * time.Millisecond)
				m.Break(source(h1.dials.Load()%h1.sources), "h2")
			}
		},
		"the server restarts in a loop": func(t *testing.T, _ *memnet.Network, h1 *rotating, _ *voter) {
			for range 30 {
				one := vote(t, h1, 1, nil)
				elapse(100 * time.Millisecond)
				one.stop(t)
				elapse(time.Millisecond)
			}
		},
		"routes fail in turn": func(t *testing.T, m *memnet.Network, h1 *rotating, _ *voter) {
			vote(t, h1, 1, nil)
			for range 30 {
				elapse(100 * time.Millisecond)
				dials := h1.dials.Load()
				m.Partition(source(dials%h1.sources), "h2")
				for h1.dials.Load() == dials {
					elapse(10 * time.Millisecond)
				}
				m.Heal(source(dials%h1.sources), "h2")
			}
		},
		"the handler is blocked, so that no close is read": func(t *testing.T, _ *memnet.Network, h1 *rotating, two *voter) {
			gate := make(chan struct{})
			defer close(gate)
			two.mu.Lock()
			two.gate = gate
			two.mu.Unlock()
			vote(t, h1, 1, nil).Notify(2, note(1, 1))
			elapse(time.Minute)
		},
	} {
		for _, sources := range []int64{2, 3} {
			synctest.Test(t, func(t *testing.T) {
				m := memnet.New()
				h1 := &rotating{Host: m.Host("h1"), network: m, sources: sources}
				two := vote(t, m.Host("h2"), 2, nil)
				disturb(t, m, h1, two)
				require.Greater(t, h1.dials.Load(), int64(15), name)
				require.Zero(t, two.journal.count(rivalsError), name)
			})
		}
	}
}
