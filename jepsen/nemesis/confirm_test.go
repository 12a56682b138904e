package nemesis

import (
	"context"
	"os"
	"testing"

	"github.com/stretchr/testify/require"
)

// metered is a network whose links carry traffic, or none.
type metered struct {
	fakeNetwork
	busy  bool
	count int64
}

func (m *metered) Disturbed(int, int) int64 {
	if m.busy {
		m.count++
	}
	return m.count
}

// A fault is confirmed if it has an effect, and only then.
func TestFaultsAreConfirmed(t *testing.T) {
	const alive, idle, empty = "still passed its readiness probe", "no traffic", "no files in its data directory"
	for kind, why := range map[string]string{
		"kill": alive, "kill-leader": alive, "kill-all": alive, "pause": alive, "pause-leader": alive,
		"isolate": idle, "halves": idle, "ring": idle, "bridge": idle, "isolate-leader": idle, "one-way": idle, "clients": idle, "slow-net": idle, "loss": idle,
		"wipe": empty, "shrink": "not acknowledged",
	} {
		for _, effective := range []bool{true, false} {
			e, w := newEnsemble(t, 3), &metered{cut: map[[2]int]bool{}, busy: effective}
			e.immortal, e.refuse = !effective, !effective
			for _, dir := range e.dirs {
				if !effective {
					require.NoError(t, os.RemoveAll(dir))
					require.NoError(t, os.Mkdir(dir, 0o700))
				}
			}
			n, err := New(e, Options{Kinds: []string{kind}, Network: w, Reconfigure: e.Reconfigure})
			require.NoError(t, err)
			ctx, cancel := context.WithCancel(t.Context())
			cancel() // so that it does not wait between probes
			n.do(ctx, find(kind))()
			f := n.Faults()[0]
			require.False(t, f.Failed, f.Err)
			if effective {
				require.Empty(t, f.Unconfirmed, kind)
			} else {
				require.Contains(t, f.Unconfirmed, why, kind)
			}
		}
	}
}

// The kinds in First come first, and one that keeps failing does not starve the others.
func TestFirstKinds(t *testing.T) {
	for seed := range uint64(10) {
		first := []string{"kill", "pause", "flip-snapshot"} // there are no snapshots
		n, err := New(newEnsemble(t, 3), Options{Kinds: append([]string{"kill-all"}, first...), First: first, Seed: seed})
		require.NoError(t, err)
		var kinds []string
		for range 100 {
			k := n.next(nil)
			n.do(t.Context(), k)()
			kinds = append(kinds, k.name)
		}
		require.ElementsMatch(t, first, kinds[:3])
		require.Equal(t, "flip-snapshot", kinds[3])
		require.Contains(t, kinds, "kill-all")
	}
}
