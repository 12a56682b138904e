package transport_test

import (
	"context"
	"net"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"quoll/transport"
	"quoll/transport/memnet"
	"quoll/zab"
)

func at(id zab.ServerID, host string) transport.Address {
	return transport.Address{ID: id, Link: host + ":2888", Election: host + ":3888"}
}

// twice is the list of server 2, in which server 1 has two hosts.
func twice(primary, fallback string) []transport.Address {
	return []transport.Address{at(1, fallback), at(1, primary), at(2, "h2")}
}

func startWithFallback(t *testing.T, m *memnet.Network, primary, fallback string) *node {
	return start(t, m, 2, func(o *transport.LinksOptions) { o.Addresses = twice(primary, fallback) })
}

// withBadHost runs f for each way in which h3 can be the wrong host for server 1.
func withBadHost(t *testing.T, f func(t *testing.T, m *memnet.Network, fault string)) {
	for _, fault := range []string{"refused", "black hole", "silent", "another server"} {
		t.Run(fault, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				m := memnet.New()
				switch fault {
				case "black hole":
					m.Partition("h2", "h3")
				case "silent":
					l, err := m.Host("h3").Listen("h3:2888")
					require.NoError(t, err)
					defer l.Close()
				case "another server":
					start(t, m, 3, nil)
				}
				f(t, m, fault)
			})
		})
	}
}

func elapse(d time.Duration) {
	time.Sleep(d)
	synctest.Wait()
}

func TestFallbackReplacesABadPrimary(t *testing.T) {
	withBadHost(t, func(t *testing.T, m *memnet.Network, fault string) {
		start(t, m, 1, nil)
		learner := startWithFallback(t, m, "h3", "h1")
		learner.Connect(1)
		if fault == "black hole" || fault == "silent" {
			elapse(time.Second - 1)
			require.Empty(t, learner.links(), "the primary address has a head start")
		}
		elapse(1)
		require.Len(t, learner.links(), 1)
		require.NoError(t, learner.Status(1).Err)

		learner.Connect(1)
		synctest.Wait()
		require.Len(t, learner.links(), 2, "the next dial starts with the address that worked")
		require.Zero(t, learner.journal.count("cannot connect"))
		require.Equal(t, 1, learner.journal.count("address=h1:2888 instead_of=h3:2888"))
	})
}

func TestBadFallbackDoesNotHoldUpARestartedServer(t *testing.T) {
	withBadHost(t, func(t *testing.T, m *memnet.Network, fault string) {
		learner := startWithFallback(t, m, "h1", "h3")
		for i := range 20 {
			learner.Connect(1)
			elapse(time.Duration(i) * 370 * time.Millisecond)
			leader := start(t, m, 1, nil)
			elapse(150 * time.Millisecond) // the pause within a dial, and that between two
			if fault == "silent" {         // its handshake has the turn
				elapse(time.Second)
			}
			require.Len(t, learner.links(), i+1)
			leader.stop(t)
		}
	})
}

func TestErrorNamesBothAddresses(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := memnet.New()
		start(t, m, 3, nil)
		learner := startWithFallback(t, m, "h1", "h3")
		learner.Probe(t.Context(), 1)
		require.Regexp(t, "h1:2888.*refused.*h3:2888.*wrong server", learner.Status(1).Err.Error())
	})
}

func TestCancelledDialDoesNotFallBack(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := memnet.New()
		m.Partition("h2", "h3")
		stale := start(t, m, 1, nil)
		learner := startWithFallback(t, m, "h3", "h1")
		for range 3 {
			learner.Connect(1)
			elapse(time.Second / 2)
			learner.Disconnect()
			elapse(5 * time.Second)
		}
		require.Empty(t, stale.links())
	})
}

// A namesake is a server of another ensemble with the same ID and cluster name.
func TestLinksReturnFromANamesake(t *testing.T) {
	for _, probes := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			m := memnet.New()
			namesake := start(t, m, 1, func(o *transport.LinksOptions) {
				o.Network, o.Addresses = m.Host("old"), []transport.Address{at(1, "old")}
			})
			learner := startWithFallback(t, m, "h1", "old")
			for range 3 {
				learner.Connect(1)
				elapse(9 * time.Second)
			}
			require.Len(t, namesake.links(), 3)

			leader := start(t, m, 1, nil)
			if probes {
				learner.Probe(t.Context(), 1)
			} else {
				elapse(3 * time.Second)
			}
			learner.Connect(1)
			synctest.Wait()
			require.Len(t, leader.links(), 1)
		})
	}
}

