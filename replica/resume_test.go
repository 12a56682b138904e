package replica

import (
	"testing"

	"quoll/zab"

	"github.com/stretchr/testify/require"
)

// A client may come back twice in a short time. When the first time is forgotten, the connection between the two stays barred.
func TestResumptionsAreForgottenInTurn(t *testing.T) {
	const id, grace = 7, 10
	for _, progressed := range []bool{false, true} {
		p, out := &Replica{cfg: Config{GraceTicks: grace}}, new(Actions)
		barredAt := func(now int64) bool {
			p.now = now
			p.expireResumptions()
			return p.interceptSuperseded(Ticket{Conn: 2}, &zab.Request{Session: id}, out)
		}
		p.beginResumption(Ticket{Conn: 2}, id)
		p.finishResumption(Ticket{Conn: 2}, id, true, out)
		require.False(t, barredAt(1))
		if p.beginResumption(Ticket{Conn: 3}, id); progressed {
			p.finishResumption(Ticket{Conn: 3}, id, true, out)
		}
		require.True(t, barredAt(grace))
		require.Equal(t, !progressed, barredAt(grace+1))
	}
}
