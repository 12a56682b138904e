package sim_test

import (
	"flag"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"quoll/jepsen/cluster"
	"quoll/jepsen/network"
	"quoll/jepsen/sim"
	"quoll/transport/client"
)

var realBinary = flag.String("quoll", "", "absolute path of the binary for TestAgainstRealServers")

// TestAgainstRealServers measures writes on three real servers with delayed links, and compares
// them with the simulator's prediction. It depends on real time, so it runs only on request.
func TestAgainstRealServers(t *testing.T) {
	if *realBinary == "" {
		t.Skip("needs -quoll BINARY")
	}
	links := network.NewProxies(3)
	t.Cleanup(func() { require.NoError(t, links.Close()) })
	// A proxy delays one read at a time, so a ping would hold up the write after it. A long tick makes pings rare.
	c, err := cluster.Start(cluster.Options{Dir: t.TempDir(), Size: 3, TickMs: 30_000, Command: cluster.Quoll(*realBinary), Network: links})
	t.Cleanup(c.Close) // also after a failed start
	require.NoError(t, err)
	require.NoError(t, c.AwaitServing(t.Context()))
	leader, err := c.Leader(t.Context())
	require.NoError(t, err)

	// The leader is A in the scenario, whichever server won the real election.
	index := func(letter byte) int { return (leader + int(letter-'A')) % 3 }
	script := "ensemble tick=2000\n"
	for pair, delay := range map[string]time.Duration{"AB": 100 * time.Millisecond, "AC": 150 * time.Millisecond, "BC": 200 * time.Millisecond} {
		links.Shape(index(pair[0]), index(pair[1]), delay, 0, 0)
		links.Shape(index(pair[1]), index(pair[0]), delay, 0, 0)
		script += fmt.Sprintf("latency %c %c %v\n", pair[0], pair[1], delay)
	}
	for _, at := range []byte("ABC") {
		metrics, err := sim.Measure(script + fmt.Sprintf("start all\nleader A\nload %c inflight=1\nmeasure 10s\n", at))
		require.NoError(t, err)
		predicted := metrics[slices.IndexFunc(metrics, func(m sim.Metric) bool { return m.Name == "write_p50_ms" })].Value
		measured := medianWriteMs(t, c.Servers()[index(at)])
		t.Logf("client at %c: simulated %.1f ms, real %.1f ms", at, predicted, measured)
		require.InEpsilon(t, predicted, measured, 0.1)
	}
}

func medianWriteMs(t *testing.T, server string) float64 {
	conn, err := client.Dial(t.Context(), client.Options{Servers: []string{server}})
	require.NoError(t, err)
	defer func() { require.NoError(t, conn.Close(t.Context())) }()
	var samples []time.Duration
	for range 15 {
		// Let the previous write's commit pass through the proxies.
		time.Sleep(330 * time.Millisecond)
		begin := time.Now()
		_, err = conn.SetData(t.Context(), "/", []byte("x"), -1)
		require.NoError(t, err)
		samples = append(samples, time.Since(begin))
	}
	slices.Sort(samples)
	return samples[len(samples)/2].Seconds() * 1000
}
