package integration

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"quoll"
	"quoll/transport/client"
	"quoll/transport/wire"
)

func TestPartitionedLeaderIsReplaced(t *testing.T) {
	for _, c := range []struct {
		disabled bool
		from, to time.Duration
	}{{false, 500 * time.Millisecond, time.Second}, {true, 8 * time.Second, 12 * time.Second}} {
		adjust := func(cfg *quoll.Config) { cfg.TickTime, cfg.NoFastFailover = 2*time.Second, c.disabled }
		inEnsemble(t, 3, 0, adjust, func(e *ensemble) {
			e.settle()
			old, begin := e.leader(), time.Now()
			e.isolate(old)
			e.otherLeader(old)
			require.WithinRange(t, time.Now(), begin.Add(c.from), begin.Add(c.to))
		})
	}
}

// Each voter takes over in turn, while every server keeps its client.
func TestLeadershipTransfer(t *testing.T) {
	inEnsemble(t, 3, 0, withSuper, func(e *ensemble) {
		e.settle()
		conns := []*rawConn{e.session(0), e.session(1), e.session(2)}
		operator := e.dial(client.Options{}, 1)
		lead := func(i int) error {
			_, _, err := operator.Reconfig(e.ctx, wire.ReconfigRequest{NewMembers: fmt.Append(nil, "leader=", i+1), ConfigID: -1})
			return err
		}
		var refusal *client.Error
		require.ErrorAs(t, lead(0), &refusal)
		require.Equal(t, wire.NoAuth, refusal.Code)
		require.NoError(t, operator.Auth(e.ctx, "digest", []byte("super:test")))
		for _, i := range []int{0, 1, 1, 2, 0} {
			require.NoError(t, lead(i))
			time.Sleep(time.Second) // on the fake clock; the simulator bounds the pause
			require.Equal(t, i, e.leader())
			for _, c := range conns {
				c.does(1, wire.OpGetData, plain("/"))
			}
		}
	})
}
