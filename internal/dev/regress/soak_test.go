//go:build linux

package main

import (
	"maps"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
)

// A soak meets every event, but never restarts a server that it measures, or changes their settings.
func TestSoakScenarios(t *testing.T) {
	require.Subset(t, slices.Collect(maps.Keys(dimensions)), soakVaried)
	events := map[string]bool{}
	for seed := range uint64(200) {
		s := soakScenario(seed)
		require.Subset(t, s, soakEnsemble)
		require.False(t, s.destroysQuorum(), "a lost write would be excused")
		parsed, err := parseScenario(s.String())
		require.NoError(t, err)
		require.Equal(t, s, parsed)
		process := s.get("process")
		require.Equal(t, process != "none" && process != "freeze", s.get("process-at") == "last", s)
		events[process] = true
	}
	require.Equal(t, map[string]bool{"none": true, "freeze": true, "kill": true, "new-disk": true}, events)
}

func TestSecondPassRepeatsTheFirst(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for _, secondPace := range []time.Duration{time.Second, time.Hour} {
			var seeds []uint64
			pace := time.Minute
			p := soakPasses{Seed: 7, For: 6 * time.Minute}
			p.round = func(seed uint64) (bool, error) {
				seeds = append(seeds, seed)
				time.Sleep(pace)
				return true, nil
			}

			require.NoError(t, p.play())
			pace = secondPace
			require.NoError(t, p.play())
			require.Equal(t, []uint64{7, 8, 9, 7, 8, 9}, seeds)
		}
	})
}

func TestPassNeedsHalfOfItsRounds(t *testing.T) {
	started := uint64(2)
	p := soakPasses{rounds: 4, round: func(seed uint64) (bool, error) { return seed < started, nil }}
	require.NoError(t, p.play())
	started--
	require.ErrorContains(t, p.play(), "3 of 4 rounds did not start")
}

func TestLeaks(t *testing.T) {
	for _, name := range []string{"heap", "goroutines", "descriptors", "started", "pool-tree", "pool-events"} {
		baseline := footprint{name: 100}
		limit := 100 + allowances[name]
		require.Empty(t, footprint{name: limit}.leaks(baseline))
		require.Equal(t, []string{name}, footprint{name: limit + 1}.leaks(baseline))
		require.Empty(t, footprint{name: 0}.leaks(baseline))
		require.Equal(t, []string{name}, footprint{name: -1}.leaks(baseline))
	}
}

func TestOpenSegmentsExcludesLeakedDescriptors(t *testing.T) {
	dir := t.TempDir()
	for _, name := range []string{"log.1", "log.1", "log.2", "log.3", "snapshot.1"} {
		file, err := os.Create(filepath.Join(dir, name))
		require.NoError(t, err)
		t.Cleanup(func() { file.Close() })
	}
	require.NoError(t, os.Remove(filepath.Join(dir, "log.3")))
	require.EqualValues(t, 2, openSegments(os.Getpid()))
}

func TestCheckSoakPeak(t *testing.T) {
	require.NoError(t, checkSoakPeak(284<<20))
	require.Error(t, checkSoakPeak(285<<20))
}

func TestCheckSoakRound(t *testing.T) {
	require.NoError(t, checkSoakRound(result{Figures: figures{locksLost: 9, recovery: 44}}))
	for _, bad := range []figures{{writesLost: 1}, {twoHolders: 1}, {serversExited: 1}, {wrongCaches: 1}, {recovery: 45}} {
		require.Error(t, checkSoakRound(result{Figures: bad}), bad)
	}
}
