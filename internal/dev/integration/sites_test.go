package integration

import (
	"context"
	"fmt"
	"io"
	"net"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"quoll"
	"quoll/log/vfs"
	"quoll/transport"
	"quoll/transport/client"
	"quoll/transport/fourletter"
	"quoll/transport/peers"
	"quoll/transport/wire"
)

// routed is a network on which route decides where an address leads. "" drops all packets.
type routed struct {
	transport.Network
	route func(address string) string
}

func (n routed) Listen(address string) (net.Listener, error) {
	return n.Network.Listen(strings.TrimPrefix(address, "alias-"))
}

func (n routed) Dial(ctx context.Context, address string) (net.Conn, error) {
	if to := n.route(address); to != "" {
		return n.Network.Dial(ctx, to)
	}
	<-ctx.Done()
	return nil, ctx.Err()
}

// routeAliases makes the host alias-X lead to X if reachable, and otherwise nowhere.
func routeAliases(c *quoll.Config, reachable func() bool) {
	c.Network = routed{c.Network, func(address string) string {
		to, alias := strings.CutPrefix(address, "alias-")
		if alias && !reachable() {
			return ""
		}
		return to
	}}
}

// publishAliases gives the voters aliases in the membership, as another site's list would.
func (e *ensemble) publishAliases() {
	var lines []string
	for i := range 3 {
		lines = append(lines, fmt.Sprintf("server.%d=alias-%s:2888:3888:participant;2181", i+1, host(i)))
	}
	c := e.dial(client.Options{}, 0)
	_, _, err := c.Reconfig(e.ctx, joining(strings.Join(lines, ",")))
	require.NoError(e.t, err)
	require.NoError(e.t, c.Close(e.ctx))
	e.settle()
}

// requireSurvivesEachLoss stops each voter in turn, and requires that the rest serve.
func (e *ensemble) requireSurvivesEachLoss() {
	for i := range 3 {
		e.stop(i)
		time.Sleep(time.Second)
		e.settle()
		e.session((i+1)%3).requireOK(2, wire.OpSetData, setData("/", "x", -1))
		e.start(i)
		e.settle()
	}
}

// Certificates and principals name only the configured hosts, so even a reachable alias is useless.
func TestConfiguredAddressesOutliveTheMemberships(t *testing.T) {
	for _, security := range []string{"TLS", "Kerberos"} {
		for _, reachable := range []bool{false, true} {
			t.Run(fmt.Sprint(security, " reachable=", reachable), func(t *testing.T) {
				r := newRealm(t)
				var k *keys
				adjust := func(c *quoll.Config) {
					c.ReconfigEnabled, c.SkipACL, c.ObserverMasterPort = true, true, 2191
					routeAliases(c, func() bool { return reachable })
					switch own := host(int(c.MyID) - 1); security {
					case "Kerberos":
						r.adjust(c)
					case "TLS":
						if k == nil {
							k = newKeys(t) // by the bubble's clock
						}
						k.issue(t, own, own)
						c.LinkTLS, c.LinkCertificates = true, k.settings(own)
					}
				}
				inEnsemble(t, 3, 1, adjust, func(e *ensemble) {
					e.publishAliases()
					e.requireSurvivesEachLoss()

					e.stop(3)
					e.start(3)
					e.await("a follower feeds the observer", func() bool {
						return slices.ContainsFunc([]int{0, 1, 2}, func(i int) bool {
							return i != e.leader() && e.status(i).Quorum.SyncedObservers == 1
						})
					})
				})
			})
		}
	}
}

// Neither a failover to a fallback address nor the return to the membership's causes a delay
// or a further election.
func TestFallbackKeepsFailoverFast(t *testing.T) {
	var reachable atomic.Bool
	adjust := func(c *quoll.Config) {
		c.ReconfigEnabled, c.SkipACL = true, true
		routeAliases(c, reachable.Load)
	}
	inEnsemble(t, 3, 0, adjust, func(e *ensemble) {
		e.publishAliases()
		e.requireSurvivesEachLoss()
		time.Sleep(35 * time.Second) // only probes keep the fallback in front for so long
		old, began := e.leader(), time.Now()
		e.stop(old)
		e.otherLeader(old)
		require.Less(t, time.Since(began), time.Second)

		e.start(old)
		e.settle()
		epoch := e.diagnosisOf(0).Epoch
		reachable.Store(true)
		time.Sleep(15 * time.Second)
		require.Equal(t, epoch, e.diagnosisOf(0).Epoch)
	})
}

