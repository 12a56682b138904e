package replica

import (
	"testing"

	"quoll/zab"

	"github.com/stretchr/testify/require"
)

// A client may come back twice in a short time. When the first time is forgotten, the connection between the two stays barred.
func TestResumptionsAreForgottenInTurn(t *testing.T) {
	const id, grace = 7, 10
	for _, answered := range []bool{false, true} {
		p, out := &Replica{cfg: Config{GraceTicks: grace}}, new(Actions)
		barredAt := func(now int64) bool {
			p.now = now
			p.forgetResumptions()
			return p.left(Ticket{Conn: 2}, &zab.Request{Session: id}, out)
		}
		p.resume(Ticket{Conn: 2}, id)
		p.resumed(Ticket{Conn: 2}, id, true, out)
		require.False(t, barredAt(1))
		if p.resume(Ticket{Conn: 3}, id); answered {
			p.resumed(Ticket{Conn: 3}, id, true, out)
		}
		require.True(t, barredAt(grace))
		require.Equal(t, !answered, barredAt(grace+1))
	}
}
