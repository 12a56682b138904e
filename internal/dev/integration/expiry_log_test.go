package integration

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"quoll"
	"quoll/transport/wire"
)

func TestExpiryIsLoggedOnce(t *testing.T) {
	for _, voters := range []int{1, 3} {
		var log logRecorder
		inEnsemble(t, voters, 0, func(c *quoll.Config) { c.Logger = log.logger() }, func(e *ensemble) {
			polite, dead := e.session(0), e.session(0)
			polite.requireOK(1, wire.OpCreate, create("/polite", "", wire.Ephemeral))
			polite.requireOK(2, wire.OpCloseSession, nil)
			dead.requireOK(1, wire.OpCreate, create("/broker 1", "", wire.Ephemeral))
			dead.requireOK(2, wire.OpCreate, create("/broker 2", "", wire.Ephemeral))
			require.NoError(t, dead.nc.Close())
			time.Sleep(15 * time.Second)

			for i := range e.servers { // without a snapshot, so that they replay the expiry
				e.kill(i)
			}
			e.startAll()
			e.settle()
			lines := log.with("session expired")
			require.Len(t, lines, 1)
			require.Regexp(t, fmt.Sprintf(`session=%#x ephemerals=2 path="/broker [12]"`, uint64(dead.session)), lines[0])
		})
	}
}
