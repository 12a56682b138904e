package integration

import (
	"context"
	"encoding/json"
	"errors"
	"net"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/require"

	"quoll"
	"quoll/internal/server"
	"quoll/log/vfs"
	"quoll/transport/client"
	"quoll/transport/memnet"
)

// ensembleView is what the page of a server says.
type ensembleView struct {
	Health, Text string
	Servers      []struct {
		State, Zxid string
		Clients     int
	}
}

func (e *ensemble) overview(i int) (v ensembleView) {
	code, text := e.get(i, "/overview")
	require.Equal(e.t, http.StatusOK, code)
	require.NoError(e.t, json.Unmarshal([]byte(text), &v))
	return v
}

// The page of a server shows the others as they are: their roles, one that has ended, and that there is no quorum.
func TestOverviewOfAnEnsemble(t *testing.T) {
	inEnsemble(t, 3, 1, withAdmin, func(e *ensemble) {
		leader, follower := e.leader(), e.follower()
		c := e.dial(client.Options{}, leader)
		_, err := c.Create(e.ctx, "/a", nil, nil, persistent)
		require.NoError(t, err)
		e.await("all to serve", func() bool { return e.overview(follower).Health == "good" })
		e.converge()
		e.await("one state", func() bool {
			v := e.overview(follower)
			return v.Servers[leader].Zxid == v.Servers[follower].Zxid && v.Servers[leader].Zxid == v.Servers[3].Zxid
		})
		v := e.overview(follower)
		require.Equal(t, "leader", v.Servers[leader].State)
		require.Equal(t, "follower", v.Servers[follower].State)
		require.Equal(t, "observer", v.Servers[3].State)
		require.Equal(t, 1, v.Servers[leader].Clients)
		require.Zero(t, v.Servers[3].Clients, "the question of the page is no client")

		e.stop(3)
		e.await("the end of the observer", func() bool {
			return e.overview(follower).Text == "3 of 4 servers are serving clients. Server 4 is not responding."
		})
		for i := range 3 {
			if i != follower {
				e.stop(i)
			}
		}
		e.await("the end of the quorum", func() bool {
			v = e.overview(follower)
			return v.Health == "bad"
		})
		require.Equal(t, "This server has no leader, so it accepts no writes. It can reach 1 of 3 voters, including itself.", v.Text)
		require.Equal(t, "looking", v.Servers[follower].State)
		require.Equal(t, "gone", v.Servers[leader].State)
	})
}

// peerFirewall is a host whose dials to peer ports fail while closed is set.
type peerFirewall struct {
	*memnet.Host
	closed *atomic.Bool
}

func (f peerFirewall) Dial(ctx context.Context, address string) (net.Conn, error) {
	if f.closed.Load() && !strings.HasSuffix(address, ":2181") {
		return nil, errors.New("blocked by a firewall")
	}
	return f.Host.Dial(ctx, address)
}

// The other servers respond on their client ports, but that makes no quorum.
func TestOverviewWithOnlyClientPortsOpen(t *testing.T) {
	var closed atomic.Bool
	adjust := func(cfg *quoll.Config) {
		withAdmin(cfg)
		cfg.Network = peerFirewall{cfg.Network.(*memnet.Host), &closed}
	}
	inEnsemble(t, 3, 0, adjust, func(e *ensemble) {
		closed.Store(true)
		e.eachOther(0, e.net.Break)
		e.await("the page to name the peer ports", func() bool {
			text := e.overview(0).Text
			return strings.Contains(text, "It can reach 1 of 3 voters") && strings.Count(text, "is running, but its peer ports") == 2
		})
		closed.Store(false)
		e.await("the recovery", func() bool { return e.overview(0).Health == "good" })
	})
}

// Two servers of one machine whose lines do not say the client ports: none takes its own answer for that of the other.
func TestOverviewWithoutClientPorts(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		e := &ensemble{t: t, ctx: t.Context(), net: memnet.New(), disks: []*vfs.Mem{vfs.NewMem()}, servers: make([]*server.Server, 1), adjust: withAdmin}
		e.specs = []quoll.ServerSpec{{ID: 1, Host: host(0), LinkPort: 2888, ElectionPort: 3888}, {ID: 2, Host: host(0), LinkPort: 2889, ElectionPort: 3889}}
		e.start(0)
		defer e.stop(0)
		v := e.overview(0)
		require.Equal(t, []string{"looking", "unknown"}, []string{v.Servers[0].State, v.Servers[1].State})
	})
}
