package integration

import (
	"context"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"quoll"
	"quoll/log/vfs"
	"quoll/transport/client"
	"quoll/transport/metrics"
	"quoll/transport/wire"
)

func (e *ensemble) staysOut(i int) {
	e.t.Helper()
	ctx, cancel := context.WithTimeout(e.ctx, 20*time.Second)
	defer cancel()
	require.ErrorIs(e.t, e.servers[i].AwaitServing(ctx), context.DeadlineExceeded)
}

// The first server of a grown ensemble still lists only itself when its disk is replaced.
func TestEmptySoleVoterYieldsToItsEnsemble(t *testing.T) {
	inEnsemble(t, 3, 0, knowsUpTo, func(e *ensemble) {
		c := e.dial(client.Options{}, 0)
		for i := 1; i < 3; i++ {
			_, _, err := c.Reconfig(e.ctx, joining(line(i, "participant")))
			require.NoError(t, err)
		}
		e.session(0).requireOK(1, wire.OpCreate, create("/kept", "", 0))
		e.stop(0)
		time.Sleep(time.Minute) // of the bubble: the others now dial as seldom as they ever do
		e.disks[0] = vfs.NewMem()
		e.start(0)
		e.staysOut(0) // it does not dial servers that are not in its list
		e.stop(0)
		e.adjust = nil
		e.start(0)
		e.settle()
		_, _, err := e.dial(client.Options{}, 0).Data(e.ctx, "/kept")
		require.NoError(t, err)
	})
}

// Two empty servers have elected a leader, which waits for the third voter. That one has data.
func TestBootstrapYieldsToDataThatAppearsWhileItWaits(t *testing.T) {
	adjust := func(cfg *quoll.Config) { autocreate(cfg); cfg.TickTime = 2 * time.Second }
	for seenBy := range 2 {
		inEnsemble(t, 3, 0, adjust, func(e *ensemble) {
			e.session(2).requireOK(1, wire.OpCreate, create("/kept", "", 0))
			e.settle()
			for i := range 3 {
				e.stop(i)
			}
			e.disks[0], e.disks[1] = vfs.NewMem(), vfs.NewMem()
			e.start(0)
			e.start(1)
			time.Sleep(2 * time.Second) // of the bubble: half of the wait
			e.net.Partition(host(1-seenBy), host(2))
			e.start(2)
			e.staysOut(0)
			e.rejoin(2)
			e.settle()
			_, _, err := e.dial(client.Options{}, 0).Data(e.ctx, "/kept")
			require.NoError(t, err)
		})
	}
}

// Two disks are rolled back. The third server keeps the true history, and says so.
func TestServerKeepsWritesThatItsLeaderLost(t *testing.T) {
	inEnsemble(t, 3, 0, autocreate, func(e *ensemble) {
		e.settle()
		older := []*vfs.Mem{e.disks[0].Kill(), e.disks[1].Kill()}
		e.session(2).requireOK(1, wire.OpCreate, create("/kept", "", 0))
		for i := range 3 {
			e.stop(i)
		}
		copy(e.disks, older)
		e.start(0)
		e.start(1)
		e.awaitServing()
		for range 2 {
			e.start(2)
			e.staysOut(2)
			all := e.servers[2].Metrics()
			i := slices.IndexFunc(all, func(m metrics.Metric) bool { return m.Name == "quoll_history_conflict" })
			require.EqualValues(t, 1, all[i].Samples[0].Value)
			e.stop(2)
		}

		e.stop(0)
		e.stop(1)
		e.disks[0], e.disks[1] = vfs.NewMem(), vfs.NewMem()
		for i := range 3 {
			e.start(2 - i)
		}
		e.settle()
		_, _, err := e.dial(client.Options{}, 0).Data(e.ctx, "/kept")
		require.NoError(t, err)
	})
}
