package clients

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"quoll/internal/memory"
	"quoll/transport/wire"
)

// A watcher may have been sent more bytes than its span of the event log. The difference is no credit.
func TestChargeForEventsIsNeverNegative(t *testing.T) {
	inLimitedRig(t, smallLimit, func(r *rig) {
		writer, watcher := r.connect(), r.connect()
		watch := wire.AddWatchRequest{Path: []byte("/"), Mode: wire.AddWatchPersistentRecursive}
		watcher.call(watcher.request(wire.OpAddWatch, watch.Append))
		const events = 16 // a burst
		writer.call(writer.multi(wire.OpMulti, events, func(i int) wire.MultiOp {
			length := 20_000
			if i == 0 {
				length = 5 * eventChunk
			}
			path := fmt.Append(nil, "/", i, strings.Repeat("x", length))
			return wire.MultiOp{Op: wire.OpCreate, Path: path, ACL: wire.OpenACL}
		}))
		charge := func() int64 {
			r.settle()
			r.loop.trimEvents()
			return r.m.mem.pool.Used(memory.Events)
		}
		require.Positive(r, charge())
		for range events {
			watcher.frame()
			require.GreaterOrEqual(r, charge(), int64(0))
		}
		require.Zero(r, charge())
	})
}
