package integration

import (
	"context"
	"fmt"
	"math/rand/v2"
	"net"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"quoll"
	"quoll/transport"
	"quoll/transport/client"
	"quoll/transport/wire"
)

// narrowNetwork limits the rate at which a learner reads from its leader or relay.
type narrowNetwork struct {
	transport.Network
	perByte atomic.Int64 // in nanoseconds
	links   atomic.Int64
}

func (n *narrowNetwork) Dial(ctx context.Context, address string) (net.Conn, error) {
	conn, err := n.Network.Dial(ctx, address)
	if err != nil || strings.HasSuffix(address, ":3888") {
		return conn, err
	}
	return &narrowConn{Conn: conn, network: n}, nil
}

type narrowConn struct {
	net.Conn
	network *narrowNetwork
	read    int
}

// handshakeBytes exceeds what a probe of the peer port reads.
const handshakeBytes = 32

func (c *narrowConn) Read(p []byte) (int, error) {
	n, err := c.Conn.Read(p[:min(len(p), 32<<10)])
	if c.read <= handshakeBytes && c.read+n > handshakeBytes {
		c.network.links.Add(1)
	}
	c.read += n
	time.Sleep(time.Duration(int64(n) * c.network.perByte.Load()))
	return n, err
}

// A learner joins in one attempt although more is written during its snapshot than a link's queue
// holds, and all servers purge their logs meanwhile.
func TestCatchUpUnderLoad(t *testing.T) {
	if testing.Short() {
		t.Skip("runs a sustained load")
	}
	t.Run("follower", func(t *testing.T) { testCatchUp(t, 0) })
	t.Run("relayed observer", func(t *testing.T) { testCatchUp(t, 1) })
}

func testCatchUp(t *testing.T, observers int) {
	var narrow *narrowNetwork
	adjust := func(c *quoll.Config) {
		c.ObserverMasterPort, c.SnapCount, c.MemoryLimit, c.SyncLimit = 2191, 40, 512<<20, 25
		if narrow != nil {
			narrow.Network, c.Network = c.Network, narrow
		}
	}
	inEnsemble(t, 3, observers, adjust, func(e *ensemble) {
		t, leader, late := e.t, e.leader(), max(e.follower(), 3*observers)
		e.stop(late)
		value, raw, random := make([]byte, 100_000), e.session(leader), rand.NewChaCha8([32]byte{})
		for i := range 20 {
			_, _ = random.Read(value) // snapshots are compressed
			raw.requireOK(1, wire.OpCreate, create(fmt.Sprint("/", i), string(value), wire.Persistent))
		}
		c := e.dial(client.Options{}, leader)
		write := func(n int) { // at 4 MB/s
			for range n {
				_, err := c.SetData(e.ctx, "/0", value, -1)
				require.NoError(t, err)
				time.Sleep(25 * time.Millisecond)
			}
		}
		write(130)
		narrow = new(narrowNetwork)
		narrow.perByte.Store(4000) // the snapshot would take 8 s
		e.start(late)
		write(240)
		require.False(t, e.status(late).Serving)
		narrow.perByte.Store(60) // 16 MB/s
		write(130)
		require.True(t, e.status(late).Serving)
		require.EqualValues(t, 1, narrow.links.Load(), "attempts")
		require.Equal(t, 1-observers, e.net.Open(host(late), host(leader)+":2888"))
		e.converge()
	})
}
