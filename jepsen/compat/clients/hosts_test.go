//go:build zookeeper && linux

package clients

import (
	"flag"
	"fmt"
	"net"
	"os/exec"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"quoll/jepsen/network"
)

var (
	delay = flag.Duration("delay", 0, "delay each packet between a client and a server by this much; needs root")
	ipv6  = flag.Bool("ipv6", false, "run on the hosts that bin/ipv6_hosts has made")
)

// hosts is where the servers and the clients run. The zero value is the loopback.
type hosts struct {
	network  network.Network
	onClient []string // a prefix for command lines
}

func startHosts(t *testing.T) hosts {
	switch {
	case *ipv6:
		return hosts{network: ipv6Hosts{}, onClient: []string{"ip", "netns", "exec", "client"}}
	case *delay > 0:
		return hosts{network: delayedHosts(t)}
	}
	return hosts{}
}

// names returns the names or addresses of the servers.
func (h hosts) names() []string {
	if h.network == nil {
		return []string{"127.0.0.1"}
	}
	var names []string
	for i := range servers {
		names = append(names, h.network.Host(i))
	}
	return names
}

// ipv6Hosts is the network of bin/ipv6_hosts. It cannot inject faults.
type ipv6Hosts struct{ network.Network }

func (ipv6Hosts) Host(server int) string { return fmt.Sprint("zoo", server+1) }

func (h ipv6Hosts) Within(server int, command []string) []string {
	return append([]string{"ip", "netns", "exec", h.Host(server)}, command...)
}

func (ipv6Hosts) Via(_, _ int, address string) (string, error) { return address, nil }

// delayedHosts delays packets in the harness's switch. A TCP proxy would hide deadlocks in its own
// buffers, and many kernels lack netem.
func delayedHosts(t *testing.T) network.Network {
	s, err := network.NewSwitch(servers)
	t.Cleanup(func() { require.NoError(t, s.Close()) })
	require.NoError(t, err, "-delay needs root, for network namespaces and TUN devices")
	// The switch gives its device the same name on every host.
	setMTU := []string{"ip", "link", "set", deviceWith(t, s.Host(network.Clients)), "mtu", "1500"}
	commands := [][]string{setMTU}
	for i := range servers {
		commands = append(commands, s.Within(i, setMTU))
		s.Shape(network.Clients, i, *delay, 0, 0)
		s.Shape(i, network.Clients, *delay, 0, 0)
	}
	for _, argv := range commands {
		out, err := exec.CommandContext(t.Context(), argv[0], argv[1:]...).CombinedOutput()
		require.NoError(t, err, "%s", out)
	}
	return s
}

// deviceWith returns the name of the network device that has an address.
func deviceWith(t *testing.T, address string) string {
	devices, err := net.Interfaces()
	require.NoError(t, err)
	for _, device := range devices {
		addresses, err := device.Addrs()
		require.NoError(t, err)
		if slices.ContainsFunc(addresses, func(a net.Addr) bool { return strings.HasPrefix(a.String(), address+"/") }) {
			return device.Name
		}
	}
	t.Fatalf("no network device has the address %s", address)
	return ""
}
