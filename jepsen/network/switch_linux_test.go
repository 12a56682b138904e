package network

import (
	"io"
	"os"
	"testing"

	"github.com/stretchr/testify/require"
)

// Of the packets that a connection loses, the last arrives when ConnectOnly heals its link.
func TestHealedLinkGetsLastPacket(t *testing.T) {
	r, w, err := os.Pipe()
	require.NoError(t, err)
	defer r.Close()
	s := &Switch{ways: newWays(3), tuns: []*os.File{nil, w, nil, nil}}
	packet := func(payload byte) []byte {
		b := append(make([]byte, ipHeader+tcpHeader), payload)
		b[0], b[ipProtocol], b[ipHeader+tcpOffset] = 0x45, protocolTCP, 0x50
		return b
	}

	s.Cut(0, 1)
	s.forward(0, 1, packet('a')) // other faults lose packets for good
	s.ConnectOnly([]int{0, 1})
	s.ConnectOnly(nil)
	s.forward(0, 1, packet('b'))
	s.forward(0, 1, packet('c'))
	s.ConnectOnly([]int{1, 2})
	require.Zero(t, s.Carried(0, 1))
	s.ConnectOnly([]int{0, 1})
	s.ConnectOnly([]int{0, 1})

	require.NoError(t, w.Close())
	arrived, err := io.ReadAll(r)
	require.NoError(t, err)
	require.Equal(t, packet('c'), arrived)
}
