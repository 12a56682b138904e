package memnet

import (
	"context"
	"fmt"
	"net"
	"sync"
	"syscall"
)

// Network connects named hosts. It starts with no partitions.
type Network struct {
	mu        sync.Mutex // guards all hosts, listeners and connections, too
	listeners map[string]*listener
	conns     map[*conn]struct{}
	blocked   map[route]bool
	unblocked *sync.Cond // wakes dials that wait for the end of a partition
	dials     int        // so far; gives dialed connections ports of their own
}

// route is one direction between two hosts.
type route struct{ from, to string }

// New returns a network without hosts.
func New() *Network {
	n := &Network{listeners: map[string]*listener{}, conns: map[*conn]struct{}{}, blocked: map[route]bool{}}
	n.unblocked = sync.NewCond(&n.mu)
	return n
}

// Break resets every connection between hosts a and b. Bytes in flight are lost.
func (n *Network) Break(a, b string) {
	n.mu.Lock()
	defer n.mu.Unlock()
	for c := range n.conns {
		if c.route() == (route{a, b}) {
			c.out.reset(true)
			c.in.reset(true)
		}
	}
}

// BreakAfter lets limit more bytes pass from one host to the other on each open connection, then
// resets it. Those bytes are delivered, so a frame can be cut at any offset (N5).
func (n *Network) BreakAfter(from, to string, limit int) {
	n.mu.Lock()
	defer n.mu.Unlock()
	for c := range n.conns {
		if c.route() == (route{from, to}) {
			c.out.limit, c.out.limited = limit, true
		}
	}
}

// Block holds back all traffic from one host to another: data, closes and dials. As in a real
// partition, neither host is notified (N6, N8). Unblock delivers everything that was held.
func (n *Network) Block(from, to string) { n.setBlocked(true, route{from, to}) }

// Unblock undoes Block.
func (n *Network) Unblock(from, to string) { n.setBlocked(false, route{from, to}) }

// Partition blocks both directions between a and b.
func (n *Network) Partition(a, b string) { n.setBlocked(true, route{a, b}, route{b, a}) }

// Heal undoes Partition.
func (n *Network) Heal(a, b string) { n.setBlocked(false, route{a, b}, route{b, a}) }

func (n *Network) setBlocked(blocked bool, routes ...route) {
	n.mu.Lock()
	defer n.mu.Unlock()
	for _, r := range routes {
		n.blocked[r] = blocked
	}
	n.unblocked.Broadcast()
	for c := range n.conns {
		c.in.changed.Broadcast()
		c.out.changed.Broadcast()
	}
}

// Open returns the number of connections between a and b that neither end has closed or reset. b is
// a host or a "host:port".
func (n *Network) Open(a, b string) int {
	n.mu.Lock()
	defer n.mu.Unlock()
	open := 0
	for c := range n.conns {
		if c.host == a && (c.peer == b || c.remote == address(b)) && !c.closed && !c.in.eof && !c.in.broken {
			open++
		}
	}
	return open
}

// Host is one host's view of the network.
type Host struct {
	network *Network
	name    string
}

// Host returns the named host, which can listen on addresses of the form "name:port".
func (n *Network) Host(name string) *Host { return &Host{network: n, name: name} }

// Listen accepts connections on addr, which must name this host.
func (h *Host) Listen(addr string) (net.Listener, error) {
	host, _, err := net.SplitHostPort(addr)
	if err != nil {
		return nil, fmt.Errorf("listen memory %s: %w", addr, err)
	}
	if host != h.name {
		return nil, fmt.Errorf("listen memory %s on host %s: %w", addr, h.name, syscall.EADDRNOTAVAIL)
	}
	n := h.network
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.listeners[addr] != nil {
		return nil, fmt.Errorf("listen memory %s: %w", addr, syscall.EADDRINUSE)
	}
	l := &listener{network: n, addr: address(addr), changed: sync.NewCond(&n.mu)}
	n.listeners[addr] = l
	return l, nil
}

// firstPort is the lowest source port.
const firstPort = 1 << 15

// Dial connects to a listener. It blocks while either direction is blocked.
func (h *Host) Dial(ctx context.Context, addr string) (net.Conn, error) {
	host, _, err := net.SplitHostPort(addr)
	if err != nil {
		return nil, fmt.Errorf("dial memory %s: %w", addr, err)
	}

	n := h.network
	stop := context.AfterFunc(ctx, func() {
		n.mu.Lock()
		defer n.mu.Unlock()
		n.unblocked.Broadcast()
	})
	defer stop()
	n.mu.Lock()
	defer n.mu.Unlock()
	for ctx.Err() == nil && (n.blocked[route{h.name, host}] || n.blocked[route{host, h.name}]) {
		n.unblocked.Wait()
	}
	if ctx.Err() != nil {
		return nil, fmt.Errorf("dial memory %s: %w", addr, ctx.Err())
	}

	l := n.listeners[addr]
	if l == nil {
		return nil, fmt.Errorf("dial memory %s: %w", addr, syscall.ECONNREFUSED)
	}

	n.dials++
	there, back := newStream(n), newStream(n)
	local := address(fmt.Sprintf("%s:%d", h.name, firstPort+n.dials%(1<<16-firstPort)))
	dialed := &conn{network: n, host: h.name, peer: host, local: local, remote: l.addr, in: back, out: there}
	accepted := &conn{network: n, host: host, peer: h.name, local: l.addr, remote: local, in: there, out: back}
	n.conns[dialed], n.conns[accepted] = struct{}{}, struct{}{}
	l.backlog = append(l.backlog, accepted)
	l.changed.Signal()
	return dialed, nil
}
