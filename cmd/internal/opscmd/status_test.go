package opscmd

import (
	"net"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"quoll/cmd/internal/cli"
	"quoll/cmd/internal/clitest"
)

// wordServer answers each word with a text.
func wordServer(t *testing.T, text string) string {
	return clitest.ConnServer(t, func(conn net.Conn) {
		_, _ = conn.Read(make([]byte, 4))
		_, _ = conn.Write([]byte(text))
	})
}

const follower = `Zookeeper version: 3.9.5-293c895a, built on 2026-02-11 20:18 UTC
Latency min/avg/max: 0/0.9764/12
Received: 371
Sent: 411
Connections: 7
Outstanding: 2
Zxid: 0x10000001d
Mode: follower
Node count: 46
`

// Servers are shown side by side, with how far each is behind, and the command fails if one does not serve.
func TestStatus(t *testing.T) {
	leader := strings.NewReplacer("follower", "leader", "0x10000001d", "0x100000020").Replace(follower)
	old := strings.Replace(follower, "0x10000001d", "0x5", 1)
	servers := []string{wordServer(t, follower), wordServer(t, leader), wordServer(t, old)}
	r := clitest.Invoke(t, "", "status", "--server", strings.Join(servers, ","))
	require.Zero(t, r.Code, r.Err)
	var rows [][]string
	for line := range strings.Lines(r.Out) {
		rows = append(rows, strings.Fields(line))
	}
	require.Equal(t, []string{servers[0], "follower", "0x10000001d", "3", "7", "2", "0.9764", "/", "12", "46", "3.9.5-293c895a"}, rows[1])
	require.Equal(t, []string{servers[1], "leader", "0x100000020", "0"}, rows[2][:4])
	require.Equal(t, []string{servers[2], "follower", "0x5", "an", "epoch"}, rows[3][:5])

	began := wordServer(t, strings.Replace(leader, "0x100000020", "0x200000000", 1))
	r = clitest.Invoke(t, "", "status", began+","+servers[0])
	require.Regexp(t, `leader +0x200000000 +0 `, r.Out, "an idle Apache ZooKeeper with a new leader")
	require.Regexp(t, `follower +0x10000001d +0 `, r.Out)

	idle := wordServer(t, "This ZooKeeper instance is not currently serving requests\n")
	r = clitest.Invoke(t, "", "status", servers[0]+","+idle)
	require.Equal(t, cli.ExitFailure, r.Code)
	require.Contains(t, r.Out, servers[0])
	require.Contains(t, r.Err, idle+": This ZooKeeper instance is not currently serving requests")
	require.Contains(t, r.Err, "1 of 2 servers are serving clients")
	require.Equal(t, cli.ExitUsage, clitest.Invoke(t, "", "status", "http://a").Code)
}

// srvr truncates the maximum latency to whole milliseconds, but not the average.
func TestStatusMaximumCoversAverage(t *testing.T) {
	for reported, want := range map[string][2]string{
		"0/0.863/0": {"0.863", "1"}, "1/1.5/1": {"1.5", "2"}, "0/0.0/0": {"0", "0"}, "1/1.0/1": {"1", "1"}, "0/0.5/7": {"0.5", "7"},
	} {
		server := wordServer(t, strings.Replace(follower, "0/0.9764/12", reported, 1))
		require.Contains(t, clitest.Invoke(t, "", "status", "--no-discover", server).Out, " "+want[0]+" / "+want[1]+" ")
		require.Regexp(t, `"maxLatencyMs": ?`+want[1]+",", clitest.Invoke(t, "", "status", "--no-discover", "--json", server).Out)
	}
}

// A real server answers what the command reads.
func TestStatusOfAServer(t *testing.T) {
	server := clitest.StartServer(t)
	r := clitest.Invoke(t, "", "status", server)
	require.Zero(t, r.Code, r.Err)
	require.Regexp(t, `(?m)^`+server+` +standalone +0x\w+ +0 +1 +0 +\S+ / \d+ +\d+ +v\d+\.\d+\.\d+$`, r.Out)
}
