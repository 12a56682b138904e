package compare

import (
	"flag"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"quoll/cmd/internal/bench/load"
	"quoll/jepsen/cluster"
	"quoll/jepsen/sim"
)

var realBinary = flag.String("quoll", "", "absolute path of the binary for BenchmarkPrediction")

// predictionDelay is long enough to dwarf computation, which takes no time in the simulator.
const predictionDelay = 50 * time.Millisecond

// BenchmarkPrediction compares the simulator's median latencies with those of real servers on
// delayed links, and fails if they differ by more than a tenth.
func BenchmarkPrediction(b *testing.B) {
	if *realBinary == "" {
		b.Skip("needs -quoll BINARY")
	}
	for _, voters := range []int{3, 5} {
		b.Run(fmt.Sprintf("voters=%d", voters), func(b *testing.B) {
			delayed := newLinks(voters, predictionDelay)
			defer delayed.Close()
			c, err := cluster.Start(cluster.Options{
				Dir: b.TempDir(), Size: voters, Command: cluster.Quoll(*realBinary), Network: delayed,
			})
			require.NoError(b, err)
			defer c.Close()
			require.NoError(b, c.AwaitServing(b.Context()))

			for offset, role := range []string{"leader", "follower"} {
				b.Run(role+"/write", func(b *testing.B) { comparePrediction(b, c, offset, "set") })
				b.Run(role+"/sync-read", func(b *testing.B) { comparePrediction(b, c, offset, "syncget") })
			}
		})
	}
}

// comparePrediction runs one synchronous client on the server that is offset places after the leader.
func comparePrediction(b *testing.B, c *cluster.Cluster, offset int, mix string) {
	option, column := "", "write_p50_ms"
	if mix == "syncget" {
		option, column = "sync", "read_p50_ms"
	}
	metrics, err := sim.Measure(fmt.Sprintf("ensemble voters=%d tick=2000 followercommit=1\nlatency all all %v\n"+
		"start all\nleader A\nload %c inflight=1 %s\nrun 1s\nmeasure 5s", c.Size(), predictionDelay, 'A'+offset, option))
	require.NoError(b, err)
	predicted := metrics[slices.IndexFunc(metrics, func(m sim.Metric) bool { return m.Name == column })].Value

	leader, err := c.Leader(b.Context())
	require.NoError(b, err)
	report, _, err := load.Run(b.Context(), load.Options{
		Servers: []string{c.Servers()[(leader+offset)%c.Size()]}, Mix: mix, Conns: 1, Inflight: 1, Size: 100, Keys: 1,
		Warmup: time.Second, Duration: 5 * time.Second, Timeout: 10 * time.Second,
	})
	require.NoError(b, err)
	measured := report.Total.Latency.P50

	b.ReportMetric(0, "ns/op")
	b.ReportMetric(predicted, "simulated-ms")
	b.ReportMetric(measured, "real-ms")
	require.InEpsilon(b, measured, predicted, 0.1, "simulated %.1f ms, real %.1f ms", predicted, measured)
}
