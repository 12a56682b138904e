//go:build linux

package migrate_test

import (
	"io"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"quoll"
	"quoll/internal/data/migrate"
	"quoll/log/vfs"
	"quoll/transport/client"
	"quoll/transport/jute"
	"quoll/transport/memnet"
	"quoll/transport/wire"
	"quoll/tree"
	"quoll/zab"
)

func never() int { return 0 }

// The first leader does not wait for the host that has not moved. It gives each session syncLimit on
// top of its timeout, for which a partitioned ZooKeeper may still respond.
func TestHandover(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		nodes := newNodes(t, 3, 0)[:2]
		for _, n := range nodes {
			z := n.loadZooKeeper()
			z.timeoutMs = 4000
			n.saveZooKeeper(z)
			n.tune = func(c *quoll.Config) { c.TickTime, c.SyncLimit = time.Second, 10 }
			n.mustMove(true, migrate.Converted)
		}
		runQuoll(nodes, never, func(network *memnet.Network) {
			began := time.Now()
			synctest.Wait() // for the ports
			c, err := client.Dial(t.Context(), client.Options{Servers: []string{"host1:2181"}, Dial: network.Host("client").Dial})
			require.NoError(t, err)
			defer c.Abandon()
			require.Less(t, time.Since(began), 2*time.Second, "two ticks of virtual time")
			time.Sleep(14 * time.Second)
			_, err = c.Exists(t.Context(), "/lock")
			require.NoError(t, err)
			time.Sleep(3 * time.Second)
			_, err = c.Exists(t.Context(), "/lock")
			require.Error(t, err)
		})
	})
}

// handshake opens a session, or resumes one if id is not 0.
func handshake(t *testing.T, network *memnet.Network, host string, id zab.SessionID, password []byte) (r wire.ConnectResponse) {
	conn, err := network.Host("client").Dial(t.Context(), host+":2181")
	require.NoError(t, err)
	defer conn.Close()
	body := (&wire.ConnectRequest{TimeoutMs: 60_000, SessionID: id, Password: password}).Append(nil)
	_, err = conn.Write(jute.AppendBuffer(nil, body))
	require.NoError(t, err)
	frame := make([]byte, wire.LengthSize+4+4+8+4+wire.PasswordSize)
	_, err = io.ReadFull(conn, frame)
	require.NoError(t, err)
	d := jute.NewDecoder(frame[wire.LengthSize:])
	r.Decode(&d)
	return r
}

// Until its host has finished, a server hands out ZooKeeper's passwords, whichever server leads.
func TestPasswords(t *testing.T) {
	for _, local := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			nodes := newNodes(t, 3, 0)
			for _, n := range nodes {
				n.tune = func(c *quoll.Config) { c.LocalSessions = local }
				n.mustMove(true, migrate.Converted)
			}
			runQuoll(nodes, never, func(network *memnet.Network) {
				time.Sleep(time.Second)
				inherited := tree.DerivePassword(lockOwner)
				require.EqualValues(t, lockOwner, handshake(t, network, "host1", lockOwner, inherited[:]).SessionID)
				for i, host := range []string{"host1", "host2", "host3"} {
					for _, finished := range []bool{false, true} {
						if finished {
							require.NoError(t, migrate.Finish(noSync{vfs.OS()}, nodes[i].DataDir, nodes[i].LogDir))
						}
						s := handshake(t, network, host, 0, make([]byte, wire.PasswordSize))
						require.Equal(t, !finished, [16]byte(s.Password) == tree.DerivePassword(int64(s.SessionID)), host)
						require.Equal(t, s.SessionID, handshake(t, network, host, s.SessionID, s.Password).SessionID)
					}
				}
			})
		})
	}
}
