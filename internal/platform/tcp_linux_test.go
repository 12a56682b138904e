package platform

import (
	"net"
	"testing"

	"github.com/stretchr/testify/require"
	"golang.org/x/sys/unix"
)

func TestTCPInfo(t *testing.T) {
	listener, err := net.ListenTCP("tcp", &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1)})
	require.NoError(t, err)
	defer listener.Close()
	raw, err := listener.SyscallConn()
	require.NoError(t, err)
	require.NoError(t, raw.Control(func(fd uintptr) {
		want, failed := unix.GetsockoptTCPInfo(int(fd), unix.IPPROTO_TCP, unix.TCP_INFO)
		require.NoError(t, failed)
		got, failed := tcpInfo(fd)
		require.NoError(t, failed)
		require.Equal(t, *want, got)
		require.Zero(t, testing.AllocsPerRun(100, func() { RoundTrip(fd) }))
	}))
	_, err = tcpInfo(^uintptr(0))
	require.ErrorIs(t, err, unix.EBADF)
}
