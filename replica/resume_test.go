package replica

import (
	"testing"

	"quoll/zab"

	"github.com/stretchr/testify/require"
)

// A client may come back twice in a short time. When the first time is forgotten, the connection between the two stays fenced.
func TestResumptionsAreForgottenInTurn(t *testing.T) {
	const id, grace = 7, 10
	for _, decided := range []bool{false, true} {
		p, out := &Replica{cfg: Config{GraceTicks: grace}}, new(Actions)
		fencedAt := func(now int64) bool {
			p.now = now
			p.expireResumptions()
			return p.interceptSuperseded(Ticket{Conn: 2}, &zab.Request{Session: id}, out)
		}
		p.beginResumption(Ticket{Conn: 2}, id)
		p.finishResumption(Ticket{Conn: 2}, id, true, out)
		require.False(t, fencedAt(1))
		if p.beginResumption(Ticket{Conn: 3}, id); decided {
			p.finishResumption(Ticket{Conn: 3}, id, true, out)
		}
		require.True(t, fencedAt(grace))
		require.Equal(t, !decided, fencedAt(grace+1))
	}
}
