package sim

import (
	"testing"

	"github.com/stretchr/testify/require"
)

// A new connection begins with the last notification. To a server that restarts, one from the bootstrap
// would look like that of another history.
func TestEstablishedHistoryIsAnnounced(t *testing.T) {
	o := newOutage(t, "", "")
	o.play("run 100ms")
	for _, from := range o.w.servers {
		for _, to := range o.w.nemesis.others(from) {
			last := o.w.net.direction(from.id, to.id).last
			require.False(t, last.Unestablished, "from %v to %v", from.id, to.id)
			require.Equal(t, from.peer.Zab().EstablishedID(), last.HistoryID)
		}
	}
}
