package opscmd

import (
	"io"
	"net"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"quoll"
	"quoll/cmd/internal/cli"
	"quoll/cmd/internal/clitest"
	"quoll/transport/client"
)

// threePorts returns the addresses of three listeners that pass each connection to handle.
func threePorts(t *testing.T, handle func(net.Conn)) string {
	t.Helper()
	var addresses []string
	for range 3 {
		addresses = append(addresses, clitest.ConnServer(t, handle))
	}
	return strings.Join(addresses, ",")
}

func readWord(conn net.Conn) { _, _ = io.ReadFull(conn, make([]byte, 4)) }

// Something that accepts a connection is running, so the advice must not be to start it.
func TestDoctorClaimsNoOutageBehindAnObstacle(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		handle func(net.Conn)
		advice string
	}{
		"closed": {func(conn net.Conn) { readWord(conn) }, "maxClientCnxns"},
		"reset":  {func(conn net.Conn) { readWord(conn); _ = conn.(*net.TCPConn).SetLinger(0) }, "maxClientCnxns"},
		"cut": {func(conn net.Conn) {
			readWord(conn)
			_, _ = io.WriteString(conn, "Zookeeper version: 3.9.3\nMode: lea")
			_ = conn.(*net.TCPConn).SetLinger(0)
		}, "began to respond"},
		"another protocol": {func(conn net.Conn) {
			readWord(conn)
			_, _ = io.WriteString(conn, "HTTP/1.1 400 Bad Request\r\n\r\n")
		}, "clientPort"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			r := clitest.Invoke(t, "", "doctor", "--timeout=30s", threePorts(t, c.handle))
			require.Equal(t, cli.ExitFailure, r.Code)
			require.Equal(t, 3, strings.Count(r.Out, "was not examined"), r.Out)
			require.Contains(t, r.Out, c.advice)
			require.NotContains(t, r.Out, "No other server is serving")
			require.NotContains(t, r.Out, "systemctl start")
		})
	}
}

func TestDoctorDoesNotBlameTheServerForAFailedHandshake(t *testing.T) {
	t.Parallel()
	hosts := threePorts(t, func(conn net.Conn) {
		_, _ = io.WriteString(conn, "this is not TLS")
		_, _ = io.Copy(io.Discard, conn)
	})
	keys := t.TempDir()
	require.Zero(t, clitest.Invoke(t, "", "certs", keys).Code)
	r := clitest.Invoke(t, "", "doctor", "--timeout=30s", "--tls-ca", keys+"/ca.pem", hosts)
	require.Equal(t, 3, strings.Count(r.Out, "was not examined"), r.Out+r.Err)
	require.Contains(t, r.Out, "--tls-ca")
	require.NotContains(t, r.Out, "systemctl start")
}

// A proxy that detects the protocol waits for more than four bytes.
func TestDoctorSuspectsAProxyIfAllServersAreSilent(t *testing.T) {
	t.Parallel()
	hosts := threePorts(t, func(conn net.Conn) { _, _ = io.Copy(io.Discard, conn) })
	r := clitest.Invoke(t, "", "doctor", "--timeout=2s", hosts)
	require.Equal(t, cli.ExitFailure, r.Code)
	require.Contains(t, r.Out, "appProtocol: tcp")
	require.NotContains(t, r.Out, "No other server is serving")
}

func TestToolsNameTheConnectionLimit(t *testing.T) {
	t.Parallel()
	server := clitest.StartServer(t, func(cfg *quoll.Config) { cfg.MaxClientCnxns = 1 })
	user, err := client.Dial(t.Context(), client.Options{Servers: []string{server}})
	require.NoError(t, err)
	for _, command := range [][]string{{"doctor"}, {"status"}, {"health"}, {"4lw", "srvr"}} {
		r := clitest.Invoke(t, "", append(command, "--timeout=30s", "--server", server)...)
		require.Equal(t, cli.ExitFailure, r.Code, command)
		require.Contains(t, r.Out+r.Err, "maxClientCnxns", command)
		require.NotContains(t, r.Err, "0 of 1 servers are serving", command)
	}
	require.NoError(t, user.Close(t.Context()))
}
