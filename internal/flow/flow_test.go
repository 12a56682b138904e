package flow

import (
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
)

// An exhausted budget blocks producers until less than half of it is in use. Then all of them pass.
func TestBudget(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var b Budget
		b.Init(100)
		stopped := make(chan struct{})
		b.Add(99)
		require.True(t, b.Wait(time.Second, stopped, nil))
		b.Add(1)
		require.False(t, b.HasCapacity())
		require.False(t, b.Wait(time.Second, stopped, nil))
		var passed atomic.Int32
		for range 3 {
			go func() {
				if b.Wait(time.Hour, nil, stopped) {
					passed.Add(1)
				}
			}()
			synctest.Wait()
		}
		b.Add(-50)
		synctest.Wait()
		require.Zero(t, passed.Load(), "exactly half is in use")
		b.Add(-1)
		b.Add(100)
		synctest.Wait()
		require.EqualValues(t, 3, passed.Load(), "although it was exhausted again before they woke")
		require.Equal(t, 149, b.Used())
		close(stopped)
		start := time.Now()
		require.False(t, b.Wait(time.Second, stopped, nil))
		require.False(t, b.Wait(time.Second, nil, stopped))
		require.Zero(t, time.Since(start))
	})
}

func TestGate(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var g Gate
		g.Init()
		pass := func(cancel <-chan struct{}) <-chan bool {
			result := make(chan bool, 1)
			go func() { result <- g.Pass(time.Hour, cancel) }()
			synctest.Wait()
			return result
		}
		require.False(t, g.Pass(time.Second, nil))

		waiting := pass(nil)
		require.Empty(t, waiting)
		g.Set(true)
		require.True(t, <-waiting)
		require.True(t, g.IsOpen())

		g.Set(false)
		start, cancel := time.Now(), make(chan struct{})
		canceled, waiting := pass(cancel), pass(nil)
		close(cancel)
		require.False(t, <-canceled)
		require.Empty(t, waiting)

		g.Shut()
		require.False(t, <-waiting)
		g.Set(true)
		g.Shut()
		require.False(t, g.Pass(time.Hour, nil), "a gate that was shut never reopens")
		require.Zero(t, time.Since(start), "nobody waited for the timeout")
	})
}

func TestSignalsAreMerged(t *testing.T) {
	c := make(chan struct{}, 1)
	Signal(c)
	Signal(c)
	require.Len(t, c, 1)
}

func TestShrinkReleasesOnlyLargeEmptyQueues(t *testing.T) {
	require.Equal(t, keptElements, cap(Shrink(make([]int, 0, keptElements))))
	require.Nil(t, Shrink(make([]int, 0, keptElements+1)))
	require.Len(t, Shrink(make([]int, 1, keptElements+1)), 1)
}
