package members

import (
	"log/slog"
	"net"
	"slices"
	"strconv"
	"sync"

	"quoll/config"
)

// Ports lets clients give a server other ports with reconfig. The server opens them at once. The
// old ones stay open until it restarts, because peers that have missed the change still dial them.
type Ports struct {
	listen func(address string) (net.Listener, error)
	groups map[string]*portGroup // by configured address
}

// NewPorts returns Ports that open further ports with listen.
func NewPorts(listen func(address string) (net.Listener, error)) *Ports {
	return &Ports{listen: listen, groups: map[string]*portGroup{}}
}

// Extend returns a listener that accepts from l and from the ports that later replace it. It is
// called before the server runs. On a nil Ports it returns l.
func (p *Ports) Extend(address string, l net.Listener) net.Listener {
	if p == nil {
		return l
	}
	p.groups[address] = newPortGroup(l)
	return p.groups[address]
}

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
		case g.accepted <- acceptance{conn, err}: // the receiver now owns conn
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

// open opens those ports of own that are not open yet.
func (p *Ports) open(cfg *config.Config, own config.ServerSpec, logger *slog.Logger) {
	if p == nil {
		return
	}
	link, election := cfg.ListenAddresses()
	for configured, port := range map[string]string{
		link: strconv.Itoa(own.LinkPort), election: strconv.Itoa(own.ElectionPort), cfg.ClientAddress: portIn(own.ClientAddress),
		cfg.SecureClientAddress: portIn(own.SecureClientAddress),
	} {
		g := p.groups[configured]
		if g == nil || port == "" {
			continue
		}
		switch added, err := g.add(port, p.listen); {
		case err != nil:
			logger.Error("cannot open the port that a client has given to this server: choose another one, or free this one and restart the server",
				"port", port, "err", err)
		case added:
			logger.Info("listening on a new port; the old one stays open until the next start", "port", port, "old", configured)
		}
	}
}
