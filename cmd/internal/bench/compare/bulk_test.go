package compare

import (
	"errors"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"quoll/cmd/internal/bench/load"
	"quoll/cmd/internal/bench/measure"
)

// Each client's run ends only after the other has begun, so running them in turn would deadlock.
func TestBulkAndSmallWritesOverlap(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var begun sync.WaitGroup
		begun.Add(2)
		o := load.Options{Servers: []string{"127.0.0.1:1"}, Duration: time.Second}
		bulk, small, err := bulkAndSmallWrites(o, func(o load.Options) (*measure.Report, error) {
			begun.Done()
			begun.Wait()
			total := measure.OpReport{Rate: 20, Latency: measure.Latencies{Count: 1}}
			return &measure.Report{Size: o.Size, OpenLoop: o.Rate, Total: total}, o.Validate()
		})
		require.NoError(t, err)
		require.InDelta(t, 20, megabytesPerSecond(bulk), 0)
		require.Zero(t, bulk.OpenLoop)
		require.Equal(t, 100, small.Size)
		require.Positive(t, small.OpenLoop)
	})
}

// A client that starves or fails must not look like one that never waits.
func TestBulkLoadNeedsSmallWrites(t *testing.T) {
	_, _, err := bulkAndSmallWrites(load.Options{}, func(load.Options) (*measure.Report, error) {
		return &measure.Report{}, nil
	})
	require.ErrorContains(t, err, "no small write was acknowledged")

	refused := errors.New("refused")
	_, _, err = bulkAndSmallWrites(load.Options{}, func(o load.Options) (*measure.Report, error) {
		if o.Rate > 0 {
			return nil, refused
		}
		return &measure.Report{}, nil
	})
	require.ErrorIs(t, err, refused)
}