// Servers 1 and 2 share a site. Each site edits its own list, and only the majority's takes effect.
func TestSitesDoNotFightOverTheMembership(t *testing.T) {
	edited := false
	adjust := func(c *quoll.Config) {
		id := int(c.MyID)
		routeAliases(c, func() bool { return id <= 2 })
		if edited && id <= 2 {
			c.Servers = slices.Clone(c.Servers)
			c.Servers[0].Host, c.Servers[1].Host = "alias-s1", "alias-s2"
		}
		if edited && id == 3 {
			c.Servers = slices.Clone(c.Servers)
			c.Servers[2].Host = "alias-s3"
		}
	}
	inEnsemble(t, 3, 0, adjust, func(e *ensemble) {
		published := func() string {
			data, _, err := e.dial(client.Options{}, 0).Data(e.ctx, "/zookeeper/config")
			require.NoError(t, err)
			return string(data)
		}
		edited = true
		for _, i := range []int{2, 0, 1} {
			e.stop(i)
			e.start(i)
			e.settle()
		}
		before := published()
		require.Contains(t, before, "alias-s1")

		e.requireSurvivesEachLoss()
		require.Equal(t, before, published())
		require.Equal(t, peers.ListMatches, e.diagnosisOf(0).ServerList)
		require.Equal(t, peers.ListHasOtherAddresses, e.diagnosisOf(2).ServerList)
	})
}

// The fallback works in one direction only: a clone whose configured peers are down must not turn
// to the addresses in its log.
func TestCloneDoesNotFallBackOnItsOriginal(t *testing.T) {
	inEnsemble(t, 3, 0, nil, func(e *ensemble) {
		e.settle()
		e.stop(2)
		var clones, originals atomic.Int64
		e.adjust = func(c *quoll.Config) {
			c.Servers = slices.Clone(c.Servers)
			c.Servers[0].Host, c.Servers[1].Host = "clone1", "clone2"
			c.Network = routed{c.Network, func(address string) string {
				if strings.HasPrefix(address, "clone") {
					clones.Add(1)
				} else {
					originals.Add(1)
				}
				return address
			}}
		}
		for range 2 {
			e.start(2)
			time.Sleep(20 * time.Second)
			require.False(t, e.status(2).Serving)
			e.stop(2)
		}
		require.Positive(t, clones.Load())
		require.Zero(t, originals.Load())
	})
}

// Server 3 moves to a host with its own principal. The old one is gone, but not from the others' files.
func TestMovedMemberWithKerberos(t *testing.T) {
	r := newRealm(t)
	var requests atomic.Int64
	adjust := func(c *quoll.Config) {
		r.adjust(c)
		c.ReconfigEnabled, c.SkipACL = true, true
		c.Network = routed{c.Network, func(address string) string {
			if address == "kdc:88" {
				requests.Add(1)
			}
			return address
		}}
	}
	inEnsemble(t, 2, 0, func(c *quoll.Config) {
		adjust(c)
		autocreate(c)
		third := quoll.ServerSpec{ID: 3, Host: "gone", LinkPort: 2888, ElectionPort: 3888}
		if c.MyID == 3 {
			third.Host = host(2)
		}
		c.Servers = append(slices.Clone(c.Servers), third)
	}, func(e *ensemble) {
		_, _, err := e.dial(client.Options{}, 0).Reconfig(e.ctx, joining(line(2, "participant")))
		require.NoError(t, err)
		e.disks, e.servers = append(e.disks, vfs.NewMem()), append(e.servers, nil)
		e.start(2)
		e.settle()
		e.requireSurvivesEachLoss()

		time.Sleep(70 * time.Second)
		requests.Store(0)
		time.Sleep(20 * time.Second)
		require.Zero(t, requests.Load(), "the KDC is still asked for the old principal")
	})
}

func (e *ensemble) diagnosisOf(i int) *fourletter.Diagnosis {
	conn, err := e.net.Host("client").Dial(e.ctx, host(i)+":2181")
	require.NoError(e.t, err)
	defer conn.Close()
	_, err = io.WriteString(conn, "diag")
	require.NoError(e.t, err)
	text, err := io.ReadAll(conn)
	require.NoError(e.t, err)
	return fourletter.ReadDiag(string(text))
}
