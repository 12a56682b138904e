package server

import (
	"math"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"quoll/log"
	"quoll/replica"
)

func TestLargestTxnFitsTheLogAndTheLinks(t *testing.T) {
	for buffer, want := range map[int]int{1: 4 << 20, 63<<20 - 1: log.MaxData - 1, 63<<20 + 1: log.MaxData} {
		c := &Config{MaxBuffer: buffer}
		require.Equal(t, want, treeOptions(c, 0).MaxTxnBytes)
		require.Greater(t, linkBytes(c), replica.MaxInFlightBytes+want, "a ping after it must not close the link")
	}
}

func TestLargeSettingsDoNotOverflow(t *testing.T) {
	derive := func(c Config) replica.Config {
		c.SetDefaults()
		return replicaConfig(&c, nil, 1)
	}
	require.Equal(t, math.MaxInt32, derive(Config{ContainerMaxPerMinute: math.MaxInt32}).ReapBatch)

	const day = 24 * time.Hour
	require.Equal(t, ticks(day-time.Second), derive(Config{TickTime: time.Second, SyncLimit: 86_399}).SyncTicks)
	p := derive(Config{TickTime: math.MaxInt32 * time.Millisecond, SyncLimit: math.MaxInt32})
	require.Equal(t, ticks(day), p.SyncTicks)
	require.Less(t, p.PingTicks, p.SyncTicks)
}
