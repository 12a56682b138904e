package integration

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"quoll"
	"quoll/transport"
	"quoll/transport/client"
	"quoll/transport/wire"
)

// overflow is an ensemble of four whose last server reads 1 MB a second, and is 3 s behind. Most of
// that is in the leader's log.
type overflow struct {
	*ensemble
	narrow narrowNetwork
	log    logRecorder
	writer *client.Client
	reader *rawConn // at the lagging server
}

const lagging = 3

// inOverflow runs f with the lagging server as a follower and as an observer.
func inOverflow(t *testing.T, f func(o *overflow)) {
	transport.TinyQueue.Store(200_000)
	t.Cleanup(func() { transport.TinyQueue.Store(0) })
	for observers, name := range []string{"follower", "observer"} {
		t.Run(name, func(t *testing.T) {
			o := new(overflow)
			adjust := func(c *quoll.Config) {
				c.ReconfigEnabled, c.SkipACL, c.SnapCount, c.SyncLimit, c.InitLimit = true, true, 10, 50, 50
				c.Logger = o.log.logger()
				if c.MyID == lagging+1 {
					o.narrow.Network, c.Network = c.Network, &o.narrow
				}
			}
			inEnsemble(t, 4-observers, observers, adjust, func(e *ensemble) {
				o.ensemble = e
				if e.leader() != 0 {
					e.transferTo(0)
				}
				o.writer, o.reader = e.dial(client.Options{}, 0), e.session(lagging)
				o.reader.requireOK(1, wire.OpCreate, create("/lock", "", wire.Ephemeral))
				o.narrow.links.Store(0)
				o.narrow.perByte.Store(1000)
				o.write(30)
				require.Greater(t, e.numbers(0)["quoll_learner_overflow_bytes_total{4}"], 2e6)
				require.Contains(t, o.log.all(), "fed from the log")
				f(o)
			})
		})
	}
}

// write writes n values of 100 kB.
func (o *overflow) write(n int) {
	for range n {
		_, _, err := o.writer.Create2(o.ctx, "/blob", make([]byte, 100_000), nil, wire.PersistentSequential)
		require.NoError(o.t, err)
		time.Sleep(time.Millisecond)
	}
}

// requireUndisturbed checks that the lagging server catches up on its first link, and keeps its client.
func (o *overflow) requireUndisturbed() {
	require.Less(o.t, o.status(lagging).Zxid, o.status(0).Zxid, "it is still behind")
	o.converge()
	require.Zero(o.t, o.narrow.links.Load(), "new links")
	o.reader.requireOK(2, wire.OpCreate, create("/lock2", "", wire.Ephemeral))
}

func TestPurgeSparesAnOverflow(t *testing.T) {
	inOverflow(t, func(o *overflow) {
		o.write(40)
		require.GreaterOrEqual(o.t, o.numbers(0)["snapshottime_count"], 5.0, "each is followed by a purge")
		o.requireUndisturbed()
	})
}

func TestChangeOfVotersDuringAnOverflow(t *testing.T) {
	inOverflow(t, func(o *overflow) {
		_, _, err := o.writer.Reconfig(o.ctx, joining(line(2, "observer")))
		require.NoError(o.t, err)
		o.write(10)
		o.requireUndisturbed()
	})
}

// The lagging server itself changes its role, of which it learns from the log.
func TestChangeOfRoleDuringAnOverflow(t *testing.T) {
	inOverflow(t, func(o *overflow) {
		role := "observer"
		if o.specs[lagging].Observer {
			role = "participant"
		}
		_, _, err := o.writer.Reconfig(o.ctx, joining(line(lagging, role)))
		require.NoError(o.t, err)
		o.write(10)
		o.await("the new role", func() bool {
			s := o.status(lagging)
			return s.Serving && (fmt.Sprint(s.Mode) == "observer") == (role == "observer")
		})
		o.converge()
	})
}

// The queue ends with its leader, and the lagging server gets the rest from the next one.
func TestLeadershipTransferDuringAnOverflow(t *testing.T) {
	inOverflow(t, func(o *overflow) {
		o.transferTo(1)
		o.resume(lagging, o.reader).requireOK(2, wire.OpCreate, create("/lock2", "", wire.Ephemeral))
	})
}
