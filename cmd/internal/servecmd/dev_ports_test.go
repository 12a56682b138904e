package servecmd

import (
	"testing"

	"github.com/stretchr/testify/require"
)

// The servers never get a port that was asked for clients. There are some hundred blocks to draw from, so each is drawn here.
func TestDevLeavesTheClientPorts(t *testing.T) {
	d := devCmd{Servers: 1}
	first, release, err := d.takePorts()
	require.NoError(t, err)
	release()
	for _, d.ClientPort = range []int{first[0] - 1, first[1]} {
		for range 2000 {
			ports, release, err := d.takePorts()
			require.NoError(t, err)
			release()
			require.NotEqual(t, first, ports)
		}
	}
}