func TestMeshReturnsFromANamesake(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := memnet.New()
		vote(t, m.Host("old"), 1, func(o *transport.MeshOptions) { o.Addresses = []transport.Address{at(1, "old")} })
		two := vote(t, m.Host("h2"), 2, func(o *transport.MeshOptions) { o.Addresses = twice("h1", "old") })
		elapse(15 * time.Second)
		require.NotZero(t, m.Open("h2", "old"))

		one := vote(t, m.Host("h1"), 1, nil)
		elapse(100 * time.Millisecond)
		require.True(t, one.sees(2) && two.sees(1))
		require.Zero(t, m.Open("h2", "old"))
	})
}

// slowPrimary reaches h1 as "primary" too, just when the fallback's dial begins.
type slowPrimary struct{ transport.Network }

func (n slowPrimary) Dial(ctx context.Context, address string) (net.Conn, error) {
	if port, ok := strings.CutPrefix(address, "primary"); ok {
		time.Sleep(time.Second)
		address = "h1" + port
	}
	return n.Network.Dial(ctx, address)
}

func TestTwoWorkingAddressesOpenOneLink(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := memnet.New()
		leader := start(t, m, 1, nil)
		learner := start(t, m, 2, func(o *transport.LinksOptions) {
			o.Network, o.Addresses = slowPrimary{o.Network}, twice("primary", "h1")
		})
		for i := range 20 {
			learner.Connect(1)
			elapse(time.Minute)
			require.Len(t, leader.links(), i+1)
		}
	})
}

// startOld starts a copy of server 1 on the host "old".
func startOld(t *testing.T, m *memnet.Network) *node {
	return start(t, m, 1, func(o *transport.LinksOptions) {
		o.Network, o.Addresses = m.Host("old"), []transport.Address{at(1, "old"), at(2, "h2")}
	})
}

func TestFallbackIsRetiredUntilTheAddressesChange(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := memnet.New()
		old := startOld(t, m)
		start(t, m, 1, nil)
		learner := startWithFallback(t, m, "h1", "old")
		require.False(t, learner.Status(1).FallbackRetired)
		learner.Probe(t.Context(), 1)
		require.True(t, learner.Status(1).FallbackRetired)

		m.Partition("h2", "h1")
		learner.Connect(1)
		learner.SetAddresses(append(twice("h1", "old"), at(3, "h3")))
		elapse(time.Minute)
		require.Empty(t, old.links())

		learner.SetAddresses(twice("h4", "old"))
		elapse(5 * time.Second)
		require.Len(t, old.links(), 1)
	})
}

// The old host leads this server or follows it, and either port is the first to find the new host.
func TestRetirementClosesConnectionsOnBothPorts(t *testing.T) {
	for _, finder := range []string{"election port", "peer port"} {
		synctest.Test(t, func(t *testing.T) {
			m := memnet.New()
			old, other := startOld(t, m), start(t, m, 3, nil)
			vote(t, m.Host("old"), 1, func(o *transport.MeshOptions) { o.Addresses = []transport.Address{at(1, "old")} })
			two := startWithFallback(t, m, "h1", "old")
			vote(t, m.Host("h2"), 2, func(o *transport.MeshOptions) { o.Addresses, o.Links = twice("h1", "old"), two.Links })
			two.Connect(1)
			old.Connect(2)
			other.Connect(2)
			elapse(5 * time.Second)
			require.Len(t, two.links(), 3)

			if finder == "election port" {
				vote(t, m.Host("h1"), 1, nil)
			} else {
				start(t, m, 1, nil)
				two.Probe(t.Context(), 1)
			}
			elapse(100 * time.Millisecond)
			require.Zero(t, m.Open("h2", "old")+m.Open("old", "h2"), finder)
			require.NoError(t, other.down(1), "another member's link stays")

			m.Partition("h2", "h1")
			two.Connect(1)
			elapse(time.Minute)
			require.Zero(t, m.Open("h2", "old"), finder)
		})
	}
}

// lateFallback takes a second to connect to "old".
type lateFallback struct{ transport.Network }

func (n lateFallback) Dial(ctx context.Context, address string) (net.Conn, error) {
	if strings.HasPrefix(address, "old") {
		time.Sleep(time.Second)
	}
	return n.Network.Dial(ctx, address)
}

func TestRetirementEndsADialInFlight(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := memnet.New()
		old := startOld(t, m)
		two := start(t, m, 2, func(o *transport.LinksOptions) {
			o.Network, o.Addresses = lateFallback{o.Network}, twice("h1", "old")
		})
		two.Connect(1)
		elapse(time.Second / 2)

		vote(t, m.Host("h1"), 1, nil)
		vote(t, m.Host("h2"), 2, func(o *transport.MeshOptions) { o.Addresses, o.Links = twice("h1", "old"), two.Links })
		elapse(time.Minute)
		require.Empty(t, old.links())
	})
}
