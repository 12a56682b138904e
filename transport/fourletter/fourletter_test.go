package fourletter

import (
	"maps"
	"math"
	"testing"

	"github.com/stretchr/testify/require"
)

const (
	ofZooKeeper = "Zookeeper version: 3.9.5-293c895a, built on 2026-01-10 10:00 UTC\nLatency min/avg/max: 0/0.9764/12\nReceived: 371\nSent: 411\n" +
		"Connections: 3\nOutstanding: 2\nZxid: 0x10000001d\nMode: leader\nNode count: 46\nProposal sizes last/min/max: 32/32/92\n"
	idle = "This ZooKeeper instance is not currently serving requests\n"
	mntr = "zk_version\t3.9.5\nzk_avg_latency\t0.5\nzk_/a\\x20b\\n_most_children\t12\nzk_days\t-2\nzk_x\tNaN\nzk_y\t+Inf\nzk_z\t1e308\n\n\t\nz\t1"
)

func TestReadSrvr(t *testing.T) {
	require.Equal(t, Srvr{
		Mode: "leader", Version: "3.9.5-293c895a", Zxid: 0x10000001d, Average: 0.9764, Longest: 12,
		Received: 371, Sent: 411, Connections: 3, Outstanding: 2, Znodes: 46, Built: "built on 2026-01-10 10:00 UTC",
	}, ReadSrvr(ofZooKeeper))
	require.Equal(t, Srvr{}, ReadSrvr(idle))
	require.True(t, Idle(idle))
	require.Equal(t, "too few: start [4]", ReadSrvr(ofZooKeeper+"Pending membership change: too few: start [4]\n").PendingChange)
	require.Equal(t, Srvr{Mode: "x"}, ReadSrvr("Mode: x\r\nReceived: -5\nSent: many\nLatency min/avg/max: 1/NaN/-1\nZxid: none\nConnections"))
}

func TestReadMntr(t *testing.T) {
	require.Equal(t, Numbers{"avg_latency": 0.5, `/a\x20b\n_most_children`: 12, "days": -2, "z": 1}, ReadMntr(mntr))
	require.Equal(t, map[string]float64{"/a b\n": 12}, maps.Collect(ReadMntr(mntr).Labelled("most_children")))
}

// FuzzAnswer: whatever listens at a port, its answer can be read and computed with.
func FuzzAnswer(f *testing.F) {
	for _, seed := range []string{ofZooKeeper, idle, mntr, "", "Latency min/avg/max: 1e999/-1/1e-999", "\x00: \xff\t\t"} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, answer string) {
		s := ReadSrvr(answer)
		for _, n := range []float64{s.Average, s.Longest, float64(min(s.Received, s.Sent, s.Connections, s.Outstanding, s.Znodes))} {
			require.True(t, n >= 0 && !math.IsInf(n, 0), "%v", n)
		}
		for name, n := range ReadMntr(answer) {
			require.False(t, math.IsNaN(n+n) || math.IsInf(n+n, 0), "%q: %v", name, n)
		}
	})
}
