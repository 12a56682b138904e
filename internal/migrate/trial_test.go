//go:build linux

package migrate_test

import (
	"io"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"quoll"
	"quoll/internal/migrate"
	"quoll/transport/memnet"
)

// ZooKeeper would refuse a client that has seen the zxid of a host on trial.
func TestReadOnlyModeBeginsAfterJoining(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		e := newEnsemble(t, 0, 3)
		e.nodes[0].tune = func(c *quoll.Config) { c.ReadOnlyMode, c.FourLetterWords = true, []string{"isro"} }
		for i, want := range []string{"null", "ro"} {
			e.nodes[i].mustMove(true, migrate.Converted)
			e.quollEpoch(e.on(true), false, 1)
			runQuoll(e.nodes[:1], never, func(network *memnet.Network) {
				time.Sleep(5 * time.Second)
				conn, err := network.Host("client").Dial(t.Context(), "host1:2181")
				require.NoError(t, err)
				defer conn.Close()
				conn.Write([]byte("isro"))
				mode, _ := io.ReadAll(conn)
				require.Equal(t, want, string(mode))
			})
		}
	})
}
