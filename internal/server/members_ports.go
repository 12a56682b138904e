package server

import (
	"net"
	"slices"
	"strconv"
	"sync"

	"quoll/membership"
)

// A client may give a server other ports (reconfig). The server opens them at once. The old ones stay open until it is
// started again, because servers and clients that have missed the change still dial them.

// portGroup is a listener to which ports can be added.
type portGroup struct {
	net.Listener // the port of the configuration
	accepted     chan acceptance
	closed       chan struct{}
	accepting    sync.WaitGroup

	mu  sync.Mutex
	all []net.Listener // nil when the group is closed
}

// acceptance is what one Accept has returned.
type acceptance struct {
	conn net.Conn
	err  error
}

func newPortGroup(first net.Listener) *portGroup {
	g := &portGroup{Listener: first, accepted: make(chan acceptance), closed: make(chan struct{}), all: []net.Listener{first}}
	g.accepting.Go(func() { g.forward(first) })
	return g
}

func (g *portGroup) forward(l net.Listener) {
	for {
		conn, err := l.Accept()
		select {
		case g.accepted <- acceptance{conn, err}:
		case <-g.closed:
			if err == nil {
				conn.Close()
			}
			return
		}
	}
}

// add opens another port on the same host. It reports whether that is a new one.
func (g *portGroup) add(port string, listen func(address string) (net.Listener, error)) (bool, error) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.all == nil || slices.ContainsFunc(g.all, func(l net.Listener) bool { return portIn(l.Addr().String()) == port }) {
		return false, nil
	}
	l, err := listen(withPort(g.Addr().String(), port))
	if err != nil {
		return false, err
	}
	g.all = append(g.all, l)
	g.accepting.Go(func() { g.forward(l) })
	return true, nil
}

// Accept returns the next connection to any of the ports.
func (g *portGroup) Accept() (net.Conn, error) {
	select {
	case a := <-g.accepted:
		return a.conn, a.err
	case <-g.closed:
		return nil, net.ErrClosed
	}
}

// Close closes all ports. It may be called twice.
func (g *portGroup) Close() error {
	g.mu.Lock()
	if g.all != nil {
		close(g.closed)
	}
	for _, l := range g.all {
		l.Close()
	}
	g.all = nil
	g.mu.Unlock()
	g.accepting.Wait()
	return nil
}

// portIn returns the port of host:port, "" if there is none.
func portIn(address string) string {
	_, port, _ := net.SplitHostPort(address)
	return port
}

// withPort returns host:port with another port. No host means all addresses.
func withPort(address, port string) string {
	host, _, _ := net.SplitHostPort(address)
	if host == "" {
		host = "0.0.0.0"
	}
	return net.JoinHostPort(host, port)
}

// ownLine returns the line of this server in its configuration, with the ports that clients have given it since. The hosts stay:
// the operator has said on which addresses the server listens. A server without a port for plain clients gets none.
func (s *Server) ownLine(l *membership.List) ServerSpec {
	own, _ := s.cfg.Self()
	for _, spec := range s.allServers(l) {
		if spec.ID == own.ID {
			own.LinkPort, own.ElectionPort = spec.LinkPort, spec.ElectionPort
		}
	}
	now, then := l.Server(own.ID), s.kept.then.Server(own.ID)
	if now == nil || then == nil || now.Client == then.Client || s.cfg.ClientAddress == "" {
		return own
	}
	if port := portIn(now.Client); port != "" && port != portIn(s.cfg.ClientAddress) {
		own.ClientAddress = withPort(s.cfg.ClientAddress, port)
	}
	return own
}

// openGivenPorts opens the ports of own that are not open yet.
func (s *Server) openGivenPorts(own ServerSpec) {
	link, election := s.cfg.ListenAddresses()
	for configured, port := range map[string]string{
		link: strconv.Itoa(own.LinkPort), election: strconv.Itoa(own.ElectionPort), s.cfg.ClientAddress: portIn(own.ClientAddress),
	} {
		g := s.portGroups[configured]
		if g == nil || port == "" {
			continue
		}
		switch added, err := g.add(port, s.plainNetwork.Listen); {
		case err != nil:
			s.logger.Error("cannot open the port that a client has given to this server: give it another one, or free this one and restart the server",
				"port", port, "err", err)
		case added:
			s.logger.Info("listens on a new port; the old one stays open until the next start", "port", port, "old", configured)
		}
	}
}
