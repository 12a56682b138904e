package driver

import (
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"quoll/transport/wire"
	"quoll/transport/wire/goodbye"
)

// A client that asked for a goodbye repeats its unanswered request, and the history has it once.
// For any other client, a goodbye is a fault.
func TestGoodbye(t *testing.T) {
	for _, asks := range []bool{true, false} {
		withFakes(t, func(t *testing.T, n *fakes) {
			var said atomic.Bool
			server := n.falseServer(func(h wire.RequestHeader) ([]byte, bool) {
				if h.Xid == 1 && !said.Swap(true) {
					return goodbye.Append(nil), true
				}
				return replyFrame(h.Xid, 1, wire.NoNode, nil), true
			})
			r, err := Start(t.Context(), Options{
				Servers: []string{server}, Dial: n.dial, Workload: "sequence", Clients: 1, Pipeline: 1, Rate: 100,
				For: time.Second, Goodbye: asks,
			})
			require.NoError(t, err)
			r.Wait()
			out := r.Outcome()

			for i, o := range out.History.Ops {
				require.EqualValues(t, i+1, o.Xid)
				require.Equal(t, asks || i > 0, o.Known())
				require.Contains(t, out.Due, i)
			}
			require.Len(t, out.Due, len(out.History.Ops))
			require.Empty(t, out.History.Heards, "the response to the request for a goodbye is ignored")
			if asks {
				require.Empty(t, out.Faults)
				require.Equal(t, 1, out.WithdrawnWrites)
			} else {
				require.Len(t, out.Faults, 1)
				require.Contains(t, out.Faults[0].Text, "did not ask for")
			}
		})
	}
}
