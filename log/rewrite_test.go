package log_test

import (
	"errors"
	"testing"

	"github.com/stretchr/testify/require"

	"quoll/log/vfs"
)

// Whichever fsync fails, all that the next process recovers from the page cache survives a power
// loss, as does all that it acknowledges.
func TestRestartAfterEachFailedSync(t *testing.T) {
	boom := errors.New("input/output error")
	for k := 1; ; k++ {
		syncs := 0
		d := newDriver(t, options(), func(op vfs.Op) vfs.Effect {
			if op.Kind == vfs.OpSync {
				if syncs++; syncs == k {
					return vfs.Effect{Err: boom}
				}
			}
			return vfs.Effect{}
		})
		if life(d) == nil && syncs < k {
			require.Greater(t, k, 30)
			return
		}
		revive(d.after(d.disk.Kill(), nil))
	}
}

// A page that reverts between replay and rewrite fails the start.
func TestTailEvictedDuringRecovery(t *testing.T) {
	d := small(t)
	require.NoError(t, d.write(accepted(2)))
	_, end := lastBlock(t, d)
	c := d.after(d.disk.Kill(), func(op vfs.Op) vfs.Effect {
		if op.Kind == vfs.OpRead && op.Offset == end-vfs.SectorSize && op.Len == vfs.SectorSize {
			return vfs.Effect{Damage: func(b []byte) { clear(b) }}
		}
		return vfs.Effect{}
	})
	require.ErrorContains(t, c.open(), "changed while it was read")
}
