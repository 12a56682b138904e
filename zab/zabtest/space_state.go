package zabtest

import "quoll/zab"

// ServerState is a read-only view of one server.
type ServerState struct {
	Name string
	// Peer is nil while the server is down. In a Space it is normalized: see zab.Peer.Normalize.
	Peer    *zab.Peer
	Applied []zab.Txn // its tree

	// What would survive a power failure. Durable begins after the last snapshot that it received.
	AcceptedEpoch, CurrentEpoch zab.Epoch
	Durable                     []zab.Txn

	Watermarks zab.Watermarks

	disk *store
}

func (h *host) state() ServerState {
	d := &h.disk.durable
	return ServerState{
		Name: h.name(), Peer: h.peer, Applied: h.tree,
		AcceptedEpoch: d.accepted, CurrentEpoch: d.current, Durable: d.txns, disk: &h.disk,
		Watermarks: h.disk.table.stored,
	}
}

// Servers returns the servers in a state, in the order of their names.
func (sp *Space) Servers(state []byte) []ServerState {
	var g globalState
	sp.decode(state, &g)
	servers := make([]ServerState, sp.n)
	for i := range servers {
		servers[i] = sp.hosts.Values[g.hosts[i]].state()
	}
	return servers
}

// Servers returns the servers as they are now, or nil before the ensemble command.
func (s *Script) Servers() (servers []ServerState) {
	if s.env != nil {
		for _, server := range s.env.servers {
			servers = append(servers, server.host.state())
		}
	}
	return servers
}

// Flight is a message that has been sent and has not arrived.
type Flight struct {
	ID       int // unique within a script
	From, To string
	Text     string // as in the transcript
}

// Network returns the messages in flight, and the pairs of servers, such as "AB", that are cut or held.
func (s *Script) Network() (flights []Flight, blocked []string) {
	for _, l := range s.env.links {
		for i, end := range l.ends {
			for _, f := range end.inbox {
				flights = append(flights, Flight{f.id, l.ends[1-i].server.name(), end.server.name(), Describe(&f.msg)})
			}
		}
	}
	for _, a := range s.env.servers {
		for _, b := range s.env.servers {
			if s.env.IsCut(a, b) || s.env.hold[[2]zab.ServerID{a.ID, b.ID}] {
				blocked = append(blocked, a.name()+b.name())
			}
		}
	}
	return flights, blocked
}

// Logged returns the server's transactions including those that are not synced, and the zxid up to
// which a snapshot has replaced them.
func (s *ServerState) Logged() (snapshot zab.Zxid, txns []zab.Txn) {
	l := s.disk.latest()
	snapshot = max(l.base, s.disk.horizon)
	return snapshot, l.txns[countUpTo(l.txns, snapshot):]
}
