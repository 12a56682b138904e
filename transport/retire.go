package transport

import (
	"errors"
	"net"
	"slices"
	"sync"
)

// Once a member has responded at its primary address, whatever responds at the fallback is either
// the same process or an old copy of it, and a handshake cannot tell which. Counting a copy would
// let both sides of a partition have a quorum. So the first such handshake retires the fallback on
// all ports, until the member's addresses change.
//
// The copy can still dial this server, but gains nothing by that: it receives notifications only on
// a connection that this server dials, and opens a link only to a leader that has notified it.

var errRetired = errors.New("transport: the server has responded at its primary address")

// ports is the set of a server's endpoints.
type ports struct {
	mu  sync.Mutex
	all []*endpoint
}

func (p *ports) add(e *endpoint) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.all = append(p.all, e)
}

// retireFallback records that member has responded on conn, which leads to a primary address.
func (p *ports) retireFallback(member Address, conn net.Conn) {
	p.mu.Lock()
	all := slices.Clone(p.all)
	p.mu.Unlock()

	for _, e := range all {
		if r, changed := e.addresses.retire(member); changed {
			e.closeOldHost(r, hostOf(conn.RemoteAddr()))
		}
	}
}

// closeOldHost closes the connections with a member that may lead to an old copy. They include the
// accepted ones: a copy that already follows this server would otherwise remain in its quorum. host
// is the IP address at which the member has responded.
func (e *endpoint) closeOldHost(r route, host string) {
	_, primaryPort, _ := net.SplitHostPort(r.primary)
	_, fallbackPort, _ := net.SplitHostPort(r.fallback)
	for conn, end := range e.conns.snapshot() {
		// Two names of one socket cannot hide a copy, and closing a link may cause an election.
		sameSocket := primaryPort == fallbackPort && hostOf(conn.RemoteAddr()) == host
		if end.server == r.member.ID && end.dialed != r.primary && !sameSocket {
			_ = conn.Close()
		}
	}
}
