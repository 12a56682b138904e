package check

import (
	"slices"
	"testing"
	"time"

	"github.com/anishathalye/porcupine"
	"github.com/stretchr/testify/require"
)

// An indeterminate write explains no result that was returned before its call. Each such write of a
// legal history is moved to the call of every later operation.
func TestWitnessObeysRealTime(t *testing.T) {
	rejected := 0
	for seed := range uint64(300) {
		for _, p := range newAnalysis(registerRun{clients: 4, paths: 1, lost: 0.25}.record(seed, 16), strict).parts() {
			ops := slices.Clone(p.ops)
			for i, o := range ops {
				if !o.open {
					continue
				}
				call := o.call
				for _, later := range ops[i+1:] {
					o.call = later.call
					slices.SortStableFunc(p.ops, byCall)
					if !p.witnessed() {
						rejected++
						continue
					}
					require.Equal(t, porcupine.Ok, search(p.ops, time.Now().Add(time.Hour)), "seed %d", seed)
				}
				o.call = call
			}
		}
	}
	require.Greater(t, rejected, 100)
}
