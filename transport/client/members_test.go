package client

import (
	"net"
	"testing"

	"github.com/stretchr/testify/require"
)

const sampleConfig = `server.1=a:2888:3888:participant;0.0.0.0:2181
server.2=[2001:db8::2]:2888:3888|x:1:2:observer;[0:0:0:0:0:0:0:0]:2182;0.0.0.0:2282
server.3=c:2888:3888:participant
server.4=d:2888:3888:participant;;front:2284
server.5=e:2888:3888;2185
version=100000000`

func TestClientAddresses(t *testing.T) {
	require.Equal(t, []string{"a:2181", "[2001:db8::2]:2182", "e:2185"}, clientAddresses(sampleConfig, false))
	require.Equal(t, []string{"a:2181", "[2001:db8::2]:2282", "front:2284", "e:2185"},
		clientAddresses(sampleConfig, true))
}

func FuzzClientAddresses(f *testing.F) {
	f.Add(sampleConfig, true)
	f.Fuzz(func(t *testing.T, config string, secure bool) {
		for _, addr := range clientAddresses(config, secure) {
			_, _, err := net.SplitHostPort(addr)
			require.NoError(t, err)
		}
	})
}
