package opscmd

import (
	"io"
	"net"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/require"

	"quoll/cmd/internal/clitest"
)

// diagServer answers diag with a text, and counts how often. Every other word gets srvr.
func diagServer(t *testing.T, srvr, diag string, asked *atomic.Int64) string {
	return clitest.ConnServer(t, func(conn net.Conn) {
		word := make([]byte, 4)
		_, _ = io.ReadFull(conn, word)
		answer := srvr
		if string(word) == "diag" {
			answer = diag
			asked.Add(1)
		}
		_, _ = io.WriteString(conn, answer)
	})
}

func TestStatusShowsTheNetwork(t *testing.T) {
	var asked atomic.Int64
	current := strings.Replace(follower, "3.9.5-", "3.9.7-quoll-", 1)
	leader := diagServer(t, strings.Replace(current, "follower", "leader", 1), `{"id":1,"voters":[1,2],"peers":[{"id":2,"lag_ms":1500,
		"election":{"state":"up","round_trip_ms":40.25},
		"quorum":{"state":"blocked","failed_ms":9000,"cause":"timeout","error":"i/o timeout\u001b[2J\n","error_age_ms":2100}}]}`, &asked)
	learner := diagServer(t, current, `{"id":2,"voters":[1,2],"peers":[{"id":1,"leads":true,
		"election":{"state":"up","round_trip_ms":41},"quorum":{"state":"up"}}]}`, &asked)

	r := clitest.Invoke(t, "", "status", leader+","+learner)
	require.Zero(t, r.Code, r.Err)
	require.Regexp(t, `VERSION +RTT ms +LAG ms\n.* leader .* - +-\n.* follower .* 40.2 +1500.0\n$`, r.Out)
	require.Equal(t, leader+": has failed connections to servers [2]; --network shows why\n", r.Err)

	r = clitest.Invoke(t, "", "status", "--network", leader+","+learner)
	require.Zero(t, r.Code, r.Err)
	require.Regexp(t, leader+` +1 +2 +election +up +40.2 +- +-\n`, r.Out)
	require.Regexp(t, leader+" +1 +2 +quorum +blocked +- +1500.0 +2s ago: i/o timeout\ufffd.2J\ufffd\n", r.Out)
	require.Contains(t, clitest.Invoke(t, "", "status", "--json", leader+","+learner).Out, `"lag_ms"`)
}

// It would log the word as an oversized request.
func TestZooKeeperGetsNoDiag(t *testing.T) {
	var asked atomic.Int64
	r := clitest.Invoke(t, "", "status", "--network", "--no-discover", diagServer(t, follower, "", &asked))
	require.Zero(t, r.Code, r.Err)
	require.Contains(t, r.Err, "does not report its connections")
	require.Zero(t, asked.Load())
}
