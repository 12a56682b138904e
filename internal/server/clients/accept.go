package clients

import (
	"context"
	"crypto/rand"
	"net"
	"net/netip"
	"time"

	"quoll/replica"
	"quoll/zab"
)

// accept accepts connections until the listener is closed.
func (m *Manager) accept(ctx context.Context, l net.Listener) {
	for {
		nc, err := l.Accept()
		if err != nil { // existing connections are not affected
			if m.draining.Load() {
				return
			}
			refusal := refusedBySystem.With("%v", err) // most likely out of file descriptors
			m.refusals.log(netip.AddrPort{}, 0, &refusal)
			select {
			case <-ctx.Done():
				return
			case <-time.After(100 * time.Millisecond): // try again
			}
			continue
		}
		c := m.newConn(nc)
		c.tlsFirst, c.tlsPossible = l == m.ports.Secure, l != m.ports.Secure && m.ports.Mixed
		if err := m.admit(c); err != nil {
			m.stats.rejected.Add(1)
			m.refusals.log(c.remote, 0, err)
			nc.Close()
			continue
		}
		m.serve(c)
	}
}

// serve starts the reader of a connection that is in the table.
func (m *Manager) serve(c *conn) {
	if m.draining.Load() { // Drain or Close may have run before c was added
		c.close()
	}
	c.mu.Lock()
	c.updateUsage()
	c.mu.Unlock()
	m.wg.Go(c.read)
}

// Connect opens an in-process connection that appears to come from remote and already has the given
// identities. Connection limits do not apply to it.
func (m *Manager) Connect(remote netip.AddrPort, ids []zab.AuthID) net.Conn {
	near, far := net.Pipe()
	c := m.newConn(far)
	c.remote = remote
	c.hostResolved = true
	c.inProcess = true
	c.Auth = append([]zab.AuthID{{Scheme: zab.SchemeIP, ID: remote.Addr().String()}}, ids...)
	_ = m.table.add(c, &Limits{}) // cannot fail without limits
	m.serve(c)
	return near
}

// admit adds a connection to the table if the limits allow it. When only reserved file descriptors
// are left, the connection may send a four-letter word but no request.
func (m *Manager) admit(c *conn) *replica.Refusal {
	timeout := m.limits.HandshakeTimeout
	if left := m.files.left(c.sock.fd()); left <= 0 {
		if left <= -wordFiles {
			return &refusedFiles
		}
		c.wordsOnly = &refusedFiles
	}
	if c.tlsFirst {
		c.usage.base += tlsBytes
	}
	if refusal := m.mem.probes.admit(c, c.usage.base); refusal != nil {
		return refusal
	}
	if refusal := m.table.add(c, &m.limits); refusal != nil {
		m.mem.probes.release(c)
		return refusal
	}
	if c.wordsOnly != nil || c.probeCharge > 0 {
		timeout = wordTimeout
	}
	c.deadline = time.Now().Add(timeout)
	c.sock.SetReadDeadline(c.deadline)
	return nil
}

func (m *Manager) newConn(nc net.Conn) *conn {
	now := time.Now()
	c := &conn{m: m, since: now, changed: make(chan struct{}, 1), closed: make(chan struct{})}
	c.sock.init(nc)
	c.sock.pool = m.mem.pool
	c.sock.senders = m.senders
	c.sock.peers = &m.table.size
	c.sock.lender = &m.mem.lender
	c.Account, c.usage.base = (*connAccount)(c), connectionBytes
	if addr, err := netip.ParseAddrPort(nc.RemoteAddr().String()); err == nil {
		c.remote = netip.AddrPortFrom(addr.Addr().Unmap().WithZone(""), addr.Port())
		c.Auth = []zab.AuthID{{Scheme: zab.SchemeIP, ID: c.remote.Addr().String()}}
	}
	rand.Read(c.Password[:])
	c.DerivePassword = m.DerivesPasswords()
	return c
}
