package transport

import (
	"log/slog"
	"net"
	"slices"
	"sync"
	"time"

	"quoll/election"
	"quoll/zab"
)

const (
	defaultHeartbeat = time.Second
	// missedHeartbeats is how many of them may stay away before a connection counts as dead.
	missedHeartbeats = 3
	meshPauseMin     = 10 * time.Millisecond
	meshPauseMax     = time.Second
)

// MeshHandler is implemented by the user of a Mesh. Calls about one server come one after the other, calls about
// different servers may come at the same time. Calls must return until Shutdown has returned.
type MeshHandler interface {
	// Notification is called with a notification of server from. It may come before MeshUp, when the connection in the
	// other direction is not open yet.
	Notification(from zab.ServerID, n election.Notification)
	// MeshUp is called when notifications can be sent and received. Between a member and a guest one connection serves
	// both directions.
	MeshUp(id zab.ServerID)
	// MeshDown is called when one of the directions has ended.
	MeshDown(id zab.ServerID)
}

// MeshOptions says what a Mesh needs. The zero value of an option that has a default takes it.
type MeshOptions struct {
	Identity  Identity
	Addresses []Address // of every member, this server included
	Network   Network
	Logins    Logins // with other servers
	Handler   MeshHandler
	// Found is called with the address of a leader that Addresses lack, as the member from has told it. Nil: nobody is asked.
	Found func(from zab.ServerID, a Address)

	// ListenAddr is what to bind; empty is this server's own Address.Election.
	ListenAddr string
	// Heartbeat is how often a connection is probed; three lost ones end it. 0 is 1 s.
	Heartbeat time.Duration
	Logger    *slog.Logger // nil is silent
}

// Mesh connects every member with every other for leader election, and for nothing else.
//
// Each server dials all others and sends its notifications on the connection that it dialed. So there are two
// connections for each pair of servers, one for each direction, and no conflict when both dial at the same time. A
// server counts as connected when both are open; the dialed one counts from its first answer on. Dials to different
// servers do not wait for each other (ZOOKEEPER-2930).
//
// A guest is a server whose address is not known here. It dials this server, which sends its notifications on the same
// connection, after a frame that says so. When a guest becomes a member, it is dialed, and notifications go to the new
// connection as soon as that is open.
//
// Only the last notification for a server is kept, and it is sent again on every new connection. So notifications may
// be lost, repeated and late, which the election allows.
//
// The dialer sends a heartbeat at once and then at each interval, and the other side sends it back. A side that receives
// nothing for three intervals closes the connection, so a half-open connection lasts no longer than that.
type Mesh struct {
	endpoint
	handler        MeshHandler
	found          func(zab.ServerID, Address)
	heartbeat      time.Duration
	heartbeatFrame []byte // the frame of kindHeartbeat; never changed

	mu      sync.Mutex
	members []Address                  // never changed, but replaced
	closed  bool                       // Shutdown began
	peers   map[zab.ServerID]*meshPeer // servers that are dialed or connected, and some that were
}

// StartMesh binds the election port and starts to dial every other member.
func StartMesh(opts MeshOptions) (*Mesh, error) {
	m := &Mesh{
		endpoint: endpoint{
			identity: opts.Identity, channel: channelElection, network: opts.Network, logins: opts.Logins, log: newLimitedLog(opts.Logger),
			addresses:   newContacts(opts.Addresses, Address.election),
			dialTimeout: defaultDialTimeout, handshakeTimeout: defaultHandshakeTimeout,
		},
		handler: opts.Handler, found: opts.Found, heartbeat: opts.Heartbeat, heartbeatFrame: emptyFrame(kindHeartbeat), peers: map[zab.ServerID]*meshPeer{},
	}
	if m.heartbeat == 0 {
		m.heartbeat = defaultHeartbeat
	}
	if err := m.listen(opts.ListenAddr); err != nil {
		return nil, err
	}
	m.SetAddresses(opts.Addresses)
	m.wg.Go(func() {
		m.accept(func(conn net.Conn, h hello) {
			p := m.acquire(h.sender)
			defer m.release(p)
			p.serve(conn, h.version)
		})
	})
	return m, nil
}

// SetAddresses replaces the addresses of the members, from the next dial on. New ones are dialed at once, and
// those that are gone no more; connections that are open stay.
func (m *Mesh) SetAddresses(members []Address) {
	m.addresses.set(members, Address.election)
	m.mu.Lock()
	defer m.mu.Unlock()
	m.members = slices.Clone(members)
	for _, a := range members {
		if a.ID == m.identity.Self || a.Election == "" || m.closed {
			continue
		}
		p := m.peer(a.ID)
		signal(p.dialNow)
		if !p.dialing {
			p.dialing = true
			p.users++
			m.wg.Go(func() {
				defer m.release(p)
				p.dial()
			})
		}
	}
}

// peer returns the entry of a server. The caller holds mu and counts itself in users.
func (m *Mesh) peer(id zab.ServerID) *meshPeer {
	p := m.peers[id]
	if p == nil {
		p = newMeshPeer(m, id)
		m.peers[id] = p
	}
	return p
}

// acquire returns the entry of a server, which stays until release.
func (m *Mesh) acquire(id zab.ServerID) *meshPeer {
	m.mu.Lock()
	defer m.mu.Unlock()
	p := m.peer(id)
	p.users++
	return p
}

// release gives an entry back. The entry of a guest that has left is kept, with its last notification, unless there are
// many.
func (m *Mesh) release(p *meshPeer) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if p.users--; p.users == 0 && len(m.peers) > maxGuests {
		delete(m.peers, p.id)
	}
}

// Addr returns the address that is bound.
func (m *Mesh) Addr() net.Addr { return m.listener.Addr() }

// Notify sends n to a server, in place of an older notification that has not left yet. It never blocks. Nothing is sent to
// a server that is neither a member nor connected.
func (m *Mesh) Notify(to zab.ServerID, n election.Notification) {
	m.mu.Lock()
	p := m.peers[to]
	m.mu.Unlock()
	if p != nil {
		p.notify(n)
	}
}

// Shutdown closes the port and every connection and waits until all that the Mesh started has
// ended. MeshDown of every connected server comes before it returns.
func (m *Mesh) Shutdown() {
	m.mu.Lock()
	m.closed = true
	m.mu.Unlock()
	m.shutdown()
}

// silence is how long a connection may receive nothing before it is closed.
func (m *Mesh) silence() time.Duration { return missedHeartbeats * m.heartbeat }

// readFrames reads frames until the connection ends or is silent for too long, or take returns an error.
func (m *Mesh) readFrames(conn net.Conn, take func(kind uint8, n int, d *decoder) error) error {
	in, d := newFrameReader(conn, maxElection), newDecoder()
	for {
		if err := conn.SetReadDeadline(now().Add(m.silence())); err != nil {
			return err
		}
		payload, err := in.wait()
		if err != nil {
			return err
		}
		kind, n := d.open(payload)
		if err := take(kind, n, d); err != nil {
			return err
		}
	}
}
