package clients

import (
	"cmp"
	"net/netip"
	"slices"
	"time"

	"quoll/internal/memory"
	"quoll/session"
	"quoll/transport/admin"
	"quoll/transport/wire"
)

// Stats are the counters for all connections together.
type Stats struct {
	Connections    int
	Watches        int
	Received, Sent int64 // packets
	Rejected       int64 // connections refused by a limit
	AuthFailed     int64
	Latency        admin.Latency
	Memory         int64 // bytes of queued requests and unread responses
}

// Stats returns the current counters.
func (m *Manager) Stats() Stats {
	return Stats{
		Connections: m.table.count(),
		Watches:     m.watches.total(),
		Received:    m.stats.received.Load(),
		Sent:        m.stats.sent.Load(),
		Rejected:    m.stats.rejected.Load(),
		AuthFailed:  m.stats.authFailed.Load(),
		Latency:     m.latency(),
		Memory:      m.mem.buffers(),
	}
}

// latency covers all requests, as in ZooKeeper. It is combined here from counters that exist anyway,
// so that reads pay nothing for it.
func (m *Manager) latency() admin.Latency {
	all, reads := m.stats.latency.spread(), m.stats.reads.Read(&m.metrics.Reads)
	if reads.Count > 0 && (all.Count == 0 || reads.Least < all.Least) {
		all.Least = reads.Least
	}
	all.Count += reads.Count
	all.Sum += reads.Sum
	all.Most = max(all.Most, reads.Most)
	return inMillis(&all)
}

// Reset zeroes the packet and latency counters of the server or of every connection.
func (m *Manager) Reset(what admin.ResetScope) {
	if what == admin.ResetServer {
		m.stats.latency.reset()
		m.stats.reads.Reset(&m.metrics.Reads)
		m.stats.received.Store(0)
		m.stats.sent.Store(0)
		return
	}
	for _, c := range m.table.all() {
		c.mu.Lock()
		c.stats.received, c.stats.sent = 0, 0
		c.stats.latency.reset()
		c.mu.Unlock()
	}
}

// Watches lists the data watches.
func (m *Manager) Watches() []admin.Watch {
	_, _, watches := m.WatchTotals()
	return slices.AppendSeq(make([]admin.Watch, 0, watches), m.WatchesByPath)
}

// Watchers lists the sessions that have set a data watch on their current connection.
func (m *Manager) Watchers() (sessions []uint64) {
	for _, c := range m.table.all() {
		if m.watches.hasWatched(c.ID) {
			c.mu.Lock()
			sessions = append(sessions, uint64(c.Session))
			c.mu.Unlock()
		}
	}
	return sessions
}

// WatchTotals counts the Watchers, and the paths and watches that Watches would list.
func (m *Manager) WatchTotals() (sessions, paths, watches int) {
	sessions = len(m.Watchers())
	m.watches.mu.Lock()
	defer m.watches.mu.Unlock()
	_, paths, watches = m.watches.table.Totals()
	return sessions, paths, watches
}

// TopWatcher returns the client with the most watches, and their number.
func (m *Manager) TopWatcher() (remote netip.AddrPort, watches int) {
	for _, c := range m.table.all() {
		if n := m.watches.count(c.ID); n > watches {
			remote, watches = c.remote, n
		}
	}
	return remote, watches
}

// RejectedWatches returns how many watches have exceeded a limit since the last
// call, and the client that requested the last one. The address is invalid if it has disconnected.
func (l *Loop) RejectedWatches() (n int64, client netip.AddrPort) {
	n = l.m.watches.rejected.Swap(0)
	if n > 0 {
		if c := l.m.table.byID(session.ConnID(l.m.watches.lastRejected.Load())); c != nil {
			client = c.remote
		}
	}
	return n, client
}

// Connections lists the connections, oldest first.
func (m *Manager) Connections() []admin.Connection {
	var all []admin.Connection
	for _, c := range m.table.all() {
		all = append(all, c.describe())
	}
	return all
}

func (c *conn) describe() admin.Connection {
	c.mu.Lock()
	defer c.mu.Unlock()
	st := &c.stats
	last := st.lastOp
	if last == wire.OpNotification && c.Open() {
		last = wire.OpCreateSession // the connection has sent no request yet
	}
	timeout := time.Duration(c.TimeoutMs) * time.Millisecond
	if timeout == 0 {
		timeout = c.m.limits.HandshakeTimeout
	}
	return admin.Connection{
		Remote:        c.remote,
		Secure:        st.secure,
		Reading:       true,
		Outstanding:   int64(c.Pending()),
		Received:      st.received,
		Sent:          st.sent,
		Session:       uint64(c.Session),
		LastOperation: cmp.Or(last.Info().Abbrev, "UNKN"),
		Established:   c.since,
		Timeout:       timeout,
		LastCxid:      int64(st.lastXid),
		LastZxid:      uint64(c.LastZxid),
		LastResponse:  st.lastResponse,
		LastLatency:   st.lastLatency.Milliseconds(),
		Latency:       st.latency.read(),
	}
}

// unlimited stands for a capacity that has no limit. Sums of it are still exact as floating-point
// numbers.
const unlimited = 1 << 48

// Load is what the clients of a server use, or could use in addition.
type Load struct{ Bytes, Connections int64 }

// Takeover returns what other servers would have to hold if this one failed, and what this one could
// take over from another.
func (m *Manager) Takeover() (held, spare Load) {
	held.Connections = int64(m.table.count())
	held.Bytes = m.mem.clientState()
	spare.Bytes = m.mem.pool.AvailableForClients(memory.Resuming)
	spare.Connections = int64(m.files.left(0)) - held.Connections
	if m.limits.MaxCnxns > 0 {
		spare.Connections = min(spare.Connections, int64(m.limits.MaxCnxns)-held.Connections)
	}
	return held, Load{min(max(spare.Bytes, 0), unlimited), min(max(spare.Connections, 0), unlimited)}
}
