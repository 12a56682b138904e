package network_test

import (
	"io"
	"net"
	"os"
	"os/exec"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"quoll/jepsen/network"
)

// echo answers what it hears; the address of server 0 is returned as clients reach it.
func echo(t *testing.T, host string) string {
	t.Helper()
	l, err := net.Listen("tcp", net.JoinHostPort(host, "0"))
	require.NoError(t, err)
	t.Cleanup(func() { _ = l.Close() })
	go func() {
		for {
			c, err := l.Accept()
			if err != nil {
				return
			}
			go func() { _, _ = io.Copy(c, c) }()
		}
	}()
	return l.Addr().String()
}

// sends sends a byte and reports whether it comes back in time.
func sends(t *testing.T, c net.Conn, within time.Duration) bool {
	t.Helper()
	_, err := c.Write([]byte{1})
	require.NoError(t, err)
	return receives(t, c, within)
}

func receives(t *testing.T, c net.Conn, within time.Duration) bool {
	t.Helper()
	require.NoError(t, c.SetReadDeadline(time.Now().Add(within)))
	_, err := io.ReadFull(c, make([]byte, 1))
	if err != nil {
		require.ErrorIs(t, err, os.ErrDeadlineExceeded)
	}
	return err == nil
}

// Each way is cut for itself, silently; what was held back comes when it is healed.
func TestProxies(t *testing.T) {
	n := network.NewProxies(2)
	t.Cleanup(func() { require.NoError(t, n.Close()) })
	address, err := n.Via(network.Clients, 0, echo(t, n.Host(0)))
	require.NoError(t, err)
	c, err := net.Dial("tcp", address)
	require.NoError(t, err)
	defer c.Close()
	require.True(t, sends(t, c, 5*time.Second))

	for _, way := range [][2]int{{network.Clients, 0}, {0, network.Clients}} {
		n.Cut(way[0], way[1])
		require.False(t, sends(t, c, 50*time.Millisecond))
		n.Heal()
		require.True(t, receives(t, c, 5*time.Second))
	}
	n.Cut(1, 0)
	n.Cut(0, 1)
	require.True(t, sends(t, c, 5*time.Second), "somebody else's way")

	n.Shape(network.Clients, 0, 60*time.Millisecond, 0, 0)
	begin := time.Now()
	require.True(t, sends(t, c, 5*time.Second))
	require.GreaterOrEqual(t, time.Since(begin), 60*time.Millisecond)
}

// nc is a server in a namespace: a copy of this test that answers one connection.
func TestSwitch(t *testing.T) {
	if os.Getuid() != 0 {
		t.Skip("namespaces need root")
	}
	if _, err := exec.LookPath("ip"); err != nil {
		t.Skip("namespaces need the command ip")
	}
	n, err := network.NewSwitch(2)
	if n != nil {
		t.Cleanup(func() { require.NoError(t, n.Close()) })
	}
	if err != nil {
		t.Skip("namespaces cannot be made here: ", err)
	}
	// The echo is in our own namespace; the other end sends from that of server 0.
	address := echo(t, n.Host(network.Clients))
	_, port, err := net.SplitHostPort(address)
	require.NoError(t, err)
	// bash has sockets of its own, and is where ip is.
	command := n.Within(0, []string{
		"bash", "-c",
		`exec 3<>/dev/tcp/` + n.Host(network.Clients) + `/` + port + ` && while read -r x; do printf y >&3; head -c 1 <&3; done`,
	})
	cmd := exec.Command(command[0], command[1:]...)
	in, err := cmd.StdinPipe()
	require.NoError(t, err)
	r, w, err := os.Pipe()
	require.NoError(t, err)
	cmd.Stdout = w
	require.NoError(t, cmd.Start())
	t.Cleanup(func() { _ = cmd.Process.Kill(); _ = cmd.Wait() })
	answers := func(within time.Duration) bool {
		require.NoError(t, r.SetReadDeadline(time.Now().Add(within)))
		_, readErr := r.Read(make([]byte, 1))
		return readErr == nil
	}
	ask := func() { _, writeErr := in.Write([]byte("x\n")); require.NoError(t, writeErr) }
	ask()
	require.True(t, answers(5*time.Second))
	for _, way := range [][2]int{{network.Clients, 0}, {0, network.Clients}} {
		n.Cut(way[0], way[1])
		ask()
		require.False(t, answers(100*time.Millisecond))
		n.Heal()
		require.True(t, answers(10*time.Second), "TCP sends it again")
	}
	n.Cut(0, 1)
	ask()
	require.True(t, answers(5*time.Second), "somebody else's way")

	// A stream is cut within a packet, whose first part the kernel accepts, and continues when healed.
	l, err := net.Listen("tcp", net.JoinHostPort(n.Host(network.Clients), "0"))
	require.NoError(t, err)
	defer l.Close()
	n.CutAt(1, network.Clients, 3)
	command = n.Within(1, []string{"bash", "-c", "printf 12345 > /dev/tcp/" + strings.Replace(l.Addr().String(), ":", "/", 1)})
	require.NoError(t, exec.Command(command[0], command[1:]...).Run())
	c, err := l.Accept()
	require.NoError(t, err)
	defer c.Close()
	requireCutAfterThree(t, n, c)
}

// requireCutAfterThree reads a stream of five bytes.
func requireCutAfterThree(t *testing.T, n network.Network, c net.Conn) {
	t.Helper()
	for range 3 {
		require.True(t, receives(t, c, time.Minute))
	}
	require.False(t, receives(t, c, 100*time.Millisecond))
	n.Heal()
	for range 2 {
		require.True(t, receives(t, c, time.Minute))
	}
}

func TestProxiesCutInMidStream(t *testing.T) {
	n := network.NewProxies(2)
	t.Cleanup(func() { require.NoError(t, n.Close()) })
	address, err := n.Via(1, 0, echo(t, n.Host(0)))
	require.NoError(t, err)
	c, err := net.Dial("tcp", address)
	require.NoError(t, err)
	defer c.Close()
	n.CutAt(0, 1, 3)
	_, err = c.Write([]byte("12345"))
	require.NoError(t, err)
	requireCutAfterThree(t, n, c)
	require.EqualValues(t, 5, n.Carried(0, 1))
}

func TestMessagesAreLostWhole(t *testing.T) {
	n := network.NewMessages(3)
	arrives := func(from, to, size int) bool { lost, _ := n.Carry(from, to, size); return !lost }
	for _, last := range []int{6, 7} {
		n.ConnectOnly([]int{0, 1})
		require.False(t, arrives(0, 2, 1))
		require.True(t, arrives(network.Clients, 2, 1))
		n.CutAt(0, 1, n.Carried(0, 1)+10)
		require.True(t, arrives(0, 1, 4))
		require.True(t, arrives(1, 0, 100))
		require.Equal(t, last == 6, arrives(0, 1, last))
		require.False(t, arrives(0, 1, 1))
		require.False(t, arrives(1, 0, 1))
	}
}
