package network

import (
	"errors"
	"io"
	"net"
	"sync"
	"time"
)

// Proxies is a Network of loopback TCP proxies, one per source and destination address. Data on a
// cut link is read and held back until the link is healed.
type Proxies struct {
	*ways
	mu        sync.Mutex
	listeners []net.Listener
	conns     map[net.Conn]bool
	closed    bool
	running   sync.WaitGroup
}

// NewProxies returns a proxy network for the given number of servers.
func NewProxies(servers int) *Proxies {
	return &Proxies{ways: newWays(servers), conns: map[net.Conn]bool{}}
}

const loopback = "127.0.0.1"

// Kind implements Network.
func (p *Proxies) Kind() string { return "TCP proxies" }

// Host implements Network.
func (p *Proxies) Host(int) string { return loopback }

// Within implements Network.
func (p *Proxies) Within(_ int, command []string) []string { return command }

// Via implements Network.
func (p *Proxies) Via(from, to int, address string) (string, error) {
	return p.Forward(from, to, net.JoinHostPort(loopback, "0"), address, nil)
}

// Filter returns the writer for the bytes that one endpoint sends to another on a connection. It
// passes them on to dst, and may tamper with both. An error of the writer ends the connection.
type Filter func(from, to int, dst *net.TCPConn) io.Writer

// Forward is like Via, but listens at the given address. A filter that is not nil applies to both
// directions of every connection.
func (p *Proxies) Forward(from, to int, listen, address string, filter Filter) (string, error) {
	if filter == nil {
		filter = func(_, _ int, dst *net.TCPConn) io.Writer { return dst }
	}
	l, err := net.Listen("tcp", listen)
	if err != nil {
		return "", err
	}
	p.mu.Lock()
	p.listeners = append(p.listeners, l)
	p.mu.Unlock()
	p.running.Go(func() {
		for {
			a, err := l.Accept()
			if err != nil {
				return // it is closed
			}
			p.running.Go(func() { p.serve(a, from, to, address, filter) })
		}
	})
	return l.Addr().String(), nil
}

// track notes a connection, to close it with the network, and reports whether the network is still open.
func (p *Proxies) track(c net.Conn) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.closed {
		_ = c.Close()
		return false
	}
	p.conns[c] = true
	return true
}

func (p *Proxies) untrack(c net.Conn) {
	_ = c.Close() // unsent bytes may be lost
	p.mu.Lock()
	defer p.mu.Unlock()
	delete(p.conns, c)
}

// pollInterval is how often a way that is cut is looked at.
const pollInterval = 5 * time.Millisecond

// wait returns when something may go from one endpoint to another; false: the network is closed.
func (p *Proxies) wait(from, to int) bool {
	for {
		lost, late := p.chooseFate(from, to)
		if !lost {
			time.Sleep(late)
			return true
		}
		p.mu.Lock()
		closed := p.closed
		p.mu.Unlock()
		if closed {
			return false
		}
		time.Sleep(pollInterval)
	}
}

// serve joins a connection with one to the server. While the way is cut the other end is not dialed:
// the server must not see the connection.
func (p *Proxies) serve(a net.Conn, from, to int, address string, filter Filter) {
	if !p.track(a) {
		return
	}
	defer p.untrack(a)
	if !p.wait(from, to) {
		return
	}
	b, err := net.Dial("tcp", address)
	if err != nil || !p.track(b) {
		return
	}
	defer p.untrack(b)
	done := make(chan struct{})
	go func() {
		defer close(done)
		p.pump(b, a, to, from, filter)
	}()
	p.pump(a, b, from, to, filter)
	<-done
}

// pump carries bytes one way until that ends; then both ways end.
func (p *Proxies) pump(src, dst net.Conn, from, to int, filter Filter) {
	defer func() { _, _ = src.Close(), dst.Close() }()
	out := filter(from, to, dst.(*net.TCPConn))
	b := make([]byte, 64<<10)
	for {
		n, err := src.Read(b)
		for rest := b[:n]; len(rest) > 0; {
			if !p.wait(from, to) {
				return
			}
			part := p.admit(from, to, len(rest))
			if _, werr := out.Write(rest[:part]); werr != nil {
				return
			}
			rest = rest[part:]
		}
		if err != nil {
			_ = p.wait(from, to) // the end comes no sooner than what was before it
			return
		}
	}
}

// Close implements Network.
func (p *Proxies) Close() error {
	p.mu.Lock()
	p.closed = true
	var all []error
	for _, l := range p.listeners {
		all = append(all, l.Close())
	}
	for c := range p.conns {
		_ = c.Close()
	}
	p.mu.Unlock()
	p.running.Wait()
	return errors.Join(all...)
}
