package operator

import (
	"context"
	"fmt"
	"net"
	"strings"
	"sync"

	"quoll/transport/memnet"
)

// publicSuffix turns a host's name into its public one, which leads through its site's uplink.
const publicSuffix = ".public"

// node is a host with a place in the network.
type node struct {
	*host
	site     int
	ip       string
	isolated bool // it is in the minority of a partition
	// sources is the number of addresses that its connections on one route come from in turn, as
	// with IPv4 and IPv6, or behind a pool of NAT addresses. 0 means one.
	sources, dials int

	ownLine string           // how its zoo.cfg names itself: byName, byIP or byWildcard
	lines   map[*node]string // the addresses in its zoo.cfg
}

// The ways to write an address in zoo.cfg.
const (
	byName     = "name"
	byIP       = "IP address"
	byWildcard = "0.0.0.0"
)

// outage is the state of one site's connections. Its own hosts can always reach each other by their
// names and IP addresses.
type outage struct {
	uplinkDown bool // it reaches no public name, even of its own hosts, and no other site reaches it
	tunnelDown bool // it reaches the other site only by public names
}

// sites is the network between the servers, on which a host has several addresses that can fail
// independently. An address that does not work drops all packets, also on open connections.
type sites struct {
	net *memnet.Network

	mu      sync.Mutex
	outages [2]outage
	nodes   []*node
	routes  map[route]*node // where each route that was dialed has led
}

// route is one address as one host sees it.
type route struct {
	from    *node
	address string
	via     int // which of the host's sources
}

// source is the route's own end in memnet, which can thus block it apart from the others.
func (r route) source() string { return fmt.Sprintf("%s-%d-to-%s", r.from.name, r.via, r.address) }

// owner returns the host that has an address now, or nil.
func (s *sites) owner(address string) *node {
	for _, n := range s.nodes {
		if n.ip == address || n.name == strings.TrimSuffix(address, publicSuffix) {
			return n
		}
	}
	return nil
}

// works reports whether a route that leads to a host carries packets.
func (s *sites) works(r route, to *node) bool {
	near, far := s.outages[r.from.site], s.outages[to.site]
	uplinks := !near.uplinkDown && !far.uplinkDown
	switch {
	case r.from.isolated != to.isolated:
		return false
	case strings.HasSuffix(r.address, publicSuffix):
		return uplinks
	default:
		return r.from.site == to.site || (uplinks && !near.tunnelDown)
	}
}

// reaches reports whether one host can dial another at the address in its zoo.cfg.
func (s *sites) reaches(from, to *node) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	r := route{from: from, address: from.lines[to]}
	return from == to || (s.owner(r.address) == to && s.works(r, to))
}

// change applies a change of the sites or nodes to the open connections too.
func (s *sites) change(f func()) {
	s.mu.Lock()
	defer s.mu.Unlock()
	f()
	for r := range s.routes {
		s.apply(r)
	}
}

func (s *sites) apply(r route) {
	if to := s.routes[r]; s.works(r, to) {
		s.net.Heal(r.source(), to.name)
	} else {
		s.net.Partition(r.source(), to.name)
	}
}

// local returns the address on which a host listens if it is given one of its own.
func (s *sites) local(h *host, addr string) string {
	s.mu.Lock()
	defer s.mu.Unlock()
	if name, port, _ := net.SplitHostPort(addr); s.owner(name) == s.owner(h.name) {
		return net.JoinHostPort(h.name, port)
	}
	return addr
}

func (s *sites) dial(ctx context.Context, from *host, addr string) (net.Conn, error) {
	name, port, _ := net.SplitHostPort(addr)
	s.mu.Lock()
	n, to := s.owner(from.name), s.owner(name)
	n.dials++
	r := route{n, name, n.dials % max(n.sources, 1)}
	if to != nil {
		s.routes[r] = to
		s.apply(r)
	}
	s.mu.Unlock()

	if to == nil {
		<-ctx.Done()
		return nil, ctx.Err()
	}
	return s.net.Host(r.source()).Dial(ctx, net.JoinHostPort(to.name, port))
}
